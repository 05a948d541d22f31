"""Web push (RFC 8620 7.2, RFC 8291, RFC 8292 and RFC 9749; rules JP1 to JP7), with a push service
on loopback. tests/unit/test_push.c tests the rule for all other addresses."""
import contextlib
import os
import shutil
import signal
import subprocess
import time

import pytest

from lib import erasure
from lib.backups import next_second
from lib.bitflips import run_script
from lib.guard_site import BLOCK, MASTER, Site
from lib.http_users import base64url
from lib.jmapc import Jmap
from lib.push_service import VAPID, Device, push_section
from lib.server import ROOT, binary, certificates
from lib.standbys import run_command
from lib.variants import slow
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only
WEEK = 7 * 86400


def running_site():
    site = Site()
    yield site
    site.close()


site = pytest.fixture(scope="module")(running_site)
own_site = pytest.fixture(running_site)


def date(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def new_device(site, user, password="pw", **options):
    return Device(site.push, site.server, user.name, password, **options)


def app_device(site, user):
    made = site.admin.checked("POST", user.page + "/app-passwords", {"name": "phone"})
    return new_device(site, user, made["password"])


def token_device(site, user, **claims):
    token = erasure.marker()
    site.users.tokens[token] = {"email": user.name, "username": user.name, **claims}
    return new_device(site, user, Authorization="Bearer " + token)


def stored(user):
    return [s["id"] for s in user.get()["push_subscriptions"]]


def requests(site, outcome):
    return site.admin.metrics()['tidemark_push_requests_total{outcome="%s"}' % outcome]


@contextlib.contextmanager
def reloaded(site, old, new):
    with open(site.server.config) as f:
        original = f.read()
    assert old in original
    site.reload(original.replace(old, new))
    try:
        yield
    finally:
        site.reload(original)


# ---- the methods

def test_only_the_code_is_sent_before_the_verification(site):
    user = site.user()
    device, witness = new_device(site, user), new_device(site, user, encrypts=False).subscribe()
    created = device.create()
    assert set(created) == {"id", "expires", "types", "verificationCode"}
    assert date(time.time() + WEEK - 600) < created["expires"] <= date(time.time() + WEEK)
    message = device.receive()
    code = message.pop("verificationCode")
    assert message == {"@type": "PushVerification", "pushSubscriptionId": device.id}
    assert device.call("get", ids=[device.id])["list"][0]["verificationCode"] is None
    assert device.update(verificationCode=code[:-1])["properties"] == ["verificationCode"]
    user.imap("CREATE early")
    witness.catch_up()
    assert device.update(verificationCode=code) is None
    site.deliver(user)
    changes = device.changes()
    assert changes["Email"] == device.state() and "EmailDelivery" in changes
    assert device.last.headers["Urgency"] == "high"


def test_get_update_and_destroy(site):
    device = new_device(site, site.user()).subscribe(types=["Email", "Todo"])
    tomorrow = date(time.time() + 86400)
    assert device.update(expires=tomorrow, types=None, deviceClientId="phone") is None
    got = device.call("get", ids=[device.id, "Pnone"])
    assert got["notFound"] == ["Pnone"] and set(got) == {"list", "notFound"}
    assert got["list"] == [{"id": device.id, "deviceClientId": "phone", "expires": tomorrow,
                            "types": None, "verificationCode": got["list"][0]["verificationCode"]}]
    assert device.call("get", properties=["types"])["list"] == [{"id": device.id, "types": None}]
    for private in "url", "keys":
        assert device.call("get", properties=[private])["type"] == "forbidden"
        assert device.update(**{private: None})["properties"] == [private]
    assert device.update(expires="2999-01-01T00:00:00Z")["expires"] <= date(time.time() + WEEK)
    result = device.call("set", destroy=[device.id, "Pnone"])
    assert (result["destroyed"], list(result["notDestroyed"])) == ([device.id], ["Pnone"])
    assert device.ids() == [] and "newState" not in result


def test_invalid_properties_are_named(site):
    device = new_device(site, site.user())
    good = device.properties()
    off_curve = base64url(device.point[:-1] + bytes([device.point[-1] ^ 1]))
    for name, values in {
            "url": [None, 1, good["url"].replace("https", "http"), good["url"] + "x" * 2048,
                    good["url"] + "\0"],
            "deviceClientId": [None, "", "x" * 256], "id": ["P1"], "other": [1],
            "keys": [1, {}, {**good["keys"], "auth": "AAAA"},
                     {**good["keys"], "p256dh": off_curve}],
            "verificationCode": ["mine"], "expires": [1, "soon", "2001-01-01T00:00:00Z"],
            "types": ["Email", [1], ["*"], ["Email"] * 65]}.items():
        for value in values:
            error = device.create(**{name: value})
            assert (error["type"], error["properties"]) == ("invalidProperties", [name]), value
    assert device.call("set", create={"k": 1})["notCreated"]["k"]["type"] == "invalidProperties"


def test_the_number_and_the_rate_of_subscriptions_are_limited(site):
    device = new_device(site, site.user())

    def create_and_destroy(count):
        r = device.call("set", create={str(n): device.properties() for n in range(count)},
                        destroy=["#%d" % n for n in range(count)])
        return len(r["destroyed"] or []), {e["type"] for e in (r["notCreated"] or {}).values()}

    assert create_and_destroy(9) == (8, {"overQuota"})
    assert [create_and_destroy(8) for _ in range(3)] == [(8, set())] * 3
    assert create_and_destroy(3)[1] == {"rateLimit"}


# ---- messages

def test_types_select_the_changes(site):
    user = site.user(messages=1)
    everything = new_device(site, user).subscribe()
    arrivals = new_device(site, user).subscribe(types=["EmailDelivery"])
    user.imap("SELECT INBOX", "STORE 1 +FLAGS (\\Seen)")
    assert set(everything.changes()) == {"Email", "Mailbox", "Thread"}
    user.jmap.update("Identity", user.jmap.identity, name="Joe")
    everything.catch_up("Identity")
    site.deliver(user)
    assert arrivals.changes() == {"EmailDelivery": everything.catch_up()["EmailDelivery"]}


@pytest.mark.parametrize("guest_name", [None, *slow("$team")])
def test_changes_in_a_shared_account(site, guest_name):
    owner, guest = site.user(), site.user()
    guest.put("/groups", {"groups": ["team"]})
    device = new_device(site, guest).subscribe()
    owner.imap("SETACL INBOX %s lr" % (guest_name or guest.name))
    shared = owner.jmap.id
    device.catch_up(account=shared)
    site.deliver(owner)
    assert "EmailDelivery" in device.catch_up(account=shared)


def test_a_slow_service_delays_no_other_and_gets_one_message_for_many_changes(site):
    user = site.user()
    slow_one, other = (new_device(site, user).subscribe() for _ in range(2))
    slow_one.may_respond.clear()
    site.deliver(user)
    slow_one.changes()
    for _ in range(5):
        assert site.deliver(user) == 250
    other.catch_up()
    slow_one.may_respond.set()
    assert slow_one.changes()["Email"] == slow_one.state()


def test_404_and_410_end_the_subscription(site):
    user = site.user()
    for status in 404, 410:
        new_device(site, user).subscribe().responses.append((status, {}))
    site.deliver(user)
    wait_until(lambda: stored(user) == [], step=0.2)


@pytest.mark.ci
@pytest.mark.parametrize("status", [429, *slow(503, 500, 307)])
def test_a_failed_message_is_retried_after_a_pause(site, status):
    user, pause = site.user(), 3 if status in (429, 503) else 0
    device, elsewhere = new_device(site, user).subscribe(), new_device(site, user)
    device.responses.append((status, {"Retry-After": str(pause),
                                      "Location": site.push.origin + elsewhere.path}))
    site.deliver(user)
    first, refused = device.changes(), device.last.time
    assert device.changes() == first
    assert device.last.time >= refused + max(pause, 1) and elsewhere.requests.empty()


@pytest.mark.ci
def test_a_rejected_message_waits_for_the_next_change(site):
    user = site.user()
    device, clock = (new_device(site, user).subscribe() for _ in range(2))
    device.responses.append((403, {}))
    clock.responses.append((429, {"Retry-After": "4"}))  # later than the other's retry would be
    user.imap("CREATE a")
    refused = device.changes()
    clock.changes(), clock.changes()
    assert device.requests.empty()
    user.imap("CREATE b")
    assert device.changes()["Mailbox"] == device.state("Mailbox") != refused["Mailbox"]


def test_the_reason_for_a_refusal_is_shown_without_the_url(site):
    user = site.user()
    device = new_device(site, user)
    device.responses.append((403, {}))
    device.reason = b"BadJwtToken\n\xff" + device.path.encode() + b" " * 1000
    device.create()
    wait_until(lambda: user.get()["push_subscriptions"][0]["error"])
    error = user.get()["push_subscriptions"][0]["error"]
    assert error == "HTTP status 403: BadJwtToken  " + "*" * len(device.path)
    assert user.get()["push_subscriptions"][0]["retry_at"] is None


def test_the_dialled_address_must_be_allowed(site):
    user = site.user()
    device = new_device(site, user).subscribe()
    with reloaded(site, "allow: [127.0.0.1]", "allow: []"):
        assert device.create()["properties"] == ["url"]
        site.deliver(user)
        wait_until(lambda: requests(site, "denied") > 0, step=0.2)
        assert device.requests.empty()
    device.call("set", destroy=[device.id])


@pytest.mark.slow
def test_new_connections_obey_the_rule_and_ignore_proxy_variables(own_site):
    site, user = own_site, own_site.user()
    device = new_device(site, user).subscribe()
    site.server.env.update(https_proxy=site.users.url, all_proxy=site.users.url, no_proxy="",
                           NO_PROXY="")
    with reloaded(site, "allow: [127.0.0.1]", "allow: [127.0.0.1], deny: [127.0.0.0/8]"):
        site.server.stop()
        site.server.start()
        site.deliver(user)
        wait_until(lambda: requests(site, "denied") > 0)
        assert device.requests.empty()
    device.reconnect().catch_up()


# ---- the end of a subscription

def test_a_subscription_belongs_to_its_credential(site):
    user = site.user()
    own, app = new_device(site, user).subscribe(), app_device(site, user).subscribe()
    token = token_device(site, user).subscribe()
    assert [d.ids() for d in (own, app, token)] == [[own.id], [app.id], [token.id]]
    assert token_device(site, user).ids() == []
    assert own.call("set", destroy=[app.id])["notDestroyed"][app.id]["type"] == "notFound"
    user.put("", {"password": "new password"})
    assert stored(user) == [app.id, token.id]
    site.admin.checked("DELETE", user.page + "/app-passwords/phone")
    assert stored(user) == [token.id]
    site.admin.checked("POST", user.page + "/kick")
    assert stored(user) == []


@pytest.mark.parametrize("end", [("PUT", "/access", BLOCK), ("POST", "/secure", {})])
def test_a_subscription_outlives_its_access_token_but_not_a_lockout(site, end):
    user, now = site.user(), int(time.time())
    first = token_device(site, user, exp=now + 600, sid="one").subscribe()
    assert now + WEEK <= user.get()["push_subscriptions"][0]["expires"] <= time.time() + WEEK
    site.users.tokens.clear()
    site.deliver(user)
    assert "EmailDelivery" in first.changes()
    assert token_device(site, user, sid="one").ids() == [first.id]
    assert token_device(site, user, sid="one", client_id="other").ids() == []
    site.admin.checked(end[0], user.page + end[1], end[2])
    assert stored(user) == []


@pytest.mark.parametrize("revoke", ["password", *slow("block", "option")])
def test_a_master_users_subscription_ends_with_the_master_users_login(site, revoke):
    user = site.user()
    own = new_device(site, user).subscribe()
    master = Device(site.push, site.server, "%s*%s" % (user.name, MASTER)).subscribe()
    assert (own.ids(), master.ids()) == ([own.id], [master.id])
    site.deliver(user)
    master.catch_up()
    with contextlib.ExitStack() as stack:
        if revoke == "password":
            site.admin.passwd(MASTER, "pw")
        else:
            stack.enter_context(site.restricted(MASTER, BLOCK) if revoke == "block" else
                                reloaded(site, '["%s"]' % MASTER, "[]"))
        site.deliver(user)
        wait_until(lambda: stored(user) == [own.id], step=0.2)
    assert master.requests.empty()


def test_a_rename_keeps_subscriptions_and_a_suspension_ends_them(site):
    site.admin.checked("POST", "/domains", {"name": "push.example"})
    user = site.user()
    device = new_device(site, user).subscribe()
    site.admin.checked("POST", user.page + "/rename", {"name": "joe@push.example"})
    user.name, user.page = "joe@push.example", "/accounts/joe@push.example"
    user.imap("CREATE new")
    assert "Mailbox" in device.changes() and new_device(site, user).ids() == [device.id]
    site.admin.checked("POST", "/domains/push.example/suspend", {})
    wait_until(lambda: stored(user) == [], step=0.2)


def test_an_expired_subscription_gets_nothing(site):
    user = site.user()
    device, witness = (new_device(site, user).subscribe() for _ in range(2))
    end = int(time.time()) + 1
    assert device.update(expires=date(end)) is None
    wait_until(lambda: time.time() > end)
    site.deliver(user)
    witness.catch_up()
    assert device.requests.empty() and device.ids() == [witness.id]


@pytest.mark.ci
def test_a_jump_of_the_clock_ends_no_subscription(own_site, tmp_path):
    site, clock = own_site, erasure.Clock(tmp_path)
    site.server.env.update(clock.env)
    user = site.user()
    old = new_device(site, user).subscribe()
    clock.set_ahead(8)
    erasure.restart(site.server)
    new = new_device(site, user)
    new.create()
    wait_until(lambda: not new.requests.empty())  # The pusher has checked all subscriptions.
    clock.set_ahead(0)
    assert sorted(stored(user)) == sorted([old.id, new.id])


def test_a_new_vapid_key_ends_the_subscriptions(site):
    user = site.user()
    old = new_device(site, user).subscribe()
    before = old.jmap.session()
    with reloaded(site, "push: {", "push: {key-version: 2, "):
        wait_until(lambda: stored(user) == [], step=0.2)
        new = new_device(site, user).subscribe()
        assert new.vapid_key != old.vapid_key and old.jmap.session()["state"] != before["state"]


# ---- operations

def test_account_show_has_the_service_but_not_the_url(site):
    user = site.user()
    device = app_device(site, user).subscribe()
    device.responses.append((429, {"Retry-After": "3600"}))
    site.deliver(user)
    wait_until(lambda: "push" in [w["what"] for w in user.get()["odd"]], step=0.2)
    shown = subprocess.run([os.path.join(ROOT, "ops", "account"), "show", user.name, "--admin",
                            "%s:%d" % site.address("admin")], check=True, text=True,
                           stdout=subprocess.PIPE).stdout
    assert site.push.origin in shown and "429" in shown
    assert device.path[1:] not in shown + str(user.get()) + "".join(site.server.logs)


@pytest.mark.slow
def test_a_failed_verification_is_shown_and_a_reload_reads_the_ca_file_again(own_site, tmp_path):
    site, user = own_site, own_site.user()
    trusted, ca = certificates() + "/ca.pem", tmp_path / "ca.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=other",
                    "-keyout", tmp_path / "key.pem", "-out", ca], check=True, capture_output=True)
    with reloaded(site, push_section(), push_section().replace(trusted, str(ca))):
        assert "id" in new_device(site, user).create()
        wait_until(lambda: "certificate" in (user.get()["push_subscriptions"][0]["error"] or ""))
        cached = time.time()
        wait_until(lambda: time.time() > cached + 1)  # the resolution of libcurl's cache
        shutil.copy(trusted, ca)
        with reloaded(site, "push: {", "push: {resume-restored: true, "):
            new_device(site, user).subscribe()


