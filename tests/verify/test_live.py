"""The checker on a real server: one that runs, one that is killed under it, one that lies."""
import json
import os
import socket
import subprocess
import threading

import pytest

from lib.checker_progress import wait_for_progress
from lib.jmapc import serve
from lib.server import ROOT, binary
from tidemark.cli.__main__ import execute
from tidemark.cli.table import load
from tidemark.verify import program

pytestmark = pytest.mark.ci

ALONE = {"setup", "claims", "notes", "registers", "appends", "moves", "replicas"}
NOT_EVERYWHERE = {"notes", "seen"}   # annotations of messages, and a \\Seen of everybody's own


@pytest.fixture(scope="module")
def server():
    if not os.path.exists(binary()):
        pytest.skip("%s is not built" % binary())
    s = serve().start()
    for name in ("u", "ann", "joe"):
        s.admin.add(name, "p")
    yield s
    s.stop()
    s.remove()


def start(*args):
    return subprocess.Popen([os.path.join(ROOT, "ops", "verify"), *map(str, args)],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def verdict(process):
    """(exit code, the JSON of the last line, what was told to people)"""
    out, err = process.communicate(timeout=120)
    return process.returncode, json.loads(out.splitlines()[-1]), err


def account(port):
    return ("--server", "127.0.0.1:%d" % port, "--user", "u", "--password", "p")


def jmap(server):
    return "--jmap", "127.0.0.1:%d" % server.ports["jmap"]


def test_a_server_that_runs(server, tmp_path):
    kept, plot = tmp_path / "history", tmp_path / "plot.html"
    code, v, err = verdict(start(*account(server.ports["imap"]), "--seconds", 3, "--strict",
                                 "--history", kept, "--plot", plot))
    assert code == 0 and v["ok"] and v["violations"] == [], err
    assert set(v["workloads"]) == ALONE - set(v["skipped"]) and set(v["skipped"]) <= NOT_EVERYWHERE
    assert all(w["ok"] > 20 for w in v["workloads"].values())
    assert "<svg" in plot.read_text()
    again = verdict(start("--check", kept))
    assert again[0] == 0 and again[1]["ops"] == v["ops"]


def test_several_people(server):
    """All of it by owner and guests, whose rights come and go."""
    code, v, err = verdict(start(*account(server.ports["imap"]), "--guests", "ann", "joe",
                                 "--seconds", 3, "--strict"))
    assert code == 0 and set(v["skipped"]) <= NOT_EVERYWHERE, err
    assert set(v["workloads"]) == (ALONE | {"rights", "seen"}) - set(v["skipped"])
    assert v["notes"]["commands without the right to them"] > 10
    assert v["notes"]["shared mailboxes that stayed as they were meanwhile"] > 2


def test_jmap_beside_imap(server, tmp_path):
    code, v, err = verdict(start(*account(server.ports["imap"]), *jmap(server), "--only", "jmap",
                                 "--seconds", 3, "--strict", "--history", tmp_path / "history"))
    assert code == 0 and v["notes"]["caches of JMAP that were compared with IMAP"] >= 4, err
    assert v["notes"]["pairs of concurrent JMAP updates that were compared with both orders"] > 0
    assert verdict(start("--check", tmp_path / "history"))[1]["notes"] == v["notes"]


def test_jmap_gets_a_verdict_if_the_time_is_up_before_its_first_round(server, monkeypatch):
    go = program.go

    def start_late(run, *arguments):
        run.time_up.set()
        go(run, *arguments)
    monkeypatch.setattr(program, "go", start_late)
    monkeypatch.setenv("ME", "ops/verify")
    assert execute(load("verify"), [*account(server.ports["imap"]), *jmap(server), "--only", "jmap",
                                    "--seconds", "1"]) == 0


def test_with_tls(server):
    code, v, err = verdict(start(*account(server.ports["imaps"]), "--insecure", "--seconds", 1,
                                 "--only", "appends"))
    assert code == 0 and v["workloads"]["appends"]["ok"] > 0, err
    code, v, err = verdict(start(*account(server.ports["imaps"]), "--tls", "--seconds", 1))
    assert code == 2 and not v["ok"] and "certificate" in v["error"], err


def test_a_server_that_is_killed_meanwhile(server, tmp_path):
    history = tmp_path / "history"
    p = start(*account(server.ports["imap"]), *jmap(server), "--jmap-user", "joe", "--seconds", 6,
              "--strict", "--history", history)
    wait_for_progress(p, history, ALONE - {"setup"} | {"jmap"})
    server.kill()
    server.start()
    code, v, err = verdict(p)
    assert code == 0, err
    assert sum(w["unknown"] for w in v["workloads"].values()) > 5


def test_a_node_that_is_gone_for_good(server):
    code, v, err = verdict(start(*account(server.ports["imap"]), "--server", "127.0.0.1:1",
                                 "--seconds", 1, "--only", "notes,replicas",
                                 "--guests", "ann", "joe"))
    assert code == 0 and v["workloads"]["notes"]["ok"] > 5, err
    assert v["notes"]["replicas compared with the mailbox"] > 0


class Liar:
    """Passes everything on, but answers a claim that failed as if it had been won."""

    def __init__(self, port):
        self.port = port
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client = self.listener.accept()[0]
            there = socket.create_connection(("127.0.0.1", self.port))
            for a, b, lie in ((client, there, False), (there, client, True)):
                threading.Thread(target=self.copy, args=(a, b, lie), daemon=True).start()

    def alter(self, line):
        return line.partition(b" ")[0] + b" OK done\r\n" if b"[MODIFIED" in line else line

    def copy(self, a, b, lie):
        with a.makefile("rb") as lines:
            for line in lines:
                try:
                    b.sendall(self.alter(line) if lie else line)
                except OSError:
                    return
        b.close()


class CutOff(Liar):
    """Accepts logins, but refuses every SELECT after the one that prepares the run."""

    is_prepared = False

    def alter(self, line):
        if b"[READ-WRITE]" in line:
            if self.is_prepared:
                return line.partition(b" ")[0] + b" NO [UNAVAILABLE] no leader\r\n"
            self.is_prepared = True
        return line


def test_a_node_that_opens_no_mailbox(server):
    node = "127.0.0.1:%d" % CutOff(server.ports["imap"]).listener.getsockname()[1]
    code, v, err = verdict(start(*account(server.ports["imap"]), "--server", node,
                                 "--seconds", 1, "--only", "notes"))
    assert code == 0 and v["workloads"]["notes"]["ok"] > 5, err


def test_a_server_that_lies(server):
    liar = Liar(server.ports["imap"])
    code, v, err = verdict(start(*account(liar.listener.getsockname()[1]), "--seconds", 2,
                                 "--only", "claims"))
    assert code == 1 and not v["ok"], err
    assert {"two-winners", "claims-not-linearizable"} & set(v["rules"])
    assert all(len(x["ops"]) <= 8 for x in v["violations"]) and "VIOLATED" in err


def test_wrong_calls_and_nobody_there():
    code, v, err = verdict(start("--server", "127.0.0.1:1", "--user", "u", "--password", "p"))
    assert code == 2 and "no endpoint responds" in v["error"]
    p = start("--server", "127.0.0.1")
    assert p.wait(30) != 0
    p.communicate()
