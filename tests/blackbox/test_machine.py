"""This machine, as operators' commands see and change it (ops/python/tidemark/machine.py and
its neighbours). It is a folder here."""
import contextlib
import getpass
import os
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from lib.server import ROOT, binary
from tidemark import connection_limit, machine as machines
from tidemark.configuration import Configuration
from tidemark.machine import Machine
from tidemark.messages import Trouble
from tidemark.node import paths, restart, services as service_module
from tidemark.node.services import Services

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def config(tmp_path):
    def make(text):
        (tmp_path / "tidemarkd.yaml").write_text(text)
        return Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    return make


def test_what_is_written_into_the_configuration_is_in_effect(config, tmp_path):
    (tmp_path / "etcd").mkdir()
    for name in ("etcd/ca.pem", "etcd/client.pem", "etcd/client.key", "cluster.key"):
        (tmp_path / name).write_text("1 %s\n" % ("0" * 64))
        (tmp_path / name).chmod(0o600)
    c = config("data: /srv/mail\nimap: {listen: '127.0.0.1:1143'}")
    c.add_domains(["example.org"])
    c.add_cluster("db1.example.org", ["https://10.0.0.1:7147"], "rack-7")
    c.set_etcd_urls(["https://10.0.0.1:7147", "https://10.0.0.2:7147"])
    assert c.etcd_urls() == ["https://10.0.0.1:7147", "https://10.0.0.2:7147"]
    assert c.value("cluster.zone") == "rack-7" and c.advertise() == "db1.example.org"
    assert c.value("cluster.snapshot-bandwidth") == "auto"
    assert c.value("cluster.min-insync") == "2" and c.listens("imap") == "127.0.0.1:1143"
    assert c.value("lmtp.domains") == '["example.org"]'


@pytest.mark.parametrize("gib, files, connections", [
    (1, 1 << 20, 8192), (32, 1 << 20, 262144), (512, 1 << 20, 442368), (32, 65536, 40960),
    (32, 4096, 2048)])
def test_a_new_configuration_allows_the_connections_that_fit(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch, gib: int, files: int,
        connections: int) -> None:
    monkeypatch.setattr(connection_limit, "machine_memory", lambda: gib << 30)
    monkeypatch.setattr("resource.getrlimit", lambda _: (1024, files))
    c = Configuration(str(tmp_path / "tidemarkd.yaml"), binary())
    c.begin(str(tmp_path))
    assert c.value("limits.connections") == str(connections)


def test_the_connection_limit_knows_the_container_and_the_unit(tmp_path: Path) -> None:
    (tmp_path / "memory.max").write_text("max\n")
    assert connection_limit.machine_memory(tmp_path) > 4096
    (tmp_path / "memory.max").write_text("4096\n")
    assert connection_limit.machine_memory(tmp_path) == 4096
    (tmp_path / "memory.high").write_text("2048\n")
    assert connection_limit.machine_memory(tmp_path) == 2048
    (tmp_path / "meminfo").write_text("MemTotal:        1 kB\n")
    assert connection_limit.machine_memory(tmp_path, tmp_path / "meminfo") == 1024
    unit = Path(ROOT, "ops/systemd/tidemarkd.service").read_text()
    assert "\nLimitNOFILE=%d\n" % connection_limit.SERVICE_FILES in unit


def test_what_the_administrator_wrote_stays(config):
    text = ("# mine\ncluster:\n  etcd: ['https://a:1', \"https://b:2\"]\n\n  # of it\n"
            "  advertise: a\nimap: {}\n")
    c = config(text)
    os.chmod(c.path, 0o640)
    assert c.etcd_urls() == ["https://a:1", "https://b:2"] and c.advertise() == "a"
    c.add_cluster("other", [])
    assert c.text() == text
    c.leave_cluster(keep=True)
    assert c.text() == "# mine\nimap: {}\n" and os.stat(c.path).st_mode & 0o777 == 0o640
    with open(c.path + ".removed") as f:
        assert f.read() == text
    c.leave_cluster(keep=False)
    assert not c.exists()


def test_what_a_machine_is(tmp_path):
    m = Machine(str(tmp_path))
    assert not m.is_alone() and not m.is_node()
    os.makedirs(m.conf)
    machines.write(m.config.path, "data: '/srv/much mail' # here\n")
    m = Machine(str(tmp_path))
    assert m.is_alone() and m.data == "/srv/much mail" and m.data_says("node") == ""
    machines.write(m.file("created"), "")
    assert m.is_node() and m.is_half_forgotten()
    with pytest.raises(Trouble, match="cluster.advertise is not set"):
        m.address()


RELEASE_0_8_0 = "printf 'tidemarkd: unknown option or value\\nusage: tidemarkd ..\\n' >&2; exit 1"


