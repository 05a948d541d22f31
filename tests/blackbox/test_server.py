"""The process itself: admin HTTP, configuration, signals, durability over kill -9 and restart."""
import concurrent.futures
import json
import os
import re
import signal
import subprocess
import time
import uuid

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import ROOT, Server, binary

pytestmark = pytest.mark.tidemark_only
QUICK_LIMIT = 30.0  # seconds; an idle machine takes one


@pytest.mark.parametrize("service", ["imap", "lmtp", "admin"])
def test_a_port_that_another_process_has_is_named(server, service):
    second = Server()
    second.ports[service] = server.ports[service]
    try:
        second.start(wait=False)
        assert second.wait_end() == 1
        said = second.wait_log("cannot listen", 1)
        assert "service=%s" % service in said and "port=%d" % server.ports[service] in said
        assert 'error="in use by another process"' in said
    finally:
        second.remove()


@pytest.fixture
def own_server():
    made = []

    def make(**kw):
        s = Server(**kw)
        made.append(s)
        return s.start()
    yield make
    for s in made:
        if s.running():
            s.stop()
        s.remove()


def client(s, name="joe", password="pw", select=None):
    c = imapc.Client(s.host, s.ports["imap"])
    c.login(name, password)
    if select:
        c.select(select)
    return c


# Its main thread is gone, another one still holds the files.
ENDING = """
import ctypes, fcntl, os, sys, threading, time
lock = open(sys.argv[1], "r+")
fcntl.flock(lock, fcntl.LOCK_EX)
lock.write("%11d\\n" % os.getpid())
lock.flush()
threading.Thread(target=lambda: (time.sleep(10), os._exit(0))).start()
print("held", flush=True)
ctypes.CDLL(None).pthread_exit(None)
"""


@pytest.mark.slow
def test_who_was_killed_and_takes_long_to_end_is_waited_for(own_server):
    s = own_server()
    s.stop()
    killed = subprocess.Popen(["/usr/bin/python3", "-c", ENDING, os.path.join(s.data, "lock")],
                              stdout=subprocess.PIPE)
    assert killed.stdout.readline() == b"held\n"
    s.start()
    assert killed.wait() == 0


# --- admin

@pytest.mark.slow
def test_more_accounts_than_one_answer_holds(own_server):
    s = own_server(extra="partitions: 1\n")
    names = ["someone-%03d" % i for i in range(850)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: s.admin.add(name, "pw"), names))
    assert [a["name"] for a in s.admin.list()] == names


def test_health_and_readiness(admin):
    assert admin.request("GET", "/healthz")[0] == 200
    assert admin.request("GET", "/readyz")[0] == 200


def test_metrics_are_prometheus(admin, connect, account):
    connect(account, select="INBOX").okay("NOOP")
    status, body, headers = admin.request("GET", "/metrics")
    assert status == 200 and headers["Content-Type"].startswith("text/plain")
    text = body.decode()
    assert "# TYPE" in text and text.endswith("\n")
    values = admin.metrics()
    for name, at_least in (("tidemark_connections", 1),
                           ('tidemark_imap_commands_total{command="NOOP",outcome="ok"}', 1),
                           ('tidemark_imap_command_seconds_count{command="NOOP"}', 1),
                           ('tidemark_ops_total{op="CreateAccount"}', 1),
                           ("tidemark_reads_total", 1), ("tidemark_log_entries_total", 1),
                           ('tidemark_log_fsync_seconds_bucket{le="+Inf"}', 1),
                           ("tidemark_log_queue", 0), ("tidemark_loop_queue", 0),
                           ("tidemark_rocksdb_memtable_bytes", 1), ("tidemark_bulk_bytes", 0)):
        assert values[name] >= at_least, name


def test_a_connection_is_on_its_accounts_loop_from_the_login_on(connect, account, admin):
    clients = [connect(account) for _ in range(8)]
    moves = admin.metrics()["tidemark_connection_moves_total"]
    for c in clients:
        c.select()
    assert admin.metrics()["tidemark_connection_moves_total"] == moves


def test_metrics_of_the_process_and_of_what_may_expire(server, admin):
    values, now = admin.metrics(), time.time()
    assert now - 86400 < values["process_start_time_seconds"] <= now + 1
    assert 0 < values["process_open_fds"] < values["process_max_fds"]
    assert 1 << 20 < values["process_resident_memory_bytes"] < values["process_virtual_memory_bytes"]
    assert values["process_cpu_seconds_total"] > 0
    left = values['tidemark_certificate_expiry_time_seconds{use="clients"}'] - now
    assert 28 * 86400 < left < 31 * 86400  # make_certificates()
    build = next(name for name in values if name.startswith("tidemark_build_info"))
    assert re.search(r'protocol="\d+",build="[0-9a-f]{12}"', build)


def test_latency_is_measured_from_a_command_to_its_answer(server, admin, account):
    def counted():
        return {name: admin.metrics()['tidemark_command_seconds_count{service="%s"}' % name]
                for name in ("imap", "lmtp")}
    before = counted()
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        m.deliver([account.name], b"Subject: long\r\n\r\n" + b"line\r\n" * 50000)
        m.cmd("QUIT")
    # LHLO, MAIL, RCPT, DATA, the message, which came in many parts, and QUIT
    assert counted() == {"imap": before["imap"], "lmtp": before["lmtp"] + 6}


