"""guard_deliveries.py: the rows of test_guards.py that act without a login: LMTP, the actions of
Sieve, and the sweeps."""
import pytest

from guard_logins import LARGE, check_memory, send_without_waiting
from lib.guard_site import BLOCK, ELSEWHERE, NO_SEND, OTHER_CUSTOMER, SEND_ONLY, Row
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import with_hooks
from lib.waiting import wait_until


class Delivery(Row):
    """`effect` is the LMTP status, the number of messages stored, and the number sent."""

    def __init__(self, way, script, effect, decision=None):
        self.name, self.covers = way.replace(" ", "-"), [way]
        self.script, self.effect, self.decision = script, effect, decision
        self.needs_sieve = bool(script)

    def new_user(self, site, messages=0, script=None):
        user = site.user(messages)
        if self.script:
            user.activate(script or self.script)
        return user

    def deliver(self, site, user, before_data=lambda: None):
        before = user.used()
        status = site.deliver(user, before_data)
        self.sent = site.relay.take()
        return status, user.used() - before, len(self.sent)

    def check_restriction(self, site, restriction):
        """Restrictions apply to logins. Mail is still delivered, filtered and forwarded."""
        user = self.new_user(site)
        user.put("/access", restriction)
        assert self.deliver(site, user) == self.effect

    def blocked(self, site):
        self.check_restriction(site, BLOCK)

    def networks(self, site):
        self.check_restriction(site, ELSEWHERE)

    def login_scope(self, site):
        for scope in SEND_ONLY, NO_SEND:
            self.check_restriction(site, scope)

    def reused_name(self, site):
        user = self.new_user(site)
        assert self.deliver(site, user, before_data=user.recreate)[1:] == (0, 0)
        assert user.get("/history")["events"] == []
        assert self.deliver(site, user) == (250, 1, 0)  # the script has gone

    rights = "The action affects only the recipient's own account."
    sender = "The action sends no message."

    def quota(self, site):
        user = self.new_user(site, messages=1)
        user.exhaust_quota()
        assert self.deliver(site, user) == (552, 0, 0)

    def full_disk(self, site):
        """The MTA retries a deferred message, so nothing may be sent before the retry."""
        user = self.new_user(site)
        yield
        status, stored, sent = self.effect
        assert self.deliver(site, user) in (
            [(451, 0, 0), (452, 0, 0)] if stored or sent else [(status, 0, 0)])

    memory = "Scripts run in worker processes, which have a memory limit of their own."

    def history(self, site):
        user = self.new_user(site)
        self.deliver(site, user)
        what = "came" if self.effect[1] else "not-kept"
        wait_until(lambda: user.events(what), limit=30, step=0.1)
        (mail,), = (event["mails"] for event in user.events(what))
        assert mail["sender"] == "visitor@example.com"
        assert (self.decision or "") in mail.get("decision", "")


class PlainDelivery(Delivery):
    def rights(self, site):
        """A subaddress selects only the recipient's own folders."""
        owner, guest = site.user(), site.user()
        folder = owner.share_inbox(guest, "lri").strip('"')
        local, domain = guest.name.split("@")
        with Lmtp(*site.address("lmtp")) as m:
            m.lhlo()
            assert m.deliver(['"%s+%s"@%s' % (local, folder, domain)],
                             simple_mail())[1][0].code == 250
        assert (owner.used(), guest.used()) == (0, 1)

    def memory(self, site):
        def begin():
            m = site.keep(Lmtp(*site.address("lmtp")))
            for command in "LHLO mta", "MAIL FROM:<>", "RCPT TO:<%s>" % user.name, "DATA":
                m.okay(command)
            send_without_waiting(m.sock, LARGE)

        user = site.user()
        check_memory(site, begin)