@pytest.mark.parametrize("script, finalized, refusal", [
    (RELEASE_0_8_0, 1, None), (RELEASE_0_8_0, 5, "is older than"),
    ("echo tidemarkd 0.9.0, protocol 5", 5, None),
    ("echo tidemarkd 0.9.0, protocol 5", 6, "is older than"),
    ("echo missing library >&2; exit 127", 1, "was not restarted: missing library")])
def test_a_rollback_is_possible_until_the_upgrade_is_finalized(tmp_path, script, finalized,
                                                               refusal):
    program = tmp_path / "tidemarkd"
    program.write_text("#!/bin/sh\n%s\n" % script)
    program.chmod(0o755)
    node = SimpleNamespace(machine=SimpleNamespace(program=str(program)),
                           page=lambda: {"coordinator": {"protocol": finalized}})
    with pytest.raises(Trouble, match=refusal) if refusal else contextlib.nullcontext():
        restart.refuse_older(node)


def test_a_service_without_systemd(tmp_path, monkeypatch):
    """It outlives who has started it, and is found dead when it is."""
    def as_me(_name, command):
        return command
    monkeypatch.setattr(service_module, "as_user", as_me)
    m = Machine(str(tmp_path))
    s = Services(m)
    s.has_systemd = False
    monkeypatch.setattr(s, "as_tidemarkd", lambda: (["sleep", "60"], None), raising=False)
    s.start("tidemarkd")
    pid = s.pid("tidemarkd")
    s.start("tidemarkd")
    assert s.runs("tidemarkd") and s.pid("tidemarkd") == pid
    s.restart("tidemarkd")
    assert s.runs("tidemarkd") and s.pid("tidemarkd") != pid
    s.end("tidemarkd")
    assert not s.runs("tidemarkd")
    monkeypatch.setattr(s, "as_tidemarkd", lambda: (["sh", "-c", "echo odd key; exit 1"], None))
    s.start("tidemarkd")
    with pytest.raises(Trouble, match="tidemarkd is not running"):
        s.complain("tidemarkd")


def test_files_are_replaced_at_once(tmp_path):
    path = str(tmp_path / "key")
    machines.write(path, "old\n")
    machines.write(path, "new\n", group=getpass.getuser())
    assert machines.read(path) == "new" and os.listdir(tmp_path) == ["key"]
    assert os.stat(path).st_mode & 0o777 == 0o640


def test_a_shell_function_is_called_by_its_name():
    script = """from tidemark import programs
print(programs.shell('say "$1"; echo said', "ops/x"))"""
    r = subprocess.run([sys.executable, "-c", script], text=True, capture_output=True, check=True,
                       env={**os.environ, "PYTHONPATH": os.path.join(ROOT, "ops", "python"),
                            "ME": "tidemark node", "TIDEMARK_CALLED": "tidemark"})
    assert (r.stdout, r.stderr) == ("said\n", "tidemark node: tidemark x\n")


@pytest.mark.parametrize("script", ["echo '# an example, as release 0.8.0 prints it'", "exit 1"])
def test_a_program_that_prints_no_configuration_keeps_its_paths(tmp_path, script):
    m = Machine(str(tmp_path))
    services = SimpleNamespace(machine=m, has_systemd=True, systemctl=lambda *_: True)
    drop_in = tmp_path / "etc/systemd/system/tidemarkd.service.d/paths.conf"
    os.makedirs(os.path.dirname(m.program))

    def start_with(text):
        machines.write(m.program, "#!/bin/sh\n%s\n" % text, 0o755)
        paths.allow_paths(services)
    start_with("echo data=/srv")
    start_with(script)
    assert 'ReadWritePaths="/srv"' in drop_in.read_text()


def test_the_service_may_write_to_its_stores_but_starts_without_them(tmp_path):
    m = Machine(str(tmp_path))
    os.makedirs(os.path.dirname(m.program))
    machines.write(m.program, """#!/bin/sh\necho data=/srv\necho 'cold.stores={"a": {"url": \
"file:///mnt/old mail/"}, "b": {"url": "https://localhost/mail"}}'\n""", 0o755)
    paths.allow_paths(SimpleNamespace(machine=m, has_systemd=True, systemctl=lambda *_: True))
    lines = (tmp_path / "etc/systemd/system/tidemarkd.service.d/paths.conf").read_text().split("\n")
    assert [x for x in lines if "mail" in x] == ['ReadWritePaths="-/mnt/old mail"']


def test_a_restart_does_not_replace_a_missing_disk_with_the_data_and_the_record(tmp_path):
    m, disk = Machine(str(tmp_path)), tmp_path / "disk"
    m.config = SimpleNamespace(value=lambda _: str(disk / "mail"),
                               installation_record=lambda: str(disk / "installation/record"))
    with pytest.raises(Trouble, match="Mount the disk"):
        paths.allow_paths(SimpleNamespace(machine=m, has_systemd=True))
    assert not disk.exists()
