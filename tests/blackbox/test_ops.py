"""The scripts in ops/, as a newcomer uses them: start, again, stop, accounts, clear refusals. The
checkout, the data and the current directory have names that a careless script stumbles over."""
import imaplib
import json
import os
import re
import shutil
import socket
import subprocess
import sys

import pytest

from lib.consolec import Console
from lib.ports import free_ports
from lib.server import ROOT, binary
from lib.terminals import in_terminal
from tidemark.cluster import cluster

pytestmark = pytest.mark.tidemark_only


ODD = "it's $a \"checkout\""


@pytest.fixture(scope="module", autouse=True)
def checkout(tmp_path_factory):
    """A copy of the scripts in a folder with an odd name, which is the current one as well."""
    top = tmp_path_factory.mktemp("ops") / ODD
    shutil.copytree(os.path.join(ROOT, "ops"), top / "ops")
    before = os.getcwd()
    os.chdir(top)
    yield top
    os.chdir(before)


def ops(script, *args, code=0, text=None):
    """Run ops/SCRIPT; what it printed. With code 1 `text` must be in the one line it complains."""
    r = subprocess.run(["ops/" + script] + [str(a) for a in args],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                       env=dict(os.environ, TIDEMARKD=binary(), CDPATH="."), timeout=120)
    said = r.stderr.decode()
    assert r.returncode == code, said
    if text is not None:
        assert text in said and said.startswith("ops/" + script), said
    return r.stdout.decode()


@pytest.fixture
def node(tmp_path):
    """(ports, data, start): start(*more) is ops/run --detach; all is stopped at the end."""
    if not shutil.which("curl"):
        pytest.skip("no curl")
    ports = dict(zip(("imap", "imaps", "lmtp", "admin", "managesieve"),
                     free_ports(5)))
    data = tmp_path / ODD
    args = ["--detach", "--data", data] + [x for k, v in ports.items() for x in ("--" + k, v)]

    def start(*more, **kw):
        out = ops("run", *args, *more, **kw)
        return json.loads(out.splitlines()[-1]) if out else None
    yield ports, data, start
    if (data / "tidemarkd.pid").exists():
        ops("stop", "--data", data)


def login(ports, name, password):
    box = imaplib.IMAP4("127.0.0.1", ports["imap"])
    box.login(name, password)
    count = box.select()[1][0]
    box.append("INBOX", None, None, b"Subject: x\r\n\r\nx\r\n")
    box.logout()
    return int(count)


def test_run_stop_and_run_again_on_the_same_data(node):
    ports, data, start = node
    said = start("--account", "ann:one")
    assert said["imap"] == "127.0.0.1:%d" % ports["imap"] and said["data"] == str(data)
    if os.path.exists(os.path.join(os.path.dirname(binary()), "tidemark-sieve")):
        with socket.create_connection(("127.0.0.1", ports["managesieve"]), 60) as s:
            assert s.recv(100).startswith(b'"IMPLEMENTATION"')
    assert login(ports, "ann", "one") == 0
    token = (data / "mail/admin-token").read_text().strip()
    console = Console(int(said["console"].rpartition(":")[2])).with_token(token)
    assert console.get("/session")["role"] == "operator"
    start(code=1, text="already running")
    assert json.loads(ops("status", "--data", data).splitlines()[-1])["healthy"]
    ops("stop", "--data", data)
    assert not json.loads(ops("status", "--data", data, code=3).splitlines()[-1])["healthy"]
    ops("stop", "--data", data, code=1, text="no server was started")
    assert json.loads(ops("check", "--data", data).splitlines()[-1])["consistent"]
    start("--account", "ann:two", "--account", "bob:b")
    assert login(ports, "ann", "two") == 1 and login(ports, "bob", "b") == 0
    with pytest.raises(imaplib.IMAP4.error):
        login(ports, "ann", "one")


@pytest.mark.slow
def test_a_second_run_does_not_reset_the_demo_password(node):
    ports, data, start = node
    start()
    ops("account", "passwd", "demo", "--password", "mine", "--admin",
        "127.0.0.1:%d" % ports["admin"])
    ops("stop", "--data", data)
    start()
    assert login(ports, "demo", "mine") == 0


