"""The scripts that set up machines and containers, on a directory in place of a machine.
tests/cluster and tests/containers run them on real ones."""
import os
import re
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from lib.server import ROOT, binary
from lib.terminals import shown_by
from tidemark import programs
from tidemark.machine import Machine
from tidemark.messages import Trouble, Usage
from tidemark.node import admission, installing
from tidemark.node.locking import one_at_a_time
from tidemark.standby import machine as standby

pytestmark = pytest.mark.tidemark_only
OPS = Path(ROOT, "ops")


def run_below(root, script, *arguments, programs_by_name=(), check=True, **variables):
    """Runs a script with its absolute paths below `root`, and with shell code as programs."""
    text = re.sub(r"""(?<=[ "=<-])/(?=etc/|run/|data/|members|var/(backups|spool))""",
                  "%s/" % root, script.read_text())
    (root / "bin").mkdir(exist_ok=True)
    for name, code in dict(programs_by_name).items():
        (root / "bin" / name).write_text("#!/bin/bash\n" + code)
        (root / "bin" / name).chmod(0o755)
    env = {"PATH": "%s/bin:/usr/bin:/bin" % root, "DPKG_ROOT": str(root), **variables}
    return subprocess.run(["bash", "-c", text, script.name, *arguments], env=env, cwd=root,
                          check=check, stdout=subprocess.PIPE, text=True, timeout=60).stdout


def test_the_package_advises_a_witness_to_restart(tmp_path):
    def advice():
        return run_below(tmp_path, OPS / "install.d/debian/postinst", "configure",
                         programs_by_name={"id": "exit 1"})
    assert "tidemark node init" in advice()
    (tmp_path / "etc/tidemark").mkdir(parents=True)
    (tmp_path / "etc/tidemark/witness.yaml").touch()
    assert "tidemark node restart" in advice() and "node init" not in advice()


def configure_package(root):
    """Runs postinst as at an upgrade. Its calls of install(1) appear in the output."""
    return run_below(root, OPS / "install.d/debian/postinst", "configure", "0.14.0",
                     programs_by_name={"id": "", "install": 'echo install "$@"; mkdir -p "${!#}"'})


def test_an_upgrade_creates_the_directory_of_the_installation_record_once(tmp_path):
    call = "install -d -o tidemark -g tidemark -m 700 %s/var/lib/tidemark-installation" % tmp_path
    assert call in configure_package(tmp_path).splitlines()
    assert "install -d" not in configure_package(tmp_path)


@pytest.mark.parametrize("key", ["installation-record", "installation_record"])
def test_an_upgrade_suggests_the_record_to_a_configuration_that_lacks_it(tmp_path, key):
    hint = "installation-record: /var/lib/tidemark-installation/record"
    assert hint not in configure_package(tmp_path)
    config = tmp_path / "etc/tidemark/tidemarkd.yaml"
    config.parent.mkdir(parents=True)
    config.write_text("data: /var/lib/tidemark\n")
    output = configure_package(tmp_path)
    assert hint in output and str(config) in output
    assert config.read_text() == "data: /var/lib/tidemark\n"
    config.write_text("%s: /srv/record\n" % key)
    assert hint not in configure_package(tmp_path)


@pytest.mark.parametrize("project, count", [("one-node", 1), ("three-nodes", 3)])
def test_compose_stores_each_installation_record_apart_from_the_data(project, count):
    def volume_of(node, path):
        """Returns the innermost volume that contains the path, which must be writable."""
        mounts = [m for m in (v.split(":") for v in node["volumes"]) if path.is_relative_to(m[1])]
        assert mounts, "%s is on no volume" % path
        name, _, *flags = max(mounts, key=lambda m: len(m[1]))
        assert "ro" not in flags
        return name
    option = "TIDEMARKD_INSTALLATION_RECORD"
    record, = re.findall("^%s=(.+)" % option, (OPS / "containers/options.env").read_text(), re.M)
    services = yaml.safe_load((OPS / "containers" / project / "compose.yaml").read_text())
    nodes = [s for s in services["services"].values() if s.get("command") == ["start-node"]]
    assert len(nodes) == count
    assert all("../options.env" in n["env_file"] and option not in n["environment"] for n in nodes)
    volumes = [volume_of(n, Path(path)) for n in nodes for path in (record, "/var/lib/tidemark")]
    assert len(set(volumes)) == len(volumes), volumes


@pytest.mark.parametrize("joined, state", [([], "new"), (["a"], "new"), (["a", "b"], "existing")])
def test_an_empty_etcd_container_waits_for_members_that_have_data(tmp_path, joined, state):
    """The other members answer only after the script has slept once."""
    (tmp_path / "members").mkdir()
    for member in joined:
        (tmp_path / "members" / member).touch()
    command = run_below(tmp_path, OPS / "containers/image/start-etcd",
                        HOSTNAME="a", MEMBERS="a b c",
                        programs_by_name={"etcd": 'echo "$@"', "sleep": ": >awake",
                                          "etcdctl": '[ "$1" = endpoint ] || [ -e awake ]'})
    assert "--initial-cluster-state " + state in command


def scheduled_commands(root: Path, tidemark: str, sleep: str, **variables: str) -> list[str]:
    """Runs make-backups until `sleep` creates the file `over`. Returns its commands and pauses."""
    run_below(root, OPS / "containers/image/make-backups", **variables, programs_by_name={
        "curl": "", "tidemark": 'echo "$@" >>log; ' + tidemark,
        "sleep": "echo $((($1 + 59) / 60)) minutes >>log; %s; [ ! -e over ] || kill $PPID" % sleep},
        check=False)
    return (root / "log").read_text().splitlines()