class FileInto(Delivery):
    def rights(self, site):
        """A message that the shared mailbox does not accept stays in the guest's INBOX."""
        def counts():
            assert site.deliver(guest) == 250
            return owner.used(), len(guest.imap("EXAMINE INBOX", "SEARCH FROM ann@").search())

        owner, guest = site.user(), site.user()
        for rights, expected in ("lrw", (0, 1)), ("lri", (1, 1)):
            guest.activate("fileinto %s;" % owner.share_inbox(guest, rights))
            assert counts() == expected
        owner.exhaust_quota()
        assert counts() == (1, 2)


class Redirect(Delivery):
    def sender(self, site):
        """A redirect keeps the sender, so a script must not be able to choose it by an edit."""
        for edit in ("", 'deleteheader "From"; addheader "From" "%s";' % OTHER_CUSTOMER,
                     'addheader "From" "%s";' % OTHER_CUSTOMER,
                     'addheader "Sender" "%s";' % OTHER_CUSTOMER,
                     'addheader :last "resent-from" "%s";' % OTHER_CUSTOMER):
            user = self.new_user(site, script='require "editheader"; ' + edit + self.script)
            assert self.deliver(site, user) == self.effect
            assert self.sent[0].sender == "visitor@example.com"
            assert OTHER_CUSTOMER.encode() not in self.sent[0].data, edit
            assert self.sent[0].data.endswith(b"\r\n\r\nHello.\r\n")
            assert edit or b"\r\nFrom: Ann Sender <ann@example.org>\r\n" in self.sent[0].data


class Forwarding(Delivery):
    sender = "The message and its envelope sender are unchanged, as test_forwarding.py checks."

    def __init__(self):
        super().__init__("action redirect", None, (250, 0, 1), "forwarded to")
        self.name, self.needs_sieve = "forwarding", True

    def new_user(self, site, messages=0, script=None):
        user = site.user(messages)
        user.put("/forwarding", {"to": ["far@outside.example"], "keep_copy": False})
        return user


class Reply(Delivery):
    def sender(self, site):
        action, arguments = self.script.split(" ", 1)
        user = self.new_user(site, script='%s :from "%s" %s' % (action, OTHER_CUSTOMER, arguments))
        assert self.deliver(site, user) == self.effect
        assert self.sent[0].sender in ("", user.name)
        assert OTHER_CUSTOMER.encode() not in self.sent[0].data


class ExtendedReject(Row):
    name, covers = "action-ereject", ["action ereject"]
    blocked = networks = reused_name = rights = sender = quota = full_disk = memory = history = (
        "Pigeonhole does not offer this action. The server would handle it like reject.")
    login_scope = networks


# ---- sweeps ----

class Sweep(Row):
    needs_sweeps = True
    networks = "A sweep has no client address."
    login_scope = "A sweep does not log in."
    sender = "A sweep sends no mail."
    memory = "A sweep has one bounded request in flight, whatever the accounts do (SW1)."

    def __init__(self, name):
        self.name, self.covers = "sweep-" + name, ["sweep " + name]

    def is_slow(self, guard):
        """Each cell waits for a round of the sweep."""
        return guard not in ("rights", "full_disk")