def test_jmap_can_be_tried_out(node):
    _, _, start = node
    said = start("--jmap", free_ports(1)[0])
    r = subprocess.run(["curl", "-sf", "-u", "demo:demo", said["jmap"] + "/.well-known/jmap"],
                       stdout=subprocess.PIPE, check=True)
    assert json.loads(r.stdout)["username"] == "demo"


@pytest.mark.slow
def test_a_terminal_shows_tables(node):
    ports, data, start = node
    start("--account", "ann:one")
    at = ["--admin", "127.0.0.1:%d" % ports["admin"]]
    ops("account", "quota", "ann", "--messages", 10, *at)
    login(ports, "ann", "one")
    shown, code = in_terminal("ops/account", "list", *at)
    assert code == 0 and re.search(r"\n +ann +1 +\d+ B +10 %", shown) and "{" not in shown, shown
    assert '"accounts"' in in_terminal("ops/account", "list", "--json", *at)[0]
    shown, code = in_terminal("ops/status", "--data", str(data))
    assert code == 0 and "\x1b[32mhealthy" in shown and "{" not in shown, shown
    for command in (["status"], ["node", "status"]):
        assert json.loads(ops(*command, "--quiet", *at))["healthy"]
    ops("stop", "--data", data)
    shown, code = in_terminal("ops/status", "--data", str(data))
    assert code == 3 and "the server is not responding" in shown, shown
    assert "ops/run --data" in shown, shown


@pytest.mark.ci
def test_what_it_says_can_be_pasted(node):
    """From another directory, too."""
    _, data, start = node
    start()
    r = subprocess.run(["ops/run", "--detach", "--data", data], stderr=subprocess.PIPE,
                       env=dict(os.environ, TIDEMARKD=binary()), timeout=120)
    command = r.stderr.decode().rpartition("; stop it with: ")[2]
    subprocess.run(["bash", "-c", command], check=True, timeout=120)
    assert not (data / "tidemarkd.pid").exists()


@pytest.mark.ci
@pytest.mark.parametrize("listen, said", [
    ("", ["port 993 (TLS) or 143 (STARTTLS)", "LMTP at 127.0.0.1:24.", "mta postfix"]),
    ("imaps: {listen: '10.0.0.1:1993'}\nimap: {listen: []}\nlmtp: {listen: '*:1024'}\n",
     ["port 1993 (TLS)\n", "LMTP at 127.0.0.1:1024."]),
])
def test_the_ports_of_the_configuration_are_told(tmp_path, listen, said):
    (tmp_path / "tidemarkd.yaml").write_text("data: /tmp/x\n" + listen)
    script = """import sys
from tidemark.machine import Configuration, Machine
from tidemark.node.init import explain_alone
m = Machine()
m.config = Configuration(sys.argv[1] + "/tidemarkd.yaml", sys.argv[2])
explain_alone(m, [])"""
    r = subprocess.run(["/usr/bin/python3", "-c", script, str(tmp_path), binary()], text=True,
                       stderr=subprocess.PIPE, timeout=60,
                       env=dict(os.environ, PYTHONPATH="ops/python"))
    assert r.returncode == 0 and all(text in r.stderr for text in said), r.stderr


@pytest.mark.ci
def test_a_cluster_of_one(tmp_path):
    """ops/cluster with the same names; with etcd and more nodes it is in tests/cluster."""
    if not shutil.which("curl"):
        pytest.skip("no curl")
    where = "--dir", tmp_path / ODD
    out = ops("cluster", "up", *where, "--nodes", 1, "--base-port", free_ports(20)[0])
    assert json.loads(out.splitlines()[-1])["nodes"][0]["id"] == 1
    try:
        assert json.loads(ops("cluster", "status", "--quiet", *where))["healthy"]
        assert ops("cluster", "owner", "--account", "demo", *where) == "1\n"
        ops("cluster", "restart", "--node", 1, *where)
        ops("cluster", "down", *where)
        assert json.loads(ops("cluster", "up", *where).splitlines()[-1])["nodes"][0]["id"] == 1
    finally:
        ops("cluster", "down", *where)


