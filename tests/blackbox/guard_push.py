"""guard_push.py: the row of test_guards.py for web push, which acts after its login has ended."""
from lib.guard_site import BLOCK, ELSEWHERE, MASTER, SEND_ONLY, Row
from lib.push_service import Device


class WebPush(Row):
    name, covers = "web-push", ["sender pusher"]
    sender = "A push message is not email."
    history = "Push messages change no mail."
    memory = ("An account has at most 16 subscriptions, each with one request of 4 KiB in flight. "
              "test_jmap_push.py checks both limits.")

    def subscribed(self, site, user):
        return Device(site.push, site.server, user.name).subscribe()

    def blocked(self, site):
        self.check_restriction(site, BLOCK)

    def login_scope(self, site):
        self.check_restriction(site, SEND_ONLY)

    def check_restriction(self, site, restriction):
        user = site.user()
        self.subscribed(site, user)
        user.put("/access", restriction)
        assert user.get()["push_subscriptions"] == []
        master = Device(site.push, site.server, "%s*%s" % (user.name, MASTER))
        assert master.create()["type"] == "forbidden"

    def networks(self, site):
        """The restriction applies to logins. A phone is notified wherever it is."""
        user = site.user()
        device = self.subscribed(site, user)
        user.put("/access", ELSEWHERE)
        site.deliver(user)
        assert "EmailDelivery" in device.changes()

    def reused_name(self, site):
        user = site.user()
        old = self.subscribed(site, user)
        user.recreate()
        new = self.subscribed(site, user)
        site.deliver(user)
        new.catch_up()
        assert new.ids() == [new.id] and old.requests.empty()

    def rights(self, site):
        """A delivery to a mailbox that is not shared is not reported to the guest."""
        owner, guest = site.user(), site.user()
        owner.imap("SETACL Trash %s lr" % guest.name)
        device = self.subscribed(site, guest)
        site.deliver(owner)
        owner.imap("APPEND Trash {5+}\r\n\r\nx\r\n")
        assert device.changes(owner.jmap.id)["Email"] == device.state(account=owner.jmap.id)

    def quota(self, site):
        user = site.user(messages=1)
        user.exhaust_quota()
        self.subscribed(site, user)

    def full_disk(self, site):
        device = self.subscribed(site, site.user())
        yield
        assert device.call("set", create={"k": device.properties()})["type"] == "serverUnavailable"
        assert device.call("set", destroy=[device.id])["destroyed"] == [device.id]

    def is_slow(self, guard):
        return guard in ("networks", "rights", "quota")


def rows():
    return [WebPush()]
