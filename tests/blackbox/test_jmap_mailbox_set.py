"""Mailbox/set succeeds whenever its final state is valid (rule JE11)."""
import random

import pytest

from lib.imapc import Client
from lib.jmap_mail import Mail, append, letter
from lib.jmap_mailboxes import make, paths, succeed
from lib.jmap_sharing import ALL
from lib.jmap_sync import state_of
from lib.jmapc import jmap_server, serve  # noqa: F401
from lib.waiting import wait_until
from shared_boxes import names

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


def uidvalidity(c, name):
    return c.okay("STATUS %s (UIDVALIDITY)" % name).all("STATUS")[0].values[1][1]


def test_two_mailboxes_swap_their_names(mail, c):
    ids = make(mail, "A", "B", "A/x", "B/x", "B/y")
    append(c, letter(), "A")
    c.okay("UNSUBSCRIBE B")
    before = {name: uidvalidity(c, name) for name in ("A", "B", "A/x", "B/x")}
    r = succeed(mail, ifInState=state_of(mail),
                update={ids["A"]: {"name": "B"}, ids["B"]: {"name": "A"}})
    assert [paths(mail)[i] for i in ids.values()] == ["B", "A", "B/x", "A/x", "A/y"]
    assert mail.mailboxes()["B"]["totalEmails"] == 1
    assert set(names(c, 'LIST (SUBSCRIBED) "" *')) - {"INBOX"} == {"B", "B/x", "A/x", "A/y"}
    assert all(uidvalidity(c, name) > old for name, old in before.items())
    assert {ids["A"], ids["B"]} <= set(
        mail.call("Mailbox/changes", sinceState=r["oldState"])["updated"])
    assert mail.refused("Mailbox/set", ifInState=r["oldState"], update={
        ids["A"]: {"name": "A"}, ids["B"]: {"name": "B"}}) == "stateMismatch"


def test_a_new_mailbox_takes_the_name_role_and_child_of_a_destroyed_one(mail, c):
    ids = make(mail, "Trash", "Trash/child")
    append(c, letter(), "Trash")
    r = succeed(mail, create={"new": {"name": "Trash", "role": "trash", "sortOrder": 4}},
                update={ids["Trash/child"]: {"parentId": "#new"}}, destroy=[ids["Trash"]],
                onDestroyRemoveEmails=True)
    new = mail.mailboxes()["Trash"]
    assert (new["id"], new["role"], new["sortOrder"], new["totalEmails"]) == (
        r["created"]["new"]["id"], "trash", 4, 0)
    assert mail.mailboxes()["child"]["parentId"] == new["id"] != ids["Trash"]
    assert ids["Trash/child"] in mail.call("Mailbox/changes", sinceState=r["oldState"])["updated"]


def test_parent_and_child_swap_places_and_roles(mail):
    a, b, _ = make(mail, "a", "a/b", "a/b/c").values()
    succeed(mail, update={a: {"role": "sent"}, b: {"role": "junk"}})
    succeed(mail, update={a: {"parentId": b, "role": "junk"},
                          b: {"parentId": None, "role": "sent"}})
    assert sorted(paths(mail).values()) == ["b", "b/a", "b/c"]
    assert [mail.mailboxes()[name]["role"] for name in "ab"] == ["junk", "sent"]


def test_an_invalid_final_state_is_processed_one_by_one(mail):
    a, b, c = make(mail, "a", "b", "c").values()
    r = mail.call("Mailbox/set", update={a: {"name": "d"}, b: {"name": "d"}})
    assert list(r["updated"]) == [a] and r["notUpdated"][b]["existingId"] == a
    r = mail.call("Mailbox/set", update={a: {"parentId": b}, b: {"parentId": a}})
    assert list(r["updated"]) == [a] and r["notUpdated"][b]["properties"] == ["parentId"]
    r = mail.call("Mailbox/set", create={"n": {"name": "n", "parentId": c}}, destroy=[c])
    assert r["created"] and r["notDestroyed"][c]["type"] == "mailboxHasChild"
    r = mail.call("Mailbox/set", create={"bad": {"name": ""}},
                  update={b: {"name": "c"}, c: {"name": "b"}})
    assert set(r["updated"]) == {b, c} and list(r["notCreated"]) == ["bad"]
    assert sorted(paths(mail).values()) == ["b", "b/n", "c", "c/d"]


def test_the_final_state_counts_for_the_quota(server, account, mail):
    a, = make(mail, "a").values()
    server.admin.checked("PUT", "/accounts/%s/quota" % account.name, {"mailboxes": 2})
    succeed(mail, create={"b": {"name": "b"}}, destroy=[a])
    r = mail.call("Mailbox/set", create={"c": {"name": "c"}, "d": {"name": "d"}})
    assert [e["type"] for e in r["notCreated"].values()] == ["overQuota"] * 2


def test_the_mail_of_replaced_mailboxes_stays_recoverable(server, account, mail, c):
    server.admin.checked("PUT", "/accounts/%s/keep-deleted" % account.name, {"days": 3})
    wait_until(lambda: "Deleted mail" in names(c, 'LIST "" *'))
    ids = make(mail, "X", "Y")
    for name in "XXY":
        append(c, letter(), name)
    succeed(mail, create={name: {"name": name} for name in ids}, destroy=list(ids.values()),
            onDestroyRemoveEmails=True)
    assert c.okay('STATUS "Deleted mail" (MESSAGES)').all("STATUS")[0].values[1][1] == 3