@pytest.mark.ci
def test_a_restart_resumes_and_a_restored_copy_waits(own_site):
    site, server, user = own_site, own_site.server, own_site.user()
    device, witness = (new_device(site, user).subscribe() for _ in range(2))
    device.may_respond.clear()
    device.responses.append((500, {}))
    site.deliver(user)
    lost = device.changes()
    server.kill()
    device.may_respond.set()
    server.start()
    assert device.changes()["Email"] == lost["Email"]
    assert server.stop() == 0
    subprocess.run([binary(), "--config", server.config, "--restored"], check=True,
                   stdout=subprocess.DEVNULL)
    server.start()
    assert witness.reconnect().update(expires=None)
    site.deliver(user)
    witness.catch_up()
    assert device.requests.empty()
    assert [s["paused"] for s in user.get()["push_subscriptions"]] == [True, False]
    with reloaded(site, "push: {", "push: {resume-restored: true, "):
        site.deliver(user)
        device.reconnect().catch_up()


@pytest.mark.ci
def test_a_subscription_that_has_ended_does_not_return_from_a_backup(own_site, tmp_path):
    site, server, user = own_site, own_site.server, own_site.user()
    stolen, own = (new_device(site, user).subscribe() for _ in range(2))
    run_command(site.admin, "backup", "--to", tmp_path)
    first = next_second()
    assert stolen.call("set", destroy=[stolen.id])["destroyed"]
    run_command(site.admin, "backup", "--to", tmp_path)
    assert server.stop() == 0
    shutil.rmtree(server.data)
    assert run_script("restore", "--from", tmp_path, "--to", server.data, "--at", first)[0] == 0
    server.start()
    assert own.reconnect().ids() == [own.id]


