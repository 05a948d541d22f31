"""The parts of ops/import that need no other server: its client, and many accounts at a time."""
import argparse
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
from types import SimpleNamespace

import pytest

from lib.server import ROOT
from lib.variants import slow
from tidemark import imap
from tidemark.migrate import choice, dovecot, many, script_names, scripts, to_maildir
from tidemark.migrate.accounts import Account
from tidemark.migrate.here import Here
from tidemark.migrate.mail import Result
from tidemark.migrate.nodes import Nodes

pytestmark = pytest.mark.tidemark_only
MODULES = os.path.join(ROOT, "ops", "python")


def test_values():
    assert imap.parse(b'(\\Seen 0042 12 NIL) "." 007 {3}\r\na b') == [
        ["\\Seen", "0042", 12, None], b".", "007", b"a b"]


def test_nothing_counts_that_was_said_before_tls():
    """Whoever is between the two could put it there."""
    here, there = socket.socketpair()
    stream = imap.SocketStream.__new__(imap.SocketStream)
    stream.socket = here
    there.sendall(b"* OK hello\r\nt1 OK begin\r\n* CAPABILITY IMAP4rev1 LITERAL+\r\n")
    with pytest.raises(imap.Refused):
        imap.Imap(stream, "a server").start_tls(stream, ssl.create_default_context())
    here.close()
    there.close()


def test_the_sieve_port_of_another_server():
    """That of the Dovecot on the same machine, which must not get a secret."""
    server = socket.create_server(("127.0.0.1", 0))
    here = Here.__new__(Here)
    here.insecure = False
    here.options = argparse.Namespace(sieve="127.0.0.1:%d" % server.getsockname()[1])
    said = []

    def serve():
        with server.accept()[0] as c:
            c.sendall(b'"IMPLEMENTATION" "Dovecot Pigeonhole"\r\nOK\r\n')
            said.append(c.recv(1000))

    thread = threading.Thread(target=serve)
    thread.start()
    with pytest.raises(imap.Refused, match="this server is not Tidemark"):
        here.scripts("joe")
    thread.join()
    assert said == [b""]


STOPPED = """
import os, signal, socket, sys, threading, time, traceback
from tidemark.migrate import here, many
from tidemark import imap
from tidemark.migrate.accounts import Account
from tidemark.stopping import stop

signal.signal(signal.SIGINT, signal.default_int_handler)
server = socket.create_server(("127.0.0.1", 0))

def press(which=signal.SIGINT):
    os.kill(os.getpid(), which)

def moves(progress):
    press()
    while True:
        progress(0)

def waits(stream, which):
    threading.Thread(target=press, args=(which,)).start()
    if stream.receive() == b"":
        raise imap.Lost("the connection was closed")

def waits_for_a_server(progress):
    waits(imap.SocketStream("127.0.0.1", server.getsockname()[1], None, 600), signal.SIGTERM)

def waits_for_a_process(progress):
    waits(imap.ProcessStream(["sleep", "600"], 2, {}), signal.SIGINT)

def gets_the_signal_itself(progress):
    stream = imap.SocketStream("127.0.0.1", server.getsockname()[1], None, 600)
    while not is_main_thread_waiting():
        time.sleep(0.01)
    signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
    assert stream.receive() == b""
    raise imap.Lost("the connection was closed")

def is_main_thread_waiting():
    frame = sys._current_frames()[threading.main_thread().ident]
    names = [f.name for f in traceback.extract_stack(frame)]
    return names[-1] == "wait" and "submit" not in names

def never_ends(progress):
    press()
    stop.came.wait()  # or the two would be one
    press()
    threading.Event().wait()

def move(account, result, progress):
    globals()[sys.argv[1]](progress)

sys.exit(here.main(lambda: many.move_all(move, [Account("a"), Account("b")], 1)))
"""


@pytest.mark.parametrize("what", ["gets_the_signal_itself", *slow(
    "moves", "waits_for_a_server", "waits_for_a_process", "never_ends")])