def test_a_guest_swaps_names_only_with_the_rights(team):
    shared = team.share(ALL, "Box", "Box/a", "Box/b", "Box/c", "Box/d")
    a, b, c, d = map(team.id_of, "abcd")
    team.guest.okay("SUBSCRIBE " + team.name_of("Box/a"))
    succeed(shared, update={a: {"name": "b"}, b: {"name": "a"}}, destroy=[c, d],
            create={"c": {"name": "c", "parentId": team.box}, "e": {"name": "e", "parentId": "#c"}})
    assert [n.split("/", 2)[2] for n in names(team.guest, 'LIST (SUBSCRIBED) "" Other*')] == [
        "Box/b", "Box/c", "Box/c/e"]
    assert paths(shared) == paths(team.own)
    before = paths(team.own)
    for mailbox in ("Box/a", "Box"):  # without "x" on a child; without "k" on the parent
        team.give("lr", mailbox)
        r = shared.call("Mailbox/set", update={a: {"name": "a"}, b: {"name": "b"}})
        assert not r["updated"] and paths(team.own) == before
        team.give(ALL, mailbox)


def test_the_role_important(mail, c):
    box = succeed(mail, create={"a": {"name": "VIP", "role": "important"}})["created"]["a"]["id"]
    assert mail.call("Mailbox/query", filter={"role": "important"})["ids"] == [box]
    assert "\\Important" in str(c.okay('LIST (SPECIAL-USE) "" *').all("LIST")[0].values[0])
    assert c.cmd("CREATE Other (USE (\\Important))").code == "USEATTR"
    succeed(mail, update={box: {"role": None}})
    c.okay("CREATE Other (USE (\\Important))")
    assert mail.mailboxes()["Other"]["role"] == "important"


def test_imap_sessions_see_a_swap(mail, c, connect, account):
    a, b = make(mail, "A", "B").values()
    append(c, letter(), "B")
    c.select("B")
    watcher = connect(account)
    watcher.okay("NOTIFY SET (personal (MailboxName SubscriptionChange MessageNew MessageExpunge))")
    succeed(mail, update={a: {"name": "B", "role": "important"}, b: {"name": "A"}})
    assert {str(r.values[2]) for r in watcher.okay("NOOP").all("LIST")} >= {"A", "B"}
    assert len(c.okay("UID FETCH 1:* FLAGS").by_uid()) == 1


@pytest.mark.slow
def test_a_thousand_mailboxes_rotate_their_names(mail):
    def name(i):
        return "%04d" % (i % 1000) + "x" * 200
    made = succeed(mail, create={str(i): {"name": name(i)} for i in range(1000)})["created"]
    ids = [made[str(i)]["id"] for i in range(1000)]
    succeed(mail, update={box: {"name": name(i + 1)} for i, box in enumerate(ids)})
    assert paths(mail) == {box: name(i + 1) for i, box in enumerate(ids)}
    succeed(mail, destroy=ids)


def shuffle(rng, who):
    """Gives all mailboxes random valid places, replaces some, and returns the expected paths."""
    old = list(paths(who))
    rng.shuffle(old)
    destroy = old[:rng.randint(0, min(2, len(old)))]
    keys = old[len(destroy):] + ["#n%d" % i for i in range(7 - len(old) + len(destroy))]
    rng.shuffle(keys)
    roles = rng.sample(["sent", "junk", "important"] + [None] * 4, 7)
    wanted, objects = {}, {}
    for key, role in zip(keys, roles):
        parent, name = rng.choice([
            (p, n) for p in [None, *wanted] for n in "abc"
            if (wanted[p] + "/" + n if p else n) not in wanted.values()])
        wanted[key] = wanted[parent] + "/" + name if parent else name
        objects[key] = {"name": name, "parentId": parent, "role": role, "isSubscribed": name != "a"}
    objects = dict(rng.sample(sorted(objects.items()), len(objects)))
    r = succeed(who, create={k[1:]: v for k, v in objects.items() if k[0] == "#"},
                update={k: v for k, v in objects.items() if k[0] != "#"}, destroy=destroy)
    ids = {k: r["created"][k[1:]]["id"] if k[0] == "#" else k for k in keys}
    assert {m["id"]: (m["role"], m["isSubscribed"]) for m in who.call("Mailbox/get")["list"]
            if m["role"] != "inbox"} == {
                ids[k]: (v["role"], v["isSubscribed"]) for k, v in objects.items()}
    return {ids[k]: path for k, path in wanted.items()}


@pytest.mark.parametrize("rounds", (15, pytest.param(300, marks=pytest.mark.slow)))
def test_any_valid_final_state_is_reached_and_survives_a_kill(rounds):
    s, rng = serve().start(), random.Random(rounds)
    try:
        s.admin.add("joe", "pw")
        joe = type("Account", (), {"name": "joe", "password": "pw"})
        who = Mail(s, joe)
        for _ in range(rounds):
            wanted = shuffle(rng, who)
            assert paths(who) == wanted
        before = who.call("Mailbox/get")
        s.kill()
        s.start()
        assert Mail(s, joe).call("Mailbox/get") == before
        c = Client(s.host, s.ports["imap"])
        c.login("joe", "pw")
        assert set(names(c, 'LIST "" *')) == {"INBOX", *wanted.values()}
        assert set(names(c, 'LIST (SUBSCRIBED) "" *')) - {"INBOX"} == {
            path for path in wanted.values() if path[-1] != "a"}
        c.close()
    finally:
        assert s.stop() == 0
        s.remove()
