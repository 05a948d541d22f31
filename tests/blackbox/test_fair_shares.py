"""Several greedy clients fill a shared pool, and a neighbor is served while they still hold it.
tests/unit/test_fair.c tests the rules themselves."""
import concurrent.futures
import contextlib
import glob
import http.client
import json
import os
import select
import signal
import socket
import threading

import pytest

from guard_logins import external_password
from lib.consolec import Console
from lib.guard_site import Site
from lib.imapc import Client, insecure_tls
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER, Sieve, literal, needs_worker
from lib.push_service import Device, PushService
from lib.variants import slow
from lib.waiting import wait_until
from sieve_scripts import Scripts
from stopped_threads import stopped_threads

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

TLS = insecure_tls()


@pytest.fixture(scope="module")
def shared_site():
    site = Site()
    yield site
    site.close()


@pytest.fixture
def site(shared_site):
    with shared_site.stack:
        yield shared_site


@pytest.fixture
def own_site(monkeypatch):
    """Stops with the offenders' requests still queued. Push requests do not time out."""
    monkeypatch.setenv("TIDEMARK_PUSH_MILLISECONDS", "3600000")
    site = Site()
    yield site
    site.close()


def refusals(site, pool):
    return site.admin.metrics()['tidemark_pool_refusals_total{pool="%s"}' % pool]


def answered(sockets):
    poll = select.poll()
    for s in sockets:
        poll.register(s, select.POLLIN)
    return len(poll.poll(0))


def start_delivery(site, user):
    m = site.keep(Lmtp(*site.address("lmtp")))
    m.lhlo()
    m.okay("MAIL FROM:<visitor@example.com>")
    m.okay("RCPT TO:<%s>" % user.name)
    assert m.cmd("DATA").code == 354
    m.send_raw(simple_mail(os.urandom(8).hex(), to=user.name) + b".\r\n")
    return m


# ---- Sieve

def signal_workers(site, number):
    """Spares a child that has not yet executed the worker, because posix_spawn() waits for that.
    If it were stopped, the server's Sieve thread would stop too, and refuse nothing."""
    for path in glob.glob("/proc/%d/task/*/children" % site.server.process.pid):
        with contextlib.suppress(FileNotFoundError), open(path) as f:
            for pid in f.read().split():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if os.path.samefile("/proc/%s/exe" % pid, WORKER):
                        os.kill(int(pid), number)


@needs_worker
def test_checks_of_large_scripts_defer_no_delivery(site):
    def stop_workers_and_count_refusals():
        signal_workers(site, signal.SIGSTOP)  # The server may have started another one.
        return refusals(site, "sieve")

    neighbor, offenders = site.user(), [site.user() for _ in range(6)]
    neighbor.activate('fileinto "Trash";')
    check = b"CHECKSCRIPT " + literal(("#" * 998 + "\r\n") * 1000) + b"\r\n"
    own, *checks = (site.keep(Sieve(*site.address("sieve"))) for _ in range(121))
    for c, user in zip([own, *checks], [neighbor, *offenders * 20]):
        assert c.login(user.name, "pw").ok
    try:
        for c in checks:
            signal_workers(site, signal.SIGSTOP)
            c.send(check)
        wait_until(stop_workers_and_count_refusals)
        own.send('CHECKSCRIPT "keep;"\r\n')
        deliveries = [start_delivery(site, neighbor) for _ in range(24)]
    finally:
        signal_workers(site, signal.SIGCONT)
    assert [m.reply().code for m in deliveries] == [250] * 24
    assert own.answer().ok
    assert {c.answer().code for c in checks} == {None, "TRYLATER"}