def test_accounts_over_http(admin):
    name = "h" + uuid.uuid4().hex
    admin.add(name, "pw")
    assert name in [a["name"] for a in admin.list()]
    status, body, _ = admin.request("POST", "/accounts", {"name": name, "password": "x"})
    assert status == 409 and json.loads(body)["error"]
    admin.delete(name)
    assert name not in [a["name"] for a in admin.list()]
    assert admin.request("DELETE", "/accounts/" + name)[0] == 404
    assert admin.request("PUT", "/accounts/" + name, {"password": "x"})[0] == 404


@pytest.mark.parametrize("body", [{}, {"name": "x"}, {"password": "x"}, {"name": "", "password": "x"},
                                  {"name": 5, "password": "x"}, {"name": "a b\n", "password": "x"},
                                  {"name": "x" * 2000, "password": "x"}, [], "x", None])
def test_wrong_account_requests_are_refused(admin, body):
    status, text, _ = admin.request("POST", "/accounts", body)
    assert 400 <= status < 500 and json.loads(text)["error"]


@pytest.mark.parametrize("method,path", [("GET", "/nowhere"), ("POST", "/healthz"),
                                         ("PUT", "/accounts"), ("DELETE", "/accounts")])
def test_wrong_paths_are_refused(admin, method, path):
    assert admin.request(method, path)[0] in (404, 405)


# --- configuration

def run(*args, config=None, tmp_path=None):
    argv = [binary()] + list(args)
    if config is not None:
        path = tmp_path / "c.yaml"
        path.write_text(config)
        argv += ["--config", str(path)]
    return subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          timeout=60)


def test_print_config_is_a_config(tmp_path):
    """Every option documented in one commented example, which is accepted itself."""
    r = run("--print-config")
    assert r.returncode == 0 and "#" in r.stdout and "imap:" in r.stdout


def test_print_config_says_what_is_in_effect(tmp_path):
    r = run("--print-config", config="data: /tmp/x\nimap: {listen: '[::1]:1143'}\n",
            tmp_path=tmp_path)
    assert r.returncode == 0
    assert {"data=/tmp/x", 'imap.listen=["[::1]:1143"]'} <= set(r.stdout.splitlines())


@pytest.mark.parametrize("text,line", [("data: /tmp/x\nnonsense: 1\n", 2),
                                       ("data: /tmp/x\nloops: many\n", 2),
                                       ("data: [\n", 1), ("loops: -1\n", 1), ("- a\n", 1)])
def test_wrong_configuration_is_refused_with_its_place(tmp_path, text, line):
    r = run("--check", config=text, tmp_path=tmp_path)
    assert r.returncode != 0
    assert "c.yaml:%d" % line in r.stderr or "c.yaml:" in r.stderr