class RetentionSweep(Sweep):
    KEEP = 'SETMETADATA %s (/shared/vendor/tidemark/keep "1")'

    def expire(self, user):
        """Moves the first message to Trash, and waits until the sweep has expunged it."""
        if not with_hooks():
            pytest.skip("the days have to pass quickly")
        before = user.used()
        user.imap("SELECT INBOX", "MOVE 1 Trash")
        wait_until(lambda: user.used() < before)

    def blocked(self, site):
        """Retention periods also hold for a blocked account."""
        user = site.user()
        user.imap(self.KEEP % "INBOX")
        user.put("/access", BLOCK)
        assert site.deliver(user) == 250
        self.expire(site.user(messages=1))
        wait_until(lambda: user.used() == 0)

    def reused_name(self, site):
        user = site.user()
        user.imap(self.KEEP % "INBOX")
        user.recreate()
        assert site.deliver(user) == site.deliver(user) == 250
        self.expire(user)
        assert user.used() == 1

    def rights(self, site):
        owner, guest = site.user(), site.user()
        shared = owner.share_inbox(guest, "lrw")
        with pytest.raises(AssertionError, match="NOPERM"):
            guest.imap(self.KEEP % shared)
        assert site.deliver(owner) == site.deliver(owner) == 250
        self.expire(owner)
        assert owner.used() == 1

    def quota(self, site):
        user = site.user(messages=1)
        user.exhaust_quota()
        self.expire(user)
        assert site.deliver(user) == 250

    def full_disk(self, site):
        user = site.user(messages=1)
        yield
        self.expire(user)

    def history(self, site):
        user = site.user(messages=1)
        self.expire(user)
        assert len(user.events("expunged")) == 2  # by the move, and by the sweep


class RecoveryFolderSweep(Sweep):
    """The sweeping server has accounts.keep-deleted set."""

    rights = "The sweep acts on the operator's setting, which no user can change."
    history = "The sweep only creates or removes the folder; the retention sweep expunges there."
    full_disk = "The sweep frees no space. It is refused like any op, and repeated (SW3)."

    def wait_for_folder(self, user):
        wait_until(lambda: "Deleted mail" in [f["name"] for f in user.get()["folders"]])

    def blocked(self, site):
        user = site.user()
        user.put("/access", BLOCK)
        self.wait_for_folder(user)

    def reused_name(self, site):
        user = site.user()
        user.put("/keep-deleted", {"days": 0})
        user.recreate()
        self.wait_for_folder(user)

    def quota(self, site):
        user = site.user()
        user.put("/keep-deleted", {"days": 0})
        user.put("/quota", {"mailboxes": 2})
        user.put("/keep-deleted", {"days": None})
        self.wait_for_folder(user)
        assert user.used("mailboxes") == 2


class QuotaSweep(Sweep):
    """Warnings are enabled only briefly, because they add messages to other rows' accounts."""

    rights = "Only the operator's options and the account's usage decide about a warning."
    full_disk = "A warning frees no space. It is refused like any op, and repeated (SW3)."

    def warn(self, site, user):
        assert site.deliver(user) == 250
        user.put("/quota", {"messages": 1})
        with site.reloaded_with("quota-warnings: {percent: 100}\n"):
            wait_until(lambda: user.used() == 2)

    def quota(self, site):
        self.warn(site, site.user())

    def blocked(self, site):
        user = site.user()
        user.put("/access", BLOCK)
        self.warn(site, user)

    def reused_name(self, site):
        user = site.user()
        self.warn(site, user)
        user.recreate()
        self.warn(site, user)

    def history(self, site):
        user = site.user()
        self.warn(site, user)
        assert len(user.events("came")) == 2


class BookkeepingSweep(Sweep):
    history = "The sweep changes no messages."
    full_disk = "The sweep frees no space worth having. A refused op is repeated (SW3)."


class GuestSweep(BookkeepingSweep):
    NOTE = 'STORE 1 ANNOTATION (/comment (value.priv "mine"))'

    def annotated(self, site):
        """Returns an owner, and a guest who has annotated the owner's message."""
        owner, guest = site.user(messages=1), site.user()
        shared = owner.share_inbox(guest, "lr")
        guest.imap("SELECT " + shared, self.NOTE)
        return owner, guest

    def quota(self, site):
        """The owner gets back the space of a deleted guest's annotations."""
        owner, guest = self.annotated(site)
        before = owner.used("storage")
        site.admin.delete(guest.name)
        wait_until(lambda: owner.used("storage") < before)

    def reused_name(self, site):
        owner, guest = self.annotated(site)
        before = owner.used("storage")
        guest.recreate()
        wait_until(lambda: owner.used("storage") < before)

    def check_stays(self, site, change):
        owner, guest = self.annotated(site)
        before = owner.used("storage")
        change(owner, guest)
        self.quota(site)
        assert owner.used("storage") == before

    def blocked(self, site):
        self.check_stays(site, lambda owner, guest: guest.put("/access", BLOCK))

    def rights(self, site):
        self.check_stays(site, lambda owner, guest: owner.imap("DELETEACL INBOX " + guest.name))

    def is_slow(self, guard):
        return True