@needs_worker
@pytest.mark.slow
def test_jmap_checks_of_large_scripts_defer_no_delivery(site):
    def check_until_done(user):
        with contextlib.closing((c := Scripts(site.server, user.jmap)).http):
            blob = c.blob(b'if header "a" "b" { keep; }\r\n' * 8000)
            while not done.is_set():
                assert c.call("SieveScript/validate", blobId=blob)["error"] is None
                active.add(user)

    neighbor, *offenders = (site.user() for _ in range(7))
    neighbor.activate('fileinto "Trash";')
    done, active = threading.Event(), set()
    with concurrent.futures.ThreadPoolExecutor(24) as pool, contextlib.ExitStack() as stack:
        stack.callback(done.set)
        checks = pool.map(check_until_done, offenders * 4)
        wait_until(lambda: len(active) == len(offenders))
        deliveries = [start_delivery(site, neighbor) for _ in range(24)]
        assert {m.reply().code for m in deliveries} == {250}
    list(checks)


@needs_worker
def test_endless_scripts_defer_no_other_delivery(own_site):
    neighbor, *offenders = (own_site.user() for _ in range(7))
    neighbor.activate('fileinto "Trash";')
    for user in offenders:
        user.activate(r'require ["regex", "variables"]; if string :regex "%s" '
                      r'"((a*)(a*)(a*)(a*))\\2\\3\\4\\5b" { discard; }' % ("a" * 160))
    endless = [start_delivery(own_site, user) for user in offenders * 10]
    assert {own_site.deliver(neighbor) for _ in range(10)} == {250}
    assert sum(user.used() for user in offenders) < len(endless) / 2


@needs_worker
def test_stalled_redirects_leave_connections_to_the_relay(site):
    neighbor, *offenders = users = [site.user() for _ in range(7)]
    for user in users:
        user.activate('redirect "%s";' % user.name.replace(".org", ".net"))
    site.relay.listener.socket.listen(64)
    gate = site.relay.gate = threading.Event()
    site.stack.callback(gate.set)
    stalled = [start_delivery(site, user) for user in offenders * 3]
    wait_until(lambda: len(site.relay.mails) >= 8)
    stalled.append(start_delivery(site, neighbor))
    wait_until(lambda: any(m.recipients == [neighbor.name.replace(".org", ".net")]
                           for m in site.relay.mails))
    gate.set()
    assert {m.reply().code for m in stalled} == {250}


# ---- logins, the console and the admin API

def start_sign_in(site, address, name):
    c = site.keep(http.client.HTTPConnection(*site.address("console"), timeout=60))
    c.request("POST", "/api/session", json.dumps({"name": name, "password": "wrong"}),
              {"X-Tidemark-Console": "1", "Content-Type": "application/json",
               "X-Forwarded-For": address, "X-Forwarded-Proto": "https"})
    return c


def browser(site, address):
    return Console(site.server.ports["console"], X_Forwarded_For=address, X_Forwarded_Proto="https")