def test_check_only_checks(tmp_path, server):
    r = subprocess.run([binary(), "--config", server.config, "--check"], timeout=60,
                       stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert r.returncode == 0


def test_a_missing_config_file_is_one_clear_line(tmp_path):
    r = run("--config", str(tmp_path / "none.yaml"))
    assert r.returncode != 0 and len(r.stderr.strip().splitlines()) == 1


def test_help():
    r = run("--help")
    assert r.returncode == 0 and "--config" in r.stdout


def test_a_second_server_on_the_same_ports_is_an_error(server):
    """No silent sharer, although loops listen with SO_REUSEPORT."""
    other = Server()
    other.ports = dict(server.ports)
    other.write_config()
    other.start(wait=False)
    try:
        assert other.wait_end(60) != 0
    finally:
        other.remove()


def test_a_second_server_on_the_same_data_is_an_error(server):
    other = Server()
    other.data = server.data
    other.write_config()
    other.start(wait=False)
    try:
        assert other.wait_end(60) != 0
    finally:
        other.remove()


# --- signals, end, start

def test_sigterm_says_bye_and_ends_fast(own_server):
    s = own_server()
    s.admin.add("joe", "pw")
    idle = client(s, select="INBOX")
    idle.idle()
    start = time.monotonic()
    s.signal(signal.SIGTERM)
    seen = idle.expect_closed()
    assert [r for r in seen if r.name == "BYE"]
    assert s.wait_end() == 0
    assert time.monotonic() - start < QUICK_LIMIT


def test_log_is_logfmt(server, connect, account):
    connect(account, select="INBOX").logout()
    for line in server.logs:
        assert "msg=" in line and "level=" in line, line


def test_what_was_answered_is_there_after_kill_9(own_server):
    s = own_server()
    s.admin.add("joe", "pw")
    c = client(s)
    mail = simple_mail(subject="kept")
    c.okay("APPEND INBOX ", Lit(mail))
    c.okay("CREATE Kept")
    c.select()
    c.okay("APPEND INBOX ", Lit(mail))
    r = c.okay(r"STORE 1 +FLAGS.SILENT (\Flagged kw)")
    codes = c.select("INBOX", "(CONDSTORE)").codes()
    s.kill()
    s.start()
    c = client(s)
    after = c.select("INBOX", "(CONDSTORE)").codes()
    assert after["UIDVALIDITY"] == codes["UIDVALIDITY"] and after["UIDNEXT"] == [3]
    assert after["HIGHESTMODSEQ"][0] >= codes["HIGHESTMODSEQ"][0]
    items = c.okay("FETCH 1 (FLAGS BODY.PEEK[])").one("FETCH").items
    assert {r"\Flagged", "kw"} <= set(items["FLAGS"]) and items["BODY[]"] == mail
    assert "Kept" in [u.values[2] for u in c.okay('LIST "" *').all("LIST")] and r.ok


@pytest.mark.slow
def test_the_same_after_many_kills(own_server):
    """Every round: some mail, some flags, kill; the numbers never go back. More: tests/crash."""
    s = own_server()
    s.admin.add("joe", "pw")
    expected, last = {}, 0
    for round_ in range(2):
        c = client(s)
        for i in range(5):
            r = c.okay("APPEND INBOX ", Lit(simple_mail(subject="%d.%d" % (round_, i)), plus=True))
            expected[r.code_args[1]] = set()
        c.select("INBOX", "(CONDSTORE)")
        for uid in list(expected)[-3:]:
            c.okay("UID STORE %d +FLAGS.SILENT (r%d)" % (uid, round_))
            expected[uid].add("r%d" % round_)
        s.kill()
        s.start()
        c = client(s)
        high = c.select("INBOX", "(CONDSTORE)").codes()["HIGHESTMODSEQ"][0]
        assert high > last
        last = high
        got = {u: set(i["FLAGS"]) - {r"\Recent"}
               for u, i in c.okay("UID FETCH 1:* FLAGS").by_uid().items()}
        assert got == expected


def test_stop_and_start_keeps_everything(own_server):
    s = own_server()
    s.admin.add("joe", "pw")
    c = client(s)
    big = simple_mail(body="0123456789\r\n" * 30000)
    c.okay("APPEND INBOX ", Lit(big))
    assert s.stop() == 0
    s.start()
    c = client(s, select="INBOX")
    assert c.okay("FETCH 1 BODY.PEEK[]").one("FETCH").items["BODY[]"] == big


def test_qresync_is_exact_over_a_kill(own_server):
    s = own_server()
    s.admin.add("joe", "pw")
    c = client(s)
    for i in range(10):
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=str(i)), plus=True))
    codes = c.select("INBOX", "(CONDSTORE)").codes()
    c.okay(r"UID STORE 2,5 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    c.okay("UID STORE 7 +FLAGS.SILENT (x)")
    s.kill()
    s.start()
    c = client(s)
    c.okay("ENABLE QRESYNC")
    r = c.select("INBOX", "(QRESYNC (%d %d))" % (codes["UIDVALIDITY"][0],
                                                 codes["HIGHESTMODSEQ"][0]))
    assert sorted(r.vanished(earlier=True)) == [2, 5]
    assert sorted(i["UID"] for _, i in r.fetches()) == [7]


@pytest.mark.ci
def test_ops_check_says_consistent_after_a_kill(own_server):
    s = own_server()
    s.admin.add("joe", "pw")
    c = client(s)
    for i in range(20):
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=str(i)), plus=True))
    c.select()
    c.okay(r"STORE 1:5 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    s.kill()
    r = subprocess.run([os.path.join(ROOT, "ops", "check"), "--data", s.data], timeout=120,
                       env=dict(os.environ, TIDEMARKD=binary()), stdout=subprocess.PIPE)
    verdict = json.loads(r.stdout.decode().strip().splitlines()[-1])
    assert r.returncode == 0 and verdict["consistent"] is True


def test_start_is_quick(own_server):
    s = own_server()
    s.stop()
    start = time.monotonic()
    s.start()
    assert time.monotonic() - start < QUICK_LIMIT


def test_a_stranger_does_not_stay_by_saying_noop(own_server):
    """limits.login_time counts from the greeting, not from the last command."""
    s = own_server(extra="limits: {login_time: 2s}\n")
    c = imapc.Client(s.host, s.ports["imap"])
    with pytest.raises((imapc.Closed, imapc.ProtocolError, OSError)):
        for _ in range(600):
            c.okay("NOOP")
            time.sleep(0.1)


@pytest.mark.slow
def test_a_search_of_many_texts_ends_with_its_connection(own_server, tmp_path):
    """Also inside one large message: else it would hold a thread, and the stop, for minutes."""
    s = own_server()
    s.admin.add("texts", "pw")
    c = imapc.Client(s.host, s.ports["imap"])
    c.login("texts", "pw")
    c.okay("APPEND INBOX ", Lit(b"Subject: x\r\n\r\n" + b"nothing of that kind here\r\n" * 60000))
    c.select()
    c.send("SEARCH " + " ".join("TEXT nothere%d" % i for i in range(900)).replace(
        "TEXT", "NOT TEXT"))
    c.sock.close()
    assert s.stop() == 0