class ShareSweep(BookkeepingSweep):
    quota = "Share records do not count toward a quota."
    REMOVED = "notes of who shares mailboxes removed"

    def check_stays(self, site, change):
        """The guest keeps a share while the sweep removes the record of a revoked one."""
        def rounds():
            return sum(self.REMOVED in line for line in list(site.server.logs))

        owner, guest, revoker = site.user(), site.user(), site.user()
        owner.share_inbox(guest, "lr")
        change(owner, guest)
        revoker.share_inbox(guest, "lr")
        before = rounds()
        revoker.imap("DELETEACL INBOX " + guest.name)
        wait_until(lambda: rounds() > before)
        assert len(guest.imap('LIST "" "Other Users/*/INBOX"').all("LIST")) == 1

    def blocked(self, site):
        self.check_stays(site, lambda owner, guest: owner.put("/access", BLOCK))

    def reused_name(self, site):
        self.check_stays(site, lambda owner, guest: (owner.recreate(),
                                                     owner.share_inbox(guest, "lr")))

    def rights(self, site):
        self.check_stays(site, lambda owner, guest: owner.share_inbox(guest, "l"))

    def is_slow(self, guard):
        return True


class SettleSweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep subscribes folders once, and only in accounts of releases before 0.9.1. "
        "test_released.py checks it.")


class DomainSweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep only continues changes that the operator has made to a domain. sim_domains and "
        "tests/crash/test_domains.py check it.")


class EraseSweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep removes only the data of deleted accounts, which it identifies by their ids. "
        "test_erasure.py checks it with a reused name and with a guest's annotations.")
    full_disk = "tests/crash/test_disk_full.py erases on a full disk."


class EntrySweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep only applies an LDAP directory's entries, to accounts that it identifies by "
        "their ids. test_ldap_binding.py checks it with reused names and blocked accounts.")
    full_disk = "op_table.c lets a departure be recorded. Any other op is repeated (SW3)."


class QueueSweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep only drops keywords that no message carries, if the leader finds that the "
        "account is a queue. test_queue_setting.py checks it.")


class NameSweep(BookkeepingSweep):
    blocked = reused_name = rights = quota = (
        "The sweep only makes the name rows match the names that the accounts list. "
        "tests/crash/test_rename.py checks it.")


def rows():
    return [
        PlainDelivery("listener lmtp.listen", "", (250, 1, 0)),
        Delivery("action keep", "keep;", (250, 1, 0), "kept in"),
        FileInto("action fileinto", 'fileinto "Trash";', (250, 1, 0), "filed into"),
        Delivery("action discard", "discard;", (250, 0, 0), "discarded"),
        Delivery("action reject", 'reject "No";', (550, 0, 0), "refused"),
        Forwarding(), ExtendedReject(),
        Redirect("action redirect", 'redirect "x@example.com";', (250, 0, 1), "redirected to"),
        Reply("action vacation", 'vacation "Away";', (250, 1, 1), "auto-replied"),
        Reply("action notify", 'notify "mailto:x@example.com";', (250, 1, 1), "notification sent"),
        RetentionSweep("keep"), RecoveryFolderSweep("kept"), GuestSweep("guest"),
        NameSweep("name"), NameSweep("stale_name"), EntrySweep("entry"),
        ShareSweep("share"), SettleSweep("settle"), EraseSweep("erase"),
        DomainSweep("domain"), QuotaSweep("quota"), QueueSweep("queue")]