@pytest.mark.parametrize("keep, minutes, commands", [
    ("14", "30", ["backup --keep 14", "30 minutes"]),
    ("forever", "1h", ["backup", "60 minutes"]),
    ("never", "60", ["backup --keep never", "backup", "60 minutes"])])
def test_mistyped_variables_do_not_end_the_backups(tmp_path: Path, keep: str, minutes: str,
                                                   commands: list[str]) -> None:
    assert scheduled_commands(tmp_path, '[ "$3" != never ] || exit 2', ": >over",
                              BACKUP_KEEP=keep, BACKUP_MINUTES=minutes) == commands


def test_backups_continue_while_an_off_site_copy_hangs(tmp_path: Path) -> None:
    (tmp_path / "etc/tidemark").mkdir(parents=True)
    (tmp_path / "etc/tidemark/offsite.env").touch()
    commands = scheduled_commands(
        tmp_path, '[ "$1" = backup ] || exec tail -s 0.05 --pid $PPID -f /dev/null >/dev/null',
        "until grep -q copy log; do /bin/sleep 0.1; done; [ $(grep -c backup log) -lt 3 ] || >over",
        BACKUP_MINUTES="60")
    assert (commands.count("backup"), commands.count("offsite copy")) == (3, 1)


@pytest.mark.parametrize("remedy", ["restore", "forget", "cluster"])
def test_a_new_container_with_backups_does_not_start_empty(tmp_path: Path, remedy: str) -> None:
    for folder in ("etc/tidemark/secrets", "etc/tidemark/tls", "var/spool/postfix/tidemark", "mail",
                   "var/backups/tidemark/node1-e4dea871"):
        (tmp_path / folder).mkdir(parents=True)

    def starts(*arguments: str, **variables: str) -> bool:
        return "started" in run_below(
            tmp_path, OPS / "containers/image/start-node", *arguments, check=False, **variables,
            TIDEMARKD_DATA="mail", TIDEMARKD_MTA_KEYS="keys", TIDEMARKD_HOSTNAME="mail.example",
            programs_by_name={"tidemarkd": "echo started", "openssl": "", "hostname": "",
                              "sync": ""})
    assert not starts() and not starts()
    if remedy == "restore":
        (tmp_path / "mail/node").touch()
    elif remedy == "forget":
        assert starts("--forget-installation")
    assert starts(TIDEMARKD_CLUSTER_INITIAL_PEERS="mail-0" if remedy == "cluster" else "")


@pytest.mark.parametrize("file", ["chart/templates/services.yaml", "chart/templates/policies.yaml",
                                  "one-node/compose.yaml", "three-nodes/compose.yaml"])
def test_containers_open_the_standbys_port(file):
    options = subprocess.check_output([binary(), "--config", "/dev/null", "--print-config"],
                                      env={"TIDEMARKD_DATA": "/nonexistent"}, text=True)
    port = re.search(r"^standby\.listen=.*:(\d+)", options, re.M)[1]
    assert re.search(r'port: %s}|:%s"' % (port, port), (OPS / "containers" / file).read_text())


def test_the_units_do_not_run_scripts_in_a_temporary_directory(tmp_path, monkeypatch):
    checkout, machine = tmp_path / "checkout", Machine(str(tmp_path / "machine"))
    shutil.copytree(OPS / "systemd", checkout / "ops/systemd")
    (checkout / "ops/node").write_text("the script")
    os.makedirs(machine.units)
    monkeypatch.setattr(programs, "ROOT", str(checkout))
    monkeypatch.setattr(installing, "TEMPORARY", (str(checkout),), raising=False)
    monkeypatch.setattr(installing, "install_manual", lambda _: None)
    installing.install_units(SimpleNamespace(machine=machine, has_systemd=True,
                                             systemctl=lambda *_: True))
    unit = Path(machine.units, "tidemark-members.service").read_text()
    scripts = re.search(re.escape(machine.library) + r"\S*/ops", unit)[0]
    assert str(checkout) not in unit and Path(scripts, "node").read_text() == "the script"


def test_a_standby_runs_one_command_at_a_time(tmp_path, monkeypatch):
    machine = Machine(str(tmp_path))
    os.makedirs(machine.run)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(standby, "Machine", lambda: machine)
    for command in standby.switch, standby.promote, standby.resync:
        with one_at_a_time(machine), pytest.raises(Trouble, match="command is running"):
            command(None)
        with pytest.raises(Trouble, match="is not a standby"):
            command(None)


def test_a_resync_states_how_much_it_replaces(tmp_path, monkeypatch):
    machine = Machine(str(tmp_path))
    for folder in machine.run, machine.data + "/bulk":
        os.makedirs(folder)
    Path(machine.data, "standby").touch()
    Path(machine.data, "bulk", "1.bulk").write_bytes(bytes(25000))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(standby, "Machine", lambda: machine)
    shown, _ = shown_by(lambda: standby.resync(SimpleNamespace(yes=False)), "no\n")
    assert "25 KB on disk" in shown and "nothing was deleted" in shown, shown


def test_a_plain_join_explains_a_standbys_token():
    with pytest.raises(Usage, match="--standby"):
        admission.read_token("10.0.0.1:7149/" + "0" * 64, "join")