def test_a_given_program_is_used_as_it_is(tmp_path, monkeypatch):
    """Also if it is the release build, which is made anew else."""
    program, real = tmp_path / "build" / "release" / "tidemarkd", os.path.realpath(binary())
    program.parent.mkdir(parents=True)
    program.symlink_to(real)
    built = []
    monkeypatch.setattr(cluster.programs, "ROOT", str(tmp_path))
    monkeypatch.setattr(cluster.programs, "shell", built.append)
    for given, made in ((str(program), []), ("", ["need_programs tidemarkd"])):
        monkeypatch.setenv("TIDEMARKD", given)
        assert cluster.find_binary(str(program), again=True) == real
        assert built == made


APT_GET = """#!/bin/sh
echo "$@" >>said
[ "$(wc -l <said)" -gt 2 ] || {
    echo "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7" >&2
    exit 100
}
! echo "$@" | grep -q broken || { echo "E: no package broken" >&2; exit 100; }
"""


def test_installing_waits_for_another_apt(tmp_path, checkout):
    """apt waits for one of its locks only; a machine that has just started often holds another."""
    for name, text in (("sudo", '#!/bin/sh\nexec "$@"\n'), ("apt-get", APT_GET)):
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    env = dict(os.environ, PATH="%s:%s" % (tmp_path, os.environ["PATH"]), APT_PAUSE="0.01",
               ME="ops/run")

    def install(package):
        return subprocess.run(["bash", "-c", '. "$1/ops/lib.sh"; apt_install "$2"', "-",
                               str(checkout), package], env=env, timeout=60, cwd=str(tmp_path),
                              stderr=subprocess.PIPE, text=True)
    r = install("fine")
    assert (r.returncode, r.stderr) == (
        0, "ops/run: another apt is running; waiting for it to finish\n")
    calls = (tmp_path / "said").read_text().splitlines()
    assert len(calls) == 4 and all("update" in c for c in calls[:3]) and "fine" in calls[3]
    r = install("broken")
    assert r.returncode == 1 and "E: no package broken" in r.stderr


def test_a_machine_without_python_gets_it(tmp_path, checkout):
    """A fresh one has bash and little else."""
    tools = ("awk", "basename", "bash", "cat", "dirname", "env", "grep", "id", "ln", "mktemp", "rm",
             "sed", "sleep", "tail")
    for name in tools:
        (tmp_path / name).symlink_to(shutil.which(name))
    (tmp_path / "apt-get").write_text("""#!/bin/bash
[[ $* != *" install "*" python3" ]] || ln -s /usr/bin/python3 "${0%/*}/python3"
""")
    (tmp_path / "sudo").write_text('#!/bin/bash\nexec "$@"\n')
    for name in ("apt-get", "sudo"):
        (tmp_path / name).chmod(0o755)
    said = [subprocess.run(["ops/node", "drain", "--frob"], env={"PATH": str(tmp_path)}, text=True,
                           stderr=subprocess.PIPE, timeout=60).stderr for _ in range(2)]
    wrong = "ops/node: drain: unknown option '--frob' (see ops/node --help)\n"
    assert said == ["ops/node: installing python3\n" + wrong, wrong]


def test_an_account_that_can_not_be_is_refused_and_nothing_runs(node):
    _, data, start = node
    start("--account", "no/such name:x", code=1, text="no/such name")
    assert not (data / "tidemarkd.pid").exists()
    start("--account", "fine:x")


@pytest.mark.parametrize("interruption", ["pass", "os.kill(os.getpid(), 9)", "raise OSError"])
def test_a_program_runs_only_if_its_pid_is_recorded(tmp_path, interruption):
    """Otherwise no command would find it, and the next start would fail on its lock."""
    starter = """if True:
        import os, sys
        from tidemark import process

        def interrupted_open(*args, **options):
            %s
            return open(*args, **options)
        process.open = interrupted_open
        process.Process(sys.argv[1], "runs").start(["echo", "runs"], sys.stdout)
    """ % interruption
    done = subprocess.run([sys.executable, "-c", starter, tmp_path / ODD], capture_output=True,
                          cwd="ops/python", timeout=120)
    has_run = b"runs" in done.stdout.splitlines()
    assert has_run == (tmp_path / ODD).exists() == (interruption == "pass"), done


def test_a_busy_port_is_named(node, tmp_path):
    ports, _, start = node
    start()
    more = [x for k, v in zip(("imaps", "lmtp", "admin"), free_ports(3)) for x in ("--" + k, v)]
    ops("run", "--detach", "--data", tmp_path / "other", "--imap", ports["imap"], *more,
        code=1, text="port %d is in use" % ports["imap"])