@pytest.mark.parametrize("addresses", [60, *slow(6)])
def test_wrong_passwords_lock_no_other_address_out_of_the_console(own_site, addresses):
    site, names = own_site, [own_site.user().name for _ in range(3 if addresses == 6 else 1)]
    with open(site.server.config) as f:
        site.reload(f.read().replace("failure-delay: 0", "failure-delay: 10s"))
    guessers = ["192.0.2.%d" % n for n in range(addresses)]
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        for name in names * 3:  # The throttle delays all further attempts.
            assert set(pool.map(lambda a: browser(site, a).try_login(name, "x"), guessers)) == {401}
    for n in range(420 // addresses):
        for address in guessers:
            start_sign_in(site, address, names[n % len(names)])
    wait_until(lambda: refusals(site, "console") > 0)
    for address in "192.0.2.200", "203.0.113.1":
        assert browser(site, address).login(names[0]).is_signed_in()


def test_stalled_logins_leave_connections_to_the_password_service(site, monkeypatch):
    gate, stalled, check = threading.Event(), [], site.users.check

    def stall_wrong_passwords(question):
        if question["password"] == "wrong":
            stalled.append(question)
            gate.wait()
        return check(question)

    site.stack.callback(gate.set)
    monkeypatch.setattr(site.users, "check", stall_wrong_passwords)
    site.users.server.socket.listen(128)
    neighbor = site.user()
    external_password(site, neighbor)
    guessed = [site.user() for _ in range(5)]
    for user in guessed:
        external_password(site, user)
    for n in range(90):
        start_sign_in(site, "198.51.100.%d" % (n % 6), guessed[n % 5].name)
    wait_until(lambda: len(stalled) >= 32)
    browser(site, "198.51.100.200").login(neighbor.name)


def test_a_login_overtakes_the_hashing_of_guesses(own_site):
    site = own_site
    neighbor, *guessed = (site.user() for _ in range(6))
    neighbor.put("", {"hash": "{PLAIN}pw"})
    for user in guessed:
        user.put("", {"hash": "{BLF-CRYPT}$2y$12$" + "e" * 53})
    guesses = [start_sign_in(site, "198.51.100.%d" % (n % 6), guessed[n % 5].name).sock
               for n in range(90)]
    wait_until(lambda: answered(guesses) > 0)
    browser(site, "198.51.100.200").login(neighbor.name)
    assert answered(guesses) < len(guesses) / 2


def start_request(site, token, method, path):
    c = site.keep(http.client.HTTPSConnection(*site.address("far"), timeout=60, context=TLS))
    c.request(method, path, headers={"Authorization": "Bearer " + site.tokens[token]})
    return c


@pytest.mark.parametrize("each", [40, *slow(125)])
def test_customers_waiting_requests_leave_connections_for_staff(own_site, each):
    site, domains = own_site, {"domain": "example.org", "hoster": "hoster.example"}
    with stopped_threads(site.server.process.pid, "keygen"):
        waiting = [start_request(site, token, "POST", "/domains/%s/dkim/rotate" % domain)
                   for token, domain in list(domains.items()) * each]
        assert waiting[-1].getresponse().status == 429
        assert start_request(site, "all", "GET", "/accounts").getresponse().status == 200


def test_customers_traces_leave_a_turn_for_staff(site):
    def start_trace(token, name, query=""):
        return start_request(site, token, "GET", "/accounts/%s/trace%s" % (name, query))

    names = {"domain": site.user().name, "hoster": "eva@hoster.example"}
    site.admin.add(names["hoster"], "pw")
    with stopped_threads(site.server.process.pid, "admin-refine"):
        traces = [start_trace(*customer) for customer in list(names.items()) * 40]
        wait_until(lambda: refusals(site, "admin") > 0)
        # This trace needs a turn, but not the stopped thread.
        assert start_trace("all", names["domain"], "?since=x").getresponse().status == 400
    assert {c.getresponse().status for c in traces} == {200, 429}
    described = site.admin.checked("GET", "/openapi.json")["paths"]["/accounts/{name}/trace"]
    assert "429" in described["get"]["responses"]


# ---- searches

def test_a_search_overtakes_those_of_busy_accounts(own_site):
    site = own_site
    neighbor, *offenders = (site.user(messages=1) for _ in range(5))
    mail = "Subject: large\r\n\r\n" + "many words in a line\r\n" * 10000
    for user in offenders:
        user.imap("APPEND INBOX {%d+}\r\n%s" % (len(mail), mail), "SELECT INBOX",
                  *["COPY 1:* INBOX"] * 5)
    own, *busy = (site.keep(Client(*site.address("imap"))) for _ in range(121))
    for c, user in zip([own, *busy], [neighbor, *offenders * 30]):
        c.login(user.name, "pw")
        c.select()
    for c in busy:
        c.send("SEARCH BODY missing")
    wait_until(lambda: answered(c.sock for c in busy) > 0)
    own.okay("SEARCH BODY missing")
    assert answered(c.sock for c in busy) < len(busy) / 2


# ---- push

def new_device(site, user=None, service=None, password="pw"):
    return Device(service or site.push, site.server, (user or site.user()).name, password)


def create(device, changes):
    """Returns the number of subscriptions that were created."""
    r = device.call("set", create={str(n): device.properties(**c) for n, c in enumerate(changes)})
    assert {e["type"] for e in (r["notCreated"] or {}).values()} <= {"overQuota"}
    return len(r["created"] or {})


def timeouts(site):
    return site.admin.metrics()['tidemark_push_requests_total{outcome="failed"}']


def test_no_client_takes_all_subscriptions_of_an_account(site):
    user = site.user()
    greedy = new_device(site, user)
    assert [create(greedy, [{"deviceClientId": name}] * 16) for name in "abc"] == [8, 1, 1]
    new_device(site, user).subscribe()
    assert create(greedy, [{"deviceClientId": str(n)} for n in range(16)]) == 3
    for expected in 1, 1, 0:
        made = site.admin.checked("POST", user.page + "/app-passwords",
                                  {"name": os.urandom(4).hex()})
        assert create(new_device(site, user, password=made["password"]), [{}] * 2) == expected


def test_invented_device_ids_leave_room_and_rate_for_another_service(own_site):
    site, user = own_site, own_site.user()
    greedy = new_device(site, user)
    assert create(greedy, [{"deviceClientId": str(n)} for n in range(13)]) == 13
    while "id" in (result := greedy.create(deviceClientId="new")):
        greedy.call("set", destroy=[greedy.id])
    assert result["type"] == "rateLimit"
    others = [{"deviceClientId": name, "url": site.keep(PushService()).origin + "/"}
              for name in "abc"]
    assert create(new_device(site, user), others) == 2


def test_hanging_services_leave_file_descriptors(own_site):
    site, limit = own_site, 512
    assert site.server.stop() == 0
    command = site.server.command()
    site.server.command = lambda: ["prlimit", "--nofile=%d" % limit, *command]
    site.server.start()
    hanging = [site.keep(socket.create_server(("127.0.0.1", 0))) for _ in range(8)]
    urls = [{"url": "https://127.0.0.1:%d/" % s.getsockname()[1]} for s in hanging]
    devices = [new_device(site) for _ in range(10)]
    before = site.admin.metrics()["process_open_fds"]
    assert {create(device, urls) for device in devices} == {8}
    wait_until(lambda: site.admin.metrics()["tidemark_push_pending"] + timeouts(site) >= 80)
    assert site.admin.metrics()["process_open_fds"] - before < limit / 10


def test_hanging_services_leave_concurrent_requests_to_another(own_site):
    site = own_site
    hanging = [site.keep(socket.create_server(("127.0.0.1", 0))) for _ in range(4)]
    urls = [{"url": "https://127.0.0.1:%d/" % s.getsockname()[1]} for s in hanging]
    offenders, neighbors = ([new_device(site) for _ in range(count)] for count in (18, 3))
    with concurrent.futures.ThreadPoolExecutor(len(offenders)) as pool:
        assert set(pool.map(lambda device: create(device, urls * 2), offenders)) == {8}
    wait_until(lambda: site.admin.metrics()["tidemark_push_pending"] >= 18 * 8)
    for device in neighbors:
        device.may_respond.clear()
        device.create()
    for device in neighbors:
        device.receive()
    assert timeouts(site) == 0


@pytest.mark.slow
def test_services_that_hang_after_the_verification_delay_no_change(own_site):
    site = own_site
    services = [site.keep(PushService()) for _ in range(4)]
    offenders, neighbors = ([site.user() for _ in range(count)] for count in (70, 40))
    for service in services * 2:
        for user in offenders:
            new_device(site, user, service).subscribe().reconnect().may_respond.clear()
    devices = [new_device(site, user).subscribe() for user in neighbors]
    for service in services:
        service.shutdown()  # so the TLS handshakes of new connections hang as well
    for user in offenders:
        site.deliver(user)
    wait_until(lambda: site.admin.metrics()["tidemark_push_pending"] >= 70 * 8)
    for device in devices[:8]:
        device.may_respond.clear()
    for user in neighbors:
        site.deliver(user)
    for device in devices:
        device.changes()
    assert timeouts(site) == 0