@pytest.mark.slow
def test_a_restart_repeats_nothing_after_a_checkpoint_and_obeys_retry_after(own_site):
    """The long Retry-After causes a checkpoint."""
    site, user = own_site, own_site.user()
    waiting = new_device(site, user).subscribe()
    quiet = new_device(site, user).subscribe(types=["EmailDelivery"])
    site.deliver(user)
    waiting.changes(), quiet.changes()
    waiting.responses.append((429, {"Retry-After": "3600"}))
    user.imap("CREATE new")
    waiting.changes()
    wait_until(lambda: user.get()["push_subscriptions"][0]["error"])
    site.server.signal(signal.SIGKILL)
    site.server.wait_end()
    site.server.start()
    new_device(site, user).subscribe()
    assert waiting.requests.empty() and quiet.requests.empty()


@pytest.mark.slow
def test_urls_are_erased_from_the_files(own_site):
    site, destroyed, deleted = own_site, own_site.user(), own_site.user()
    for user in destroyed, deleted:
        device = new_device(site, user).subscribe()
        secret = {"url": device.path[1:]}
        assert erasure.find(site.server.data, secret)
        if user is destroyed:
            device.call("set", destroy=[device.id])
            wait_until(lambda: site.admin.metrics()["tidemark_erasure_pending_seconds"] > 0)
            user = site.user()  # the command needs a deleted account
        site.admin.delete(user.name)
        assert erasure.run_erase(site.admin, user.name).returncode == 0
        assert not erasure.find(site.server.data, secret)