def test_control_c_waits_for_no_account(what):
    code = {"gets_the_signal_itself": 143, "moves": 130, "waits_for_a_server": 143,
            "waits_for_a_process": 130, "never_ends": 130}[what]
    r = subprocess.run([sys.executable, "-c", STOPPED, what], timeout=120, stderr=subprocess.PIPE,
                       text=True, env=dict(os.environ, ME="tidemark import",
                                           PYTHONPATH=MODULES))
    assert r.returncode == code
    assert r.stderr.count("tidemark import: stopping; run the same command again to resume") == 1
    ended_in_order = "0 of 2 accounts" in r.stderr
    assert ended_in_order == (what != "never_ends"), r.stderr


def import_from(tmp_path, accounts):
    """Until it looks for the accounts here, where no server is."""
    (tmp_path / "accounts").write_text(accounts)
    environment = {k: v for k, v in os.environ.items() if k != "IMAP_PASSWORD"}
    r = subprocess.run([os.path.join(ROOT, "ops", "import"), "--from", "imap.example.org",
                        "--admin", str(tmp_path / "none.sock"), "--list",
                        str(tmp_path / "accounts")], stdin=subprocess.DEVNULL,
                       stderr=subprocess.PIPE, text=True, timeout=120, env=environment)
    assert r.returncode == 2
    return r.stderr


def test_a_password_is_asked_for_only_if_one_is_missing(tmp_path):
    assert "password for the source server on stdin" in import_from(tmp_path,
                                                                    "joe,joe,secret\nann\n")
    assert "no answer from the admin" in import_from(tmp_path, "joe,joe,secret\nann,ann,word\n")


@pytest.fixture
def open_folder():
    """Which other users reach, too."""
    path = pathlib.Path(tempfile.mkdtemp(prefix="tidemark-mover-"))
    path.chmod(0o755)
    yield path
    shutil.rmtree(path)


@pytest.mark.skipif(os.getuid() != 0, reason="not root")
def test_files_are_written_as_their_owner(open_folder):
    """Who owns a Maildir cannot have root write where he may not."""
    folder, secret = open_folder / "joe", open_folder / "secret"
    folder.mkdir()
    os.chown(folder, 8, 8)
    secret.write_text("root's")
    (folder / "link").symlink_to(secret)
    owner = to_maildir.owner_of(str(folder / "not" / "there"))
    with to_maildir.files_of(owner):
        with pytest.raises(PermissionError):
            open(folder / "link", "w")
        (folder / "mine").write_text("")
    assert secret.read_text() == "root's"
    assert os.stat(folder / "mine").st_uid == 8


class Keeper(scripts.Scripts):
    """Tidemark's ManageSieve; what says "odd" is no script here."""

    def scripts(self):
        return scripts.Scripts(dict(self.texts), self.active)

    def put(self, name, text):
        if text.startswith(b"odd"):
            raise imap.Refused("ManageSieve", "[] line 1: unknown command")
        self.texts[name] = text

    def activate(self, name):
        assert not name or name in self.texts
        self.active = name

    def delete(self, name):
        assert name != self.active
        del self.texts[name]


class Moved:
    """Runs of ops/import for one account."""

    def __init__(self):
        self.here, self.copied = Keeper(), {}

    def run(self, active="", **texts):
        there = scripts.Scripts({n: t.encode() for n, t in texts.items()}, active)
        result = Result("joe")
        self.copied = scripts.BringingScripts(there, self.here, self.copied, result).all()
        return result

    def state(self):
        return {n: t.decode() for n, t in self.here.texts.items()}, self.here.active


def test_scripts_follow_the_other_server():
    m = Moved()
    assert m.run("a", a="keep;", b="stop;").problems == []
    assert m.state() == ({"a": "keep;", "b": "stop;"}, "a")
    r = m.run("c", b="discard;", c="keep;")
    assert (r.scripts, r.added, r.changed, r.removed) == (2, 1, 1, 1)
    assert m.state() == ({"b": "discard;", "c": "keep;"}, "c")
    m.run()
    assert m.state() == ({}, "")


