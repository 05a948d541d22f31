"""The scripts that set up machines and containers, on a directory in place of a machine.
tests/cluster and tests/containers run them on real ones."""
import os
import re
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from lib.server import ROOT, binary
from tidemark import programs
from tidemark.machine import Machine
from tidemark.messages import Trouble, Usage
from tidemark.node import admission, installing
from tidemark.node.locking import one_at_a_time
from tidemark.standby import machine as standby

pytestmark = pytest.mark.tidemark_only
OPS = Path(ROOT, "ops")


def run_below(root, script, *arguments, programs_by_name=(), **variables):
    """Runs a script with its absolute paths below `root`, and with shell code as programs."""
    text = re.sub(r"""(?<=[ "])/(?=etc/|run/|data/|members)""", "%s/" % root, script.read_text())
    (root / "bin").mkdir(exist_ok=True)
    for name, code in dict(programs_by_name).items():
        (root / "bin" / name).write_text("#!/bin/bash\n" + code)
        (root / "bin" / name).chmod(0o755)
    env = {"PATH": "%s/bin:/usr/bin:/bin" % root, "DPKG_ROOT": str(root), **variables}
    return subprocess.run(["bash", "-c", text, script.name, *arguments], env=env, cwd=root,
                          check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout


def test_the_package_advises_a_witness_to_restart(tmp_path):
    def advice():
        return run_below(tmp_path, OPS / "install.d/debian/postinst", "configure",
                         programs_by_name={"id": "exit 1"})
    assert "tidemark node init" in advice()
    (tmp_path / "etc/tidemark").mkdir(parents=True)
    (tmp_path / "etc/tidemark/witness.yaml").touch()
    assert "tidemark node restart" in advice() and "node init" not in advice()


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


def test_a_plain_join_explains_a_standbys_token():
    with pytest.raises(Usage, match="--standby"):
        admission.read_token("10.0.0.1:7149/" + "0" * 64, "join")