@pytest.mark.slow
def test_many_shared_accounts_are_split_over_messages(site):
    guest, owners = site.user(), [site.user() for _ in range(25)]
    device = new_device(site, guest).subscribe()
    device.may_respond.clear()
    for owner in owners:
        owner.share_inbox(guest, "lr")
    device.may_respond.set()
    missing = {owner.jmap.id for owner in owners}
    while missing:
        missing -= set(device.receive()["changed"])


@pytest.mark.slow
def test_many_accounts_cannot_flood_a_host_with_verifications(own_site):
    site = own_site
    target = new_device(site, site.user())
    target.responses += [(200, {})] * 160
    for _ in range(20):
        created = new_device(site, site.user()).call(
            "set", create={str(n): target.properties() for n in range(8)})["created"]
        assert len(created) == 8
    times = [target.requests.get(timeout=60).time for _ in range(160)]
    assert times[-1] - times[0] > 4


@pytest.mark.slow
def test_push_can_be_turned_off(own_site):
    site, user = own_site, own_site.user()
    device = new_device(site, user).subscribe()
    with reloaded(site, "push: {enabled: true", "push: {enabled: false"):
        site.server.stop()
        site.server.start()
        assert VAPID not in site.keep(Jmap(site.server, user.name, "pw")).session()["capabilities"]
        assert "tidemark_push_subscriptions" not in site.admin.metrics()
        user.put("", {"password": "new password"})
        assert stored(user) == [] and device.requests.empty()