def test_no_filter_stops_because_its_new_version_is_not_valid_here():
    m = Moved()
    m.run("a", a="keep;")
    for _ in range(2):
        problem, = m.run("a", a="odd thing;").problems
        assert ("Sieve script a: the script is active on the source server, but Tidemark rejected "
                "it: line 1") in problem
        texts, active = m.state()
        assert (texts.pop("a"), active) == ("keep;", "a")
        (name, text), = texts.items()
        assert name == "a (not valid here)"
        assert text.endswith("# odd thing;\r\n")
        assert all(line.startswith("#") for line in text.splitlines())
    assert m.run("a", a="discard;").problems == []
    assert m.state() == ({"a": "discard;"}, "a")


def test_scripts_that_were_made_here_stay():
    m = Moved()
    m.here.texts, m.here.active = {"a": b"stop;", "mine": b"keep;"}, "mine"
    problems = m.run("b", a="keep;", b="keep;").problems
    assert [p.partition(";")[0] for p in problems] == [
        "Sieve script a: Tidemark has a different script with this name, which was kept",
        "Sieve script mine: this script was created or changed in Tidemark and remains active"]
    assert m.state() == ({"a": "stop;", "mine": "keep;", "b": "keep;"}, "mine")


def test_scripts_are_not_gone_because_dovecot_fails():
    programs = dovecot.Running("joe", "")
    programs.doveadm = ["sh", "-c", "echo Error: try later >&2; exit 75"]
    with pytest.raises(imap.Refused, match="sieve list.*try later"):
        programs.scripts()
    programs.doveadm = ["sh", "-c", "exit 64"]  # the command is unknown: no Sieve is installed
    assert programs.scripts() == scripts.Scripts()


def test_names_are_no_options(tmp_path):
    """Accounts and scripts may be called as they like."""
    programs, log = dovecot.Running("-A", ""), tmp_path / "log"
    programs.doveadm = ["sh", "-c", """echo "$*" >>'%s'; case "$*" in
        *" list "*) echo '[{"script": "-rf", "active": "ACTIVE"}]' ;;
        *" get "*) echo '[{"sieve script": "keep;"}]' ;;
        esac""" % log, "doveadm"]
    assert programs.scripts() == scripts.Scripts({"-rf": b"keep;"}, "-rf")
    assert [line.split()[-4:] for line in log.read_text().splitlines()] == [
        ["sieve", "list", "-u", "-A"], ["-u", "-A", "--", "-rf"], ["-f", "home", "--", "-A"]]


def test_scripts_in_a_home(tmp_path):
    wanted = scripts.Scripts({"main": b"keep;\n", "a/b": b"stop;\n"}, "main")
    scripts.write_home(str(tmp_path), wanted)
    assert os.readlink(tmp_path / ".dovecot.sieve") == "sieve/main.sieve"
    found = scripts.of_home(str(tmp_path))
    assert found == scripts.Scripts({"a_b": b"stop;\n", "main": b"keep;\n"}, "main")
    (tmp_path / ".dovecot.sieve").unlink()
    (tmp_path / ".dovecot.sieve").write_bytes(b"discard;\n")
    found = scripts.of_home(str(tmp_path))
    assert (found.active, found.texts["dovecot"]) == ("dovecot", b"discard;\n")
    assert scripts.home_of("/home/joe/Maildir") == "/home/joe"
    assert scripts.home_of("/var/vmail/joe") == "/var/vmail/joe"


