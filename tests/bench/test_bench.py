"""The load generator against a server: what is right must pass, and what is not must fail. No speed is
tested here."""
import email
import imaplib
import json
import os
import shlex
import subprocess
import sys

import pytest
from lib.imapc import Client
from lib.jmapc import jmap_server  # noqa: F401
from lib.server import binary
from tidemark.bench.mail import write_mixed

HERE = os.path.dirname(os.path.abspath(__file__))
BENCH = os.path.join(os.path.dirname(binary()), "bench")
MODES = ["flags-shared", "flags-own", "flags-mixed", "flags-people", "flags-rest", "claims",
         "jobs", "changedsince", "qresync",
         "append", "lmtp", "fetch", "idle", "select", "noop", "connections", "day",
         "list-own", "list-shared", "list-status", "search", "sort", "sort-page", "thread",
         "conversation", "saved", "logins", "reconnects", "idling"]
CLIENTS = 4
LIMIT = 120.0       # seconds; a run of half a second on a busy machine


@pytest.fixture(scope="module")
def users(server):
    """bench1, bench2, ...: one for each client."""
    if server.admin is None:
        pytest.skip("it makes its own accounts")
    if not os.path.exists(BENCH):
        pytest.skip("%s is not built" % BENCH)
    for i in range(1, CLIENTS + 1):
        server.admin.add("bench%d" % i, "pw")


