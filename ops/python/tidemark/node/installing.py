"""installing.py: programs, users and units on this machine. An installed copy has them already."""
from __future__ import annotations

import glob
import os
import pwd
import shutil
import subprocess

from tidemark import programs
from tidemark.machine import Machine, install_program, make_folder
from tidemark.messages import Trouble
from tidemark.node.etcd_program import EtcdProgram
from tidemark.node.services import Services

UNITS = ("tidemarkd.service", "tidemark-etcd.service", "tidemark-members.service",
         "tidemark-members.timer")
SIEVE_WORKER = "tidemark-sieve"
SCRIPTS = "/usr/lib/tidemark/ops"  # in the units
TEMPORARY = ("/tmp/", "/var/tmp/")


def install_tidemarkd(machine: Machine) -> None:
    program = programs.tidemarkd()
    if os.path.realpath(program) != machine.program:
        install_program(program, machine.program)
        worker = os.path.join(os.path.dirname(program), SIEVE_WORKER)
        if os.path.exists(worker):
            install_program(worker, os.path.join(machine.library, SIEVE_WORKER))


def install_etcd(machine: Machine) -> None:
    """The program of a member that has data is replaced only by etcd_upgrade.py."""
    program = EtcdProgram(machine)
    if not machine.has_etcd_data() or not os.access(program.path, os.X_OK):
        program.install_current()


def make_user(name: str, home: str) -> None:
    try:
        pwd.getpwnam(name)
    except KeyError:
        command = ["useradd", "--system", "--user-group", "--no-create-home", "--home-dir", home,
                   "--shell", "/usr/sbin/nologin", name]
        if subprocess.run(command, check=False).returncode != 0:
            raise Trouble("cannot create the user %s" % name) from None


def install_manual(machine: Machine) -> None:
    """Copies the pages of a checkout to where the package has them."""
    shutil.copytree(os.path.join(programs.ROOT, "docs"), machine.page("docs"), dirs_exist_ok=True)
    for folder in ".", "ops", "replication", "storage", "tests", "tests/mail":
        for page in glob.glob(folder + "/*.md", root_dir=programs.ROOT):
            os.makedirs(os.path.dirname(machine.page(page)), exist_ok=True)
            shutil.copy(os.path.join(programs.ROOT, page), machine.page(page))


def install_scripts(machine: Machine) -> str:
    """Returns the directory of the scripts that the units run. Those in a temporary directory are
    copied: the units do not see it, and any user could create that path after a reboot."""
    scripts = os.path.join(programs.ROOT, "ops")
    if programs.is_installed() or not any(
            path.startswith(TEMPORARY) for path in (scripts, os.path.realpath(scripts))):
        return scripts
    copy = os.path.join(machine.library, "checkout")
    make_folder(machine.library, 0o755)
    make_folder(copy, 0o700)
    return str(shutil.copytree(scripts, os.path.join(copy, "ops"), dirs_exist_ok=True))


def install_units(services: Services) -> None:
    """An installed copy has its own, which those of a checkout would hide."""
    if not services.has_systemd:
        return
    machine, scripts = services.machine, install_scripts(services.machine).replace("%", "%%")
    for unit in UNITS:
        target = os.path.join(machine.units, unit)
        if not programs.is_installed():
            with open(os.path.join(programs.ROOT, "ops/systemd", unit), encoding="utf-8") as f:
                text = f.read().replace(SCRIPTS, scripts)
            with open(target, "w", encoding="utf-8") as f:
                f.write(text)
        elif os.path.exists(target):
            os.remove(target)
    if not programs.is_installed():  # the units name the manual
        install_manual(machine)
    services.systemctl("daemon-reload")


def install_service(services: Services) -> None:
    machine = services.machine
    install_tidemarkd(machine)
    make_user("tidemark", "/var/lib/tidemark")
    make_folder(machine.conf, 0o755)
    make_folder(machine.data, 0o700, "tidemark")
    make_folder(os.path.dirname(machine.default_record), 0o700, "tidemark")
    if not os.path.exists(machine.mta_keys):  # The operator gives it to rspamd's group.
        make_folder(machine.mta_keys, 0o2750, "tidemark")
    install_units(services)


def install_all(services: Services) -> None:
    """With what a node of a cluster needs besides."""
    install_service(services)
    install_member(services.machine)


def install_witness(services: Services) -> None:
    make_user("tidemark", "/var/lib/tidemark")  # the group of the client certificate
    make_folder(services.machine.conf, 0o755)
    install_units(services)
    install_member(services.machine)


def install_member(machine: Machine) -> None:
    install_etcd(machine)
    make_user("tidemark-etcd", machine.etcd_data)
    make_folder(machine.tls, 0o755)
    make_folder(machine.etcd_data, 0o700, "tidemark-etcd")