@pytest.mark.parametrize("there, here", [
    ('fileinto "INBOX.Lists.Old";', 'fileinto "Lists/Old";'),
    ('fileinto "INBOX.a/b.c";', 'fileinto "a.b/c";'),
    ('FileInto :flags "a.b" :create "Bücher.Alt";', 'FileInto :flags "a.b" :create "Bücher/Alt";'),
    ('if mailboxexists ["A.b", "INBOX.C"] { stop; }', 'if mailboxexists ["A/b", "C"] { stop; }'),
    ('fileinto "lists.${env.name}.x";', 'fileinto "lists/${env.name}/x";'),
    ('vacation :fcc "INBOX.Sent" "I am away. INBOX.Sent";',
     'vacation :fcc "Sent" "I am away. INBOX.Sent";'),
    ('if header "list-id" "a.b.c" { fileinto "inbox"; }',
     'if header "list-id" "a.b.c" { fileinto "INBOX"; }'),
    *[(text, text) for text in (
        '# fileinto "a.b";\n/* fileinto "a.b"; */ keep;', 'redirect "joe@example.org";',
        'vacation text:\nfileinto "a.b";\n.\n;', 'fileinto "a.b', 'fileinto text:')],
])
def test_mailboxes_in_scripts(there, here):
    assert script_names.as_here(there.encode(), ".", "INBOX.").decode() == here


def test_renamed_folders_in_scripts():
    script = b'# filters\rfileinto "INBOX.A.x";\rfileinto "INBOX.Ab";\r'
    assert script_names.with_renames(script, lambda name: choice.renamed(name, {"A": "B/C"}), ".",
                                     "INBOX.") == script.replace(b"A.x", b"B.C.x")


@pytest.fixture
def quick(monkeypatch):
    """Time passes by itself."""
    class Clock:
        now = 0.0

        def monotonic(self):
            return self.now

        def sleep(self, seconds):
            self.now += seconds + 0.1

    clock = Clock()
    monkeypatch.setattr(many.time, "monotonic", clock.monotonic)
    monkeypatch.setattr(many.stop, "sleep", clock.sleep)
    return clock


def moved(count, move):
    patience, progress = many.Patience(), SimpleNamespace(add=None, account=lambda: None)
    return [many.one(move, Account("a%d" % n), patience, progress) for n in range(count)]


def test_a_server_that_is_gone_is_waited_for_once(quick):
    def move(account, result, _):
        result.folders += 1
        if account.name != "a0":
            raise imap.Unreachable("there is no server")

    results = moved(1000, move)
    assert quick.now < 2 * many.PATIENCE_SECONDS
    assert results[0].problems == [] and results[1].problems == ["there is no server"]
    assert results[999].left_out == "there is no server"


def test_a_full_disk_is_waited_for_once(quick):
    full = [True]

    def move(account, result, _):
        if full[0]:
            raise imap.Refused("joe", "[UNAVAILABLE] Disk full")
        result.added += 1

    results = moved(1000, move)
    assert quick.now < 200
    assert all("Disk full; fix this problem, then run the same command again" in r.problems[0]
               for r in results)
    full[0] = False
    assert all(r.added == 1 and not r.problems for r in moved(3, move))


def test_any_node_will_do():
    """Accounts come by the next one when one does not answer."""
    servers = [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]
    ports = [s.getsockname()[1] for s in servers]
    servers[0].close()
    nodes = Nodes(argparse.Namespace(
        server=",".join("127.0.0.1:%d" % port for port in ports), token=None, sieve=None,
        admin="127.0.0.1:%d,127.0.0.1:%d" % tuple(ports), insecure=False))
    asked = []

    def ask(node):
        asked.append(node.server)
        node.account("joe")

    for node in nodes.nodes:
        node.admin.import_secret = lambda _: "secret"
    nodes.nodes[1].account = lambda name: name
    assert nodes.account("joe") == "joe" and nodes.now == 1
    nodes.first(ask)
    assert asked == ["127.0.0.1:%d" % ports[1]]
    nodes.nodes = nodes.nodes[:1]
    with pytest.raises(imap.Unreachable):
        nodes.account("joe")
    servers[1].close()