def start(server, mode, *args, port="imap"):
    return subprocess.Popen(
        [BENCH, mode, "--server", "127.0.0.1:%d" % server.ports[port],
         "--lmtp", "127.0.0.1:%d" % server.ports["lmtp"], "--user", "bench%u", "--password", "pw",
         "--clients", str(CLIENTS), "--messages", "40", "--mailboxes", "3", "--seconds", "0.5",
         "--warm-up", "0.1"] + list(args),
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def finish(run, slices=None):
    """(exit code, the JSON line, what was said)"""
    out, said = run.communicate(slices, timeout=LIMIT)
    return run.returncode, json.loads(out.splitlines()[-1]) if out else None, said


@pytest.mark.parametrize("mode", MODES)
def test_what_is_right_passes(server, users, mode):
    code, result, said = finish(start(server, mode))
    assert (code, said) == (0, "")
    assert result["ok"] and result["mode"] == mode and result["answered_no"] == 0
    assert result["counted"] > 0 or mode in ("connections", "idling")
    assert result["p50_us"] <= result["p95_us"] <= result["p99_us"] <= result["max_us"]


@pytest.mark.parametrize("mode", ["lmtp", "fetch"])
def test_messages_come_from_a_file(server, users, tmp_path, mode):
    sizes = write_mixed(tmp_path / "mail", 3)
    code, result, said = finish(start(server, mode, "--from", tmp_path / "mail", "--messages", "4",
                                      "--paced"), "5 8\n")
    assert (code, said) == (0, "") and result["ok"] and result["size_max"] == max(sizes)
    (tmp_path / "mail").write_bytes(b"Subject: a dot\r\n\r\n.\r\n\0")
    code, _, said = finish(start(server, mode, "--from", tmp_path / "mail"))
    assert code == 2 and "--from" in said


def test_jobs_pass_in_batches(server, users):
    code, result, said = finish(start(server, "jobs", "--batch", "25", "--messages", "300",
                                      "--paced"), "600 40\n")
    assert (code, said) == (0, "") and (result["batch"], result["counted"]) == (25, 40)


def test_cold(tmp_path):
    done = subprocess.run(
        [os.path.join(HERE, "..", "..", "ops", "bench"), "cold", "--messages", "100", "--size",
         "10000", "--latency", "1", "--data", tmp_path, "--out", tmp_path],
        env={**os.environ, "BENCH": BENCH, "TIDEMARKD": binary()}, capture_output=True, text=True,
        timeout=5 * LIMIT)
    assert done.returncode == 0, done.stderr
    runs = {line["run"]: line for line in map(json.loads, done.stdout.splitlines())}
    assert 0 < runs["open"]["requests"] <= runs["open"]["messages"] and runs["fetch-singly"]["ok"]
    assert runs["fetch"]["requests"] <= 2 and runs["search"]["requests"] >= 19
    assert runs["bytes-per-message"]["stored"] > 0 and runs["flags-while-store-hangs"]["ok"]


def test_annotations(server, users):
    """Or it is said that there are none."""
    with Client(server.host, server.ports["imap"]) as c:
        c.login("bench1", "pw")
        there = "ANNOTATE-EXPERIMENT-1" in c.capabilities()
    code, result, said = finish(start(server, "annotations"))
    assert code == (0 if there else 2)
    assert result["counted"] > 0 if there else "does not support message annotations" in said


def test_tls_and_a_given_rate(server, users):
    code, result, said = finish(start(server, "flags-shared", "--tls", "--rate", "40", port="imaps"))
    assert (code, said) == (0, "")
    assert result["tls"] and result["loop"] == "open" and result["counted"] > 0


def test_deliveries_have_queue_ids(server, users):
    for _ in range(2):  # The second run is no retry of the first.
        code, result, said = finish(start(server, "lmtp", "--queue-ids", "--paced"), "600 12\n")
        assert (code, said, result["counted"]) == (0, "", 12)


def test_sessions_are_resumed(server, users):
    code, result, _ = finish(start(server, "reconnects", "--tls", "--tickets", "--paced",
                                   port="imaps"), "600 12\n")
    assert (code, result["counted"], result["resumed"]) == (0, 12, 12)


def test_deliveries_in_turn_reach_each_account_and_its_idling_connection(server, users):
    def count(c):
        return int(c.select()[1][0])

    idling = start(server, "idling", "--paced")
    assert json.loads(idling.stdout.readline())["ready"]
    with imaplib.IMAP4(server.host, server.ports["imap"]) as c:
        c.login("bench3", "pw")
        before = count(c)
        assert finish(start(server, "lmtp", "--paced", "--in-turn", "--clients", "1", "--size",
                            "9000", "--text", "1000"), "600 6\n")[0] == 0
        assert count(c) == before + 2
        text, image = email.message_from_bytes(c.fetch("*", "BODY.PEEK[]")[1][0][1]).get_payload()
    assert len(text.get_payload()) == 1000 and image.get_content_type() == "image/jpeg"
    assert finish(idling)[0] == 0


@pytest.mark.parametrize("mode, option", [("logins", "--tickets"), ("idling", "--in-turn")])
def test_an_option_that_does_not_apply(server, users, mode, option):
    code, _, said = finish(start(server, mode, option))
    assert code == 2 and option in said


@pytest.mark.parametrize("mode, changes", [
    ("flags-shared", ["bench-2000-0", "1:*", "+FLAGS", r"\Flagged"]),
    ("flags-people", ["bench-2000-0", "1:*", "+FLAGS", r"\Flagged"]),
    ("claims", ["bench-queue-2000", "1:*", "+FLAGS", "$claimed"]),
    ("jobs", ["bench-jobs", "*", "+FLAGS", r"\Deleted", "expunge"]),
    ("append", ["bench-append", "1", "+FLAGS", r"\Deleted", "expunge"]),
])
def test_what_is_wrong_fails(server, users, mode, changes):
    """Changes behind its back are what a server that loses changes looks like. They come so late, and
    are so many, that its own cannot hide them all; it waits for them before it verifies."""
    command = [sys.executable, os.path.join(HERE, "meddle.py"), str(server.ports["imap"])] + changes
    code, result, said = finish(start(server, mode, "--messages", "2000", "--at",
                                      "0.45:" + " ".join(shlex.quote(x) for x in command)))
    assert code == 1 and not result["ok"] and "WRONG" in said
    assert result["lost"] + result["doubled"] + result["reordered"] + result["wrong"] > 0


@pytest.fixture(scope="module")
def jmap(jmap_server):  # noqa: F811
    """Runs a mode of JMAP."""
    if not os.path.exists(BENCH):
        pytest.skip("%s is not built" % BENCH)
    for i in range(1, CLIENTS + 1):
        jmap_server.admin.add("bench%d" % i, "pw")

    def run(mode, *args, meddle=()):
        command = [sys.executable, os.path.join(HERE, "meddle.py"), str(jmap_server.ports["imap"])]
        at = ["--at", "0.1:" + shlex.join(command + meddle)] if meddle else []
        return finish(start(jmap_server, mode, "--jmap", "127.0.0.1:%d" % jmap_server.ports["jmap"],
                            "--messages", "230", "--seconds", "0.3", *at, *args))
    return run


@pytest.mark.parametrize("mode", ["seen-shared", "seen-own", "changes", "page", "page-mails",
                                  "page-changed", "events"])
def test_what_is_right_by_jmap_passes(jmap, mode):
    code, result, said = jmap("jmap-" + mode, *["--seconds", "1.5"] * (mode == "events"))
    assert (code, said) == (0, "")
    assert result["ok"] and result["answered_no"] == 0 and result["counted"] > 0


def test_a_lost_change_by_jmap_fails(jmap):
    code, result, said = jmap("jmap-seen-shared", "--rate", "40",
                              meddle=["bench-jmap-230", "1:*", "+FLAGS", r"\Seen"])
    assert code == 1 and result["lost"] > 0 and "WRONG" in said


def test_a_wrong_page_fails(jmap):
    """The newest mail is hidden."""
    jmap("jmap-page", "--messages", "60", meddle=["bench-jmap-60", "*", "+FLAGS", r"\Deleted"])
    code, result, said = jmap("jmap-page", "--messages", "60")
    assert code == 1 and result["wrong"] > 0 and "did not return the first page" in said


def test_a_server_that_is_not_there(server, users):
    run = subprocess.run([BENCH, "fetch", "--server", "127.0.0.1:1"], stdout=subprocess.PIPE,
                         stderr=subprocess.PIPE, text=True, timeout=LIMIT)
    assert run.returncode == 2 and "cannot connect" in run.stderr and not run.stdout
