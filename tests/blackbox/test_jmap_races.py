"""Two clients change one Email at the same moment: the outcome is that of one after the other."""
import pytest

from lib.jmap_mail import Mail, wire
from lib.jmap_races import MAILS, all_keywords, race, updater
from lib.jmap_sharing import Shared
from lib.jmapc import jmap_server  # noqa: F401

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def programs(server, account, c):
    """Two of them; INBOX is selected and has the mails, and Box has none."""
    c.okay("CREATE Box")
    c.okay("APPEND INBOX", *(part for i in range(MAILS) for part in (" ", wire(b"%d" % i))))
    c.select()
    both = [Mail(server, account) for _ in range(2)]
    yield both
    for m in both:
        m.http.close()


def test_two_moves_lose_no_mail(programs, c):
    """It is in both mailboxes, and each client takes it out of another one."""
    c.okay("COPY 1:* Box")
    a, b = (programs[0].mailboxes()[name]["id"] for name in ("Inbox", "Box"))

    def mover(mail, to):
        return lambda _, id: mail.call("Email/set", update={id: {"mailboxIds": {to: True}}})
    race(c, mover(programs[0], a), mover(programs[1], b))
    left = programs[0].get(programs[0].find(), "mailboxIds")
    assert [len(e["mailboxIds"]) for e in left] == [1] * MAILS


def copier(c):
    def copy(uid, _):
        c.okay("NOOP")  # while the other client's Email is read
        c.cmd("UID COPY %d Box" % uid)
    return copy


def test_a_copy_is_read_as_well(programs, c):
    mail = programs[0]
    race(c, copier(c), lambda _, id: mail.call("Email/set", update={id: {"keywords/$seen": True}}))
    assert mail.find(notKeyword="$seen") == []


def test_a_copy_is_destroyed_as_well(programs, c):
    mail = programs[0]
    race(c, copier(c), lambda _, id: mail.call("Email/set", destroy=[id]))
    assert mail.find() == []


def test_a_hidden_mail_is_not_changed(programs, c):
    """What /set has changed was there in its oldState."""
    mail, changed = programs[0], []

    def hide(uid, _):
        c.okay("NOOP")
        c.okay("UID STORE %d +FLAGS (\\Deleted)" % uid)

    def mark(_, id):
        r = mail.call("Email/set", update={id: {"keywords/$seen": True}})
        if r["updated"]:
            changes = mail.call("Email/changes", sinceState=r["oldState"])
            assert id in changes["updated"] + changes["destroyed"]
            changed.append(id)
    race(c, hide, mark)
    if not changed:
        pytest.skip("cannot judge: every message was hidden before Email/set arrived")


def test_one_of_two_sets_of_keywords_remains(programs, c):
    race(c, updater(programs[0], {"keywords": {"red": True}}),
         updater(programs[1], {"keywords": {"blue": True}}))
    assert all_keywords(programs[0]) <= {frozenset(["red"]), frozenset(["blue"])}


def test_a_patch_also_sets_what_seemed_to_be_set(programs, c):
    c.okay("STORE 1:* FLAGS (a)")

    def store(uid, _):
        c.okay("NOOP")
        c.okay("UID STORE %d FLAGS (c)" % uid)
    race(c, store, updater(programs[0], {"keywords/a": True, "keywords/b": True}))
    assert all_keywords(programs[0]) <= {frozenset("c"), frozenset("abc")}


def test_a_guest_and_the_owner_replace_keywords(server, new_account, account, programs, c):
    guest = new_account()
    c.okay("SETACL INBOX %s lrsw" % guest.name)
    race(c, updater(programs[0], {"keywords": {"red": True}}),
         updater(Shared(Mail(server, guest), account), {"keywords": {"blue": True}}))
    assert all_keywords(programs[0]) <= {frozenset(["red"]), frozenset(["blue"])}


def test_one_of_two_sets_of_mailboxes_remains(programs, c):
    c.okay("CREATE Other")
    inbox, box, other = (programs[0].mailboxes()[name]["id"] for name in ("Inbox", "Box", "Other"))
    race(c, updater(programs[0], {"mailboxIds": {inbox: True, box: True}}),
         updater(programs[1], {"mailboxIds": {inbox: True, other: True}}))
    assert {len(e["mailboxIds"]) for e in programs[0].get(programs[0].find(), "mailboxIds")} == {2}


def test_a_rename_and_a_move_of_one_mailbox_both_remain(programs, c):
    parent = programs[0].mailboxes()["Box"]["id"]
    made = programs[0].call("Mailbox/set", create={
        str(uid): {"name": "old%d" % uid} for uid in range(1, MAILS + 1)})["created"]

    def changer(mail, patch_of):
        return lambda uid, _: mail.call("Mailbox/set", update={made[str(uid)]["id"]: patch_of(uid)})
    race(c, changer(programs[0], lambda uid: {"name": "new%d" % uid}),
         changer(programs[1], lambda uid: {"parentId": parent}))
    assert {name for name, m in programs[0].mailboxes().items() if m["parentId"] == parent} == {
        "new%d" % uid for uid in range(1, MAILS + 1)}


def test_a_new_child_follows_its_renamed_parent(programs, c):
    parent = programs[0].mailboxes()["Box"]["id"]

    def rename(uid, _):
        c.okay("NOOP")
        c.okay("RENAME Box%s Box%d" % (uid - 1 or "", uid))
    race(c, rename, lambda uid, _: programs[0].call(
        "Mailbox/set", create={"a": {"name": "child%d" % uid, "parentId": parent}}))
    assert sum(m["parentId"] == parent for m in programs[0].mailboxes().values()) == MAILS