@pytest.mark.slow
def test_a_restart_keeps_the_edited_push_section(node):
    _, data, start = node
    config, jmap = data / "tidemarkd.yaml", ("--jmap", free_ports(1)[0])
    edited = "push:\n  enabled: true\n  allow: [127.0.0.1]\n"
    start(*jmap)
    ops("stop", "--data", data)
    config.write_text(config.read_text().replace("push: {enabled: true}\n", edited))
    start(*jmap)
    assert edited in config.read_text() and config.read_text().count("\npush:") == 1


def test_accounts(node):
    ports, _, start = node
    start()
    at = ("--admin", "127.0.0.1:%d" % ports["admin"])
    assert json.loads(ops("account", "add", "eve", "--password", 'a"\\ b', *at))["done"] == "added"
    assert login(ports, "eve", 'a"\\ b') == 0
    ops("account", "add", "eve", "--password", "x", *at, code=1, text="account already exists")
    ops("account", "passwd", "eve", "--password", "new", *at)
    assert login(ports, "eve", "new") == 1
    names = [a["name"] for a in json.loads(ops("account", "list", *at))["accounts"]]
    assert names == ["demo", "eve"]
    ops("account", "delete", "eve", *at)
    ops("account", "delete", "eve", *at, code=1, text="no such account")
    ops("account", "add", "a/b c", "--password", "x", *at, code=1, text="invalid account name")


@pytest.mark.ci
def test_wrong_calls_are_one_line(tmp_path):
    ops("stop", code=1, text="--data DIR")
    ops("stop", "--data", tmp_path / "nowhere", code=1, text="no directory")
    ops("stop", "--data", tmp_path, code=1, text="no server was started")
    ops("check", "--data", tmp_path / "nowhere", code=1, text="no directory")
    for script in (["status"], ["cluster", "status"]):
        ops(*script, "--dir", tmp_path / "nowhere", code=1,
            text="there is no directory %s" % (tmp_path / "nowhere"))
    ops("run", "--imap", "99999", code=1, text="is not a port")
    ops("run", "--imap", code=1, text="needs a value")
    ops("run", "--frob", code=1, text="unknown option")
    ops("account", "frob", "x", code=1, text="unknown command")
    ops("account", "list", "--admin", "127.0.0.1:1", code=1, text="no answer from the admin port")
    (tmp_path / "file").write_text("x")
    ops("run", "--data", tmp_path / "file", code=1, text="cannot create the directory")


@pytest.mark.parametrize("script", ["run", "stop", "account", "check", "test", "cluster", "node",
                                    "bench", "verify"])
def test_every_script_has_help(script):
    assert "usage: ops/" + script in ops(script, "--help")


@pytest.mark.parametrize("program, targets", [("/given/tidemarkd", "bench"),
                                              ("", "bench tidemarkd")])
def test_a_benchmark_builds_the_server_only_if_none_is_given(tmp_path, program, targets):
    (tmp_path / "ops").mkdir()
    shutil.copy("ops/bench", tmp_path / "ops")
    (tmp_path / "ops" / "lib.sh").write_text(
        '. "%s/ops/lib.sh"; need_programs() { echo "$*"; exit; }' % ROOT)
    done = subprocess.run([tmp_path / "ops" / "bench", "cost"], capture_output=True, text=True,
                          env=dict(os.environ, TIDEMARKD=program, BENCH=""), timeout=120)
    assert done.stdout == targets + "\n"


def test_clusters_that_start_together_download_etcd_once(tmp_path):
    script = """. "$1/ops/lib.sh"; CACHE=$2
        given_etcd() { false; }; has_apt() { true; }
        unpack_package() {
            echo downloading
            until [ "$(wc -l <"$CACHE/started")" = 4 ]; do sleep 0.01; done
            install -D /bin/true "$2/usr/bin/etcd"
        }
        for _ in 1 2 3 4; do { echo >>"$CACHE/started"; "$(etcd_binary etcd)"; } & done; wait"""
    done = subprocess.run(["bash", "-c", script, "-", ROOT, tmp_path], capture_output=True,
                          text=True, timeout=120)
    assert done.stderr == "downloading\n"
