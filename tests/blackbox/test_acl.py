"""Shared mailboxes: who may do what (RFC 4314), and where one finds them (RFC 2342, 8440)."""
import time

import pytest

from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server
from shared_boxes import names, put_into, refused, text

pytestmark = pytest.mark.needs("ACL")
ALL = "lrswipkxtencda"


def test_capabilities(people):
    assert {"ACL", "RIGHTS=TEXKN", "LIST-MYRIGHTS"} <= {
        c.upper() for c in people.owner.capabilities()}
    assert people.owner.okay("NAMESPACE").one("NAMESPACE").values[1] is not None


def test_nothing_is_shared_by_itself(people):
    """Without rights a mailbox looks as if it did not exist, whatever is asked of it."""
    for command in ("SELECT %s", "EXAMINE %s", "STATUS %s (MESSAGES)", "MYRIGHTS %s", "GETACL %s",
                    "LISTRIGHTS %s anyone", "SETACL %s anyone lr", "DELETEACL %s anyone",
                    "DELETE %s"):
        real = people.guest.cmd(command % people.box)
        none = people.guest.cmd(command % people.name_of("Nowhere"))
        nobody = people.guest.cmd(command % '"Other Users/nobody-there/Box"')
        refused(real, "NONEXISTENT")
        assert (real.code, real.text) == (none.code, none.text) == (nobody.code, nobody.text)
    assert names(people.guest) == ["INBOX"]


def test_select_needs_r_and_list_needs_l(people):
    people.give("l")
    assert people.box.strip('"') in names(people.guest)
    refused(people.guest.cmd("SELECT " + people.box))
    refused(people.guest.cmd("STATUS %s (MESSAGES)" % people.box))
    people.give("r")
    assert people.box.strip('"') not in names(people.guest)
    r = people.guest.okay("SELECT " + people.box)
    assert r.code == "READ-ONLY"
    assert people.guest.okay("STATUS %s (MESSAGES)" % people.box).has("STATUS")


def flags_after(people, command):
    people.guest.cmd(command)
    people.guest.okay("NOOP")
    people.owner.okay("EXAMINE Box")
    found = people.owner.okay("FETCH 1 FLAGS").fetches()[0][1]["FLAGS"]
    people.owner.okay("UNSELECT")
    return {text(f) for f in found} - {"\\Recent"}


@pytest.mark.parametrize("right,flag", [("s", "\\Seen"), ("t", "\\Deleted"), ("w", "\\Flagged"),
                                        ("w", "keyword")])
def test_store_changes_only_what_one_may(people, right, flag):
    people.give("lr" + right)
    assert people.guest.okay("SELECT " + people.box).code == "READ-WRITE"
    everything = "\\Seen \\Deleted \\Flagged keyword"
    allowed = {"s": {"\\Seen"}, "t": {"\\Deleted"}, "w": {"\\Flagged", "keyword"}}[right]
    assert flags_after(people, "STORE 1 +FLAGS (%s)" % everything) == allowed
    assert flags_after(people, "STORE 1 FLAGS ()") == set()
    people.owner.okay("SELECT Box")
    people.owner.okay("STORE 1 FLAGS (%s)" % everything)
    assert flags_after(people, "STORE 1 FLAGS ()") == set(everything.split()) - allowed
    assert flags_after(people, "STORE 1 -FLAGS (%s)" % everything) == (
        set(everything.split()) - allowed)
    other = "\\Answered" if right != "w" else "\\Seen"
    refused(people.guest.cmd("STORE 1 +FLAGS (%s)" % other))


def test_permanentflags_follow_the_rights(people):
    people.give("lrs")
    r = people.guest.okay("SELECT " + people.box)
    assert [text(f) for f in r.codes()["PERMANENTFLAGS"][0]] == ["\\Seen"]
    people.give("lrsw")
    r = people.guest.okay("NOOP")
    assert "\\Flagged" in [text(f) for f in r.codes()["PERMANENTFLAGS"][0]]


def test_fetch_sets_seen_only_with_s(people):
    people.give("lrw")
    people.guest.okay("SELECT " + people.box)
    assert people.guest.okay("FETCH 1 BODY[]").fetches()
    assert flags_after(people, "NOOP") == set()
    people.give("lrs")
    people.guest.okay("FETCH 1 BODY[]")
    assert flags_after(people, "NOOP") == {"\\Seen"}


def test_append_needs_i_and_drops_flags(people):
    people.give("lrw")
    refused(people.append(people.guest, people.box))
    people.give("lris")
    assert people.append(people.guest, people.box, flags="(\\Seen \\Flagged kw) ").ok
    people.owner.okay("SELECT Box")
    found = people.owner.okay("FETCH 4 FLAGS").fetches()[0][1]["FLAGS"]
    assert {text(f) for f in found} - {"\\Recent"} == {"\\Seen"}


def test_expunge_needs_e_and_close_goes_without(people):
    people.owner.okay("SELECT Box")
    people.owner.okay("STORE 1 +FLAGS (\\Deleted)")
    people.give("lrt")
    people.guest.okay("SELECT " + people.box)
    refused(people.guest.cmd("EXPUNGE"))
    people.guest.okay("CLOSE")
    assert people.owner.okay("STATUS Box (MESSAGES)").one("STATUS").values[1][1] == 3
    people.give("lrte")
    people.guest.okay("SELECT " + people.box)
    assert people.guest.okay("EXPUNGE").expunged()


def test_copy_and_move_within_the_account(people):
    people.owner.okay("CREATE Target")
    people.give("lr")
    people.give("lr", "Target")
    people.guest.okay("SELECT " + people.box)
    refused(people.guest.cmd("COPY 1 " + people.name_of("Target")))
    people.give("lri", "Target")
    people.guest.okay("COPY 1 " + people.name_of("Target"))
    refused(people.guest.cmd("MOVE 1 " + people.name_of("Target")), "READ-ONLY")
    people.give("lrt")
    people.guest.okay("SELECT " + people.box)
    refused(people.guest.cmd("MOVE 1 " + people.name_of("Target")))
    people.give("lrte")
    people.guest.okay("MOVE 1 " + people.name_of("Target"))


def test_create_needs_k_above_and_inherits(people):
    people.give("lr")
    refused(people.guest.cmd("CREATE " + people.name_of("Box/new")))
    refused(people.guest.cmd("CREATE " + people.name_of("Top")))
    people.give("lrk")
    people.guest.okay("CREATE " + people.name_of("Box/new"))
    assert text(people.guest.okay("MYRIGHTS " + people.name_of("Box/new")).one("MYRIGHTS")
                .values[1]) == "lrkc"
    assert people.name_of("Box/new").strip('"') in names(people.guest)


def test_delete_and_rename_need_x(people):
    people.give("lrk")
    refused(people.guest.cmd("DELETE " + people.box))
    refused(people.guest.cmd("RENAME %s %s" % (people.box, people.name_of("Box2"))))
    people.owner.okay("CREATE Up")
    people.give("lk", "Up")
    people.give("lrx")
    people.guest.okay("RENAME %s %s" % (people.box, people.name_of("Up/Box")))
    people.guest.okay("DELETE " + people.name_of("Up/Box"))
    assert names(people.owner) == ["INBOX", "Up"]


def test_administration_needs_a(people, new_account):
    third = new_account().name
    people.give("lrswipkxte")
    for command in ("GETACL %s", "LISTRIGHTS %s anyone", "SETACL %s anyone l",
                    "DELETEACL %s anyone"):
        refused(people.guest.cmd(command % people.box))
    people.give("la")
    people.guest.okay("SETACL %s %s r" % (people.box, third))
    acl = [text(v) for v in people.guest.okay("GETACL " + people.box).one("ACL").values]
    assert acl == [people.box.strip('"'), people.owner_account.name, ALL,
                   people.guest_account.name, "la", third, "r"]


def test_setacl_adds_removes_replaces_and_deletes(people):
    name = people.guest_account.name

    def rights():
        values = [text(v) for v in people.owner.okay("GETACL Box").one("ACL").values]
        return dict(zip(values[1::2], values[2::2])).get(name)
    people.give("lr")
    people.give("+sw")
    assert rights() == "lrsw"
    people.give("-rw")
    assert rights() == "ls"
    people.give("lrd")
    assert rights() == "lrted"
    people.give("c")
    assert rights() == "kxc"
    people.owner.okay("DELETEACL Box " + name)
    assert rights() is None
    assert people.owner.cmd("SETACL Box %s lrq" % name).bad
    assert people.owner.cmd("SETACL Box %s lR" % name).bad
    for nobody in ('""', '"-"', '"a\x7fb"'):  # RFC 4314 3
        assert people.owner.cmd("SETACL Box %s lr" % nobody).bad
        assert people.owner.cmd("LISTRIGHTS Box %s" % nobody).bad
    refused(people.owner.cmd('SETACL Box "no body" lr'), "NONEXISTENT")
    refused(people.owner.cmd("SETACL Box nobody-there lr"), "NONEXISTENT")
    refused(people.owner.cmd("SETACL Box %s r" % people.owner_account.name), "CANNOT")
    people.owner.okay("SETACL Box %s lrswipkxtecda" % people.owner_account.name)  # all it knows


@pytest.mark.parametrize("right", "lrswipkxtea")
def test_myrights_needs_one_of_six(people, right):
    """RFC 4314 4; LIST never says NO, and SUBSCRIBE needs nothing."""
    people.give(right)
    r = people.guest.cmd("MYRIGHTS " + people.box)
    if right in "lrikxa":
        assert r.ok and right in text(r.one("MYRIGHTS").values[1])
    else:
        refused(r, "NONEXISTENT")
    assert len(people.guest.okay('LIST "" ' + people.box).all("LIST")) == (right == "l")
    people.guest.okay("SUBSCRIBE " + people.box)


def test_rights_stay_with_the_mailbox(people):
    """RENAME keeps them, DELETE removes them (RFC 4314 4)."""
    people.owner.okay("CREATE Up/Sub")
    people.give("lr", "Up/Sub")
    people.owner.okay("CREATE Other")
    people.give("ls", "Other")
    people.owner.okay("RENAME Up/Sub Other/Sub")
    moved = people.name_of("Other/Sub")
    assert text(people.guest.okay("MYRIGHTS " + moved).one("MYRIGHTS").values[1]) == "lr"
    people.owner.okay("DELETE Other/Sub")
    people.owner.okay("DELETEACL Other " + people.guest_account.name)
    people.owner.okay("CREATE Other/Sub")
    refused(people.guest.cmd("MYRIGHTS " + moved), "NONEXISTENT")


def test_copy_drops_flags_that_one_may_not_set(people):
    people.owner.okay("SELECT Box")
    people.owner.okay("STORE 1 +FLAGS (\\Seen \\Deleted \\Flagged kw)")
    people.owner.okay("CREATE Target")
    people.give("lr")
    people.give("lrit", "Target")
    people.guest.okay("SELECT " + people.box)
    people.guest.okay("COPY 1 " + people.name_of("Target"))
    people.guest.okay("SELECT " + people.name_of("Target"))
    found = people.guest.okay("FETCH 1 FLAGS").fetches()[0][1]["FLAGS"]
    assert {text(f) for f in found} - {"\\Recent"} == {"\\Deleted"}


def test_listrights(people):
    r = people.owner.okay("LISTRIGHTS Box anyone").one("LISTRIGHTS")
    assert [text(v) for v in r.values] == ["Box", "anyone", ""] + list("lrswipkxtencda")


def test_the_owner_has_all_rights(people):
    """To say so again is fine; anything else is not."""
    name = people.owner_account.name
    people.owner.okay("SETACL Box %s %s" % (name, ALL))
    people.owner.okay("SETACL Box %s +lr" % name)
    for command in ("SETACL Box %s lr", "SETACL Box %s -l", "DELETEACL Box %s"):
        refused(people.owner.cmd(command % name), "CANNOT")


def test_rights_that_come_while_a_mailbox_is_selected(people):
    """They count at once, and the client is told which flags it may change now."""
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    refused(people.guest.cmd("STORE 1 +FLAGS (\\Flagged)"), "READ-ONLY")
    people.give("lrw")
    people.guest.okay("STORE 1 +FLAGS (\\Flagged)")
    assert people.guest.okay("FETCH 1 FLAGS").by_number()[1]["FLAGS"][-1] == "\\Flagged"
    people.give("lrwt")
    said = b"".join(u.raw for u in people.guest.okay("NOOP").untagged)
    assert b"\\Deleted" in said.partition(b"[PERMANENTFLAGS (")[2].partition(b")")[0]
    people.give("lr")
    assert people.guest.cmd("STORE 1 -FLAGS (\\Flagged)").no


def test_status_of_what_one_may_only_see(people):
    """RFC 5819 2: it has none, and LIST says why."""
    people.give("l")
    r = people.guest.okay('LIST "" "%s" RETURN (STATUS (MESSAGES))' % people.box.strip('"'))
    assert "\\NoSelect" in [str(f) for f in r.one("LIST").values[0]] and not r.has("STATUS")
    people.give("lr")
    r = people.guest.okay('LIST "" "%s" RETURN (STATUS (MESSAGES))' % people.box.strip('"'))
    assert r.has("STATUS") and "\\NoSelect" not in [str(f) for f in r.one("LIST").values[0]]


def test_anyone_and_negative_rights(own_server):
    log_in = own_server(extra="sharing: {anyone: everybody}\n")
    ann, joe, box = log_in("ann"), log_in("joe"), "Other Users/ann/Box"
    ann.okay("CREATE Box")
    ann.okay("SETACL Box anyone lrs")
    assert box in names(joe)
    ann.okay("SETACL Box -joe s")
    assert text(joe.okay('MYRIGHTS "%s"' % box).one("MYRIGHTS").values[1]) == "lr"
    ann.okay("SETACL Box -anyone lr")
    refused(joe.cmd('SELECT "%s"' % box), "NONEXISTENT")


@pytest.mark.ci
@pytest.mark.tidemark_only
def test_a_share_with_anyone_survives_retries(own_server):
    """SETACL sends an op to every partition. The lossy route drops one frame in eight, so some ops
    are retried after their loop has seen later ones."""
    log_in = own_server(args=("--route", "lossy"), loops=2,
                        extra="partitions: 64\nsharing: {anyone: everybody}\n")
    ann, joe = log_in("ann"), log_in("joe")
    ann.okay("SETACL INBOX anyone lr")
    assert "Other Users/ann/INBOX" in names(joe)
    ann.okay("DELETEACL INBOX anyone")
    assert "Other Users/ann/INBOX" not in names(joe)


def test_groups(people, server, new_account):
    put_into(server, new_account(), "staff")
    people.give("lr", who="$staff")
    refused(people.guest.cmd("SELECT " + people.box), "NONEXISTENT")
    put_into(server, people.guest_account, "Staff", "others")
    assert people.guest.expect_closed()[-1].code == "EXPIRED"
    found = [a for a in server.admin.list() if a["name"] == people.guest_account.name]
    assert found[0]["groups"] == ["staff", "others"]
    guest = people.connect(people.guest_account)
    assert people.box.strip('"') in names(guest)
    guest.okay("SELECT " + people.box)
    put_into(server, people.guest_account)
    guest = people.connect(people.guest_account)
    assert names(guest) == ["INBOX"]
    refused(guest.cmd("SELECT " + people.box), "NONEXISTENT")


def test_nobody_shares_with_a_group_that_he_made_up(people, server):
    """Each has rows in every partition. What a group has can be taken from it all the same."""
    group = "$" + people.guest_account.name
    refused(people.owner.cmd("SETACL Box %s lr" % group), "NONEXISTENT")
    people.give("lr", who="-" + group)
    people.owner.okay("DELETEACL Box -" + group)
    put_into(server, people.guest_account, group[1:])
    people.give("lr", who=group)
    put_into(server, people.guest_account)
    people.give("+s", who=group)
    people.owner.okay("DELETEACL Box " + group)
    server.admin.list()  # who is in a group is looked up in the rows, which are a second behind
    refused(people.owner.cmd("SETACL Box %s lr" % group), "NONEXISTENT")
    assert len(people.owner.okay("GETACL Box").one("ACL").values) == 3


def test_a_name_that_is_given_anew_gets_nothing(people, server):
    people.give("lr")
    people.guest.close()
    server.admin.delete(people.guest_account.name)
    server.admin.add(people.guest_account.name, people.guest_account.password)
    refused(people.connect(people.guest_account).cmd("SELECT " + people.box), "NONEXISTENT")


def test_list_with_everything(people):
    people.give("lr")
    name = people.box.strip('"')
    r = people.guest.okay('LIST "" (INBOX "Other Users/*") RETURN (MYRIGHTS STATUS (MESSAGES))')
    mine = {text(x.values[0]): text(x.values[1]) for x in r.all("MYRIGHTS")}
    assert mine == {"INBOX": ALL, name: "lr"}
    assert {text(x.values[0]): x.values[1][1] for x in r.all("STATUS")} == {"INBOX": 0, name: 3}
    top = {text(x.values[2]): [text(a) for a in x.values[0]]
           for x in people.guest.okay('LIST "" %').all("LIST")}
    assert top["Other Users"] == ["\\NonExistent", "\\Noselect", "\\HasChildren"]
    people.guest.okay("SUBSCRIBE " + people.box)
    assert names(people.guest, 'LIST (SUBSCRIBED) "" *') == [name]
    assert [text(x.values[2]) for x in people.guest.okay('LSUB "" *').all("LSUB")] == [name]


def test_the_root_of_a_namespace_with_its_delimiter(people):
    """JavaMail asks so whether it exists."""
    assert names(people.guest, 'LIST "" "Other Users/"') == []
    people.give("lr")
    assert names(people.guest, 'LIST "" "Other Users/"') == ["Other Users"]
    assert names(people.guest, 'LIST "" "INBOX/"') == []


def test_special_use_of_others_is_not_shown(people):
    """A client would put its own drafts there."""
    people.owner.okay('CREATE Sent (USE (\\Sent))')
    people.give("lrswi", "Sent")
    found = {text(x.values[2]): [text(a) for a in x.values[0]]
             for x in people.guest.okay('LIST "" *').all("LIST")}
    assert "\\Sent" not in found[people.name_of("Sent").strip('"')]


def test_one_wins_a_claim_among_accounts(people):
    people.give("lrsw")
    a = people.owner.okay("SELECT Box (CONDSTORE)")
    people.guest.okay("SELECT %s (CONDSTORE)" % people.box)
    n = int(a.codes()["HIGHESTMODSEQ"][0])
    first = people.guest.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % n)
    second = people.owner.okay("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (mine)" % n)
    assert first.code != "MODIFIED" and second.code == "MODIFIED"


def test_idle_tells_guests_and_ends_when_r_is_taken(people):
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    people.guest.idle()
    people.append(people.owner, "Box")
    people.guest.idle_until(lambda got: any(r.name == "EXISTS" for r in got))
    people.owner.okay("DELETEACL Box " + people.guest_account.name)
    people.guest.idle_until(lambda got: any(r.name == "BYE" for r in got))
    people.guest.expect_closed()


def test_the_owner_is_deleted(people, server):
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    people.guest.idle()
    server.admin.delete(people.owner_account.name)
    people.guest.idle_until(lambda got: any(r.name == "BYE" for r in got))
    assert names(people.connect(people.guest_account)) == ["INBOX"]
    server.admin.add(people.owner_account.name, "pw-1234")


def test_a_fetch_stops_when_r_is_taken(people):
    """After SETACL was answered nothing more is read, but what was on its way already."""
    big = simple_mail(subject="big") + b"x" * 76 + (b"\r\n" + b"y" * 76) * 50000
    for _ in range(12):
        people.owner.okay("APPEND Box ", Lit(big, plus=True))
    people.give("lr")
    people.guest.okay("SELECT " + people.box)
    people.guest.send("FETCH 1:* BODY.PEEK[]")
    people.guest.read_response()
    people.owner.okay("DELETEACL Box " + people.guest_account.name)
    whole = 1
    with pytest.raises(AssertionError):
        while True:
            people.guest.read_response()
            whole += 1
    assert whole < 15


def same(a, b):
    assert (a.status, a.code, a.text) == (b.status, b.code, b.text)


def test_names_cannot_be_found_out(people):
    """Neither whose accounts there are, nor which mailboxes they have."""
    top = people.box[:-len('/Box"')]
    for command in ('CREATE %s/a"', 'RENAME %s/Box" %s/a"', 'RENAME %s/a" %s/b"'):
        real = people.guest.cmd(command.replace("%s", top))
        refused(real)
        same(real, people.guest.cmd(command.replace("%s", '"Other Users/nobody-there')))
    people.owner.okay("CREATE Hidden")
    people.give("lrst")
    people.guest.okay("SELECT " + people.box)
    for command in ("COPY", "MOVE"):
        same(*[people.guest.cmd("%s 1 %s" % (command, people.name_of(n)))
               for n in ("Hidden", "Nowhere")])


def test_guests_give_no_special_uses(people):
    """The owner's program would put sent mail where others read it."""
    people.give("lrk")
    refused(people.guest.cmd("CREATE %s (USE (\\Sent))" % people.name_of("Box/Sent")), "USEATTR")
    assert names(people.owner) == ["Box", "INBOX"]


def test_many_share_with_a_new_group_at_once(people, server, new_account):
    put_into(server, people.guest_account, people.guest_account.name)
    owners = [people.connect(new_account()) for _ in range(4)]
    tags = [c.send("SETACL INBOX $%s l" % people.guest_account.name) for c in owners]
    for c, tag in zip(owners, tags):
        assert c.wait(tag).ok


def test_one_shares_with_many_at_once(people, new_account):
    """Each first right waits for the account to stand still for a moment (share_sweep.h)."""
    guests = [new_account() for _ in range(6)]
    sessions = [people.connect(people.owner_account) for _ in guests]
    tags = [c.send("SETACL Box %s l" % g.name) for c, g in zip(sessions, guests)]
    for c, tag in zip(sessions, tags):
        assert c.wait(tag).ok
    assert len(people.owner.okay("GETACL Box").one("ACL").values) == 3 + 2 * len(guests)


def comment(c, mailbox, entry="/shared/comment"):
    return text(c.okay("GETMETADATA %s %s" % (mailbox, entry)).one("METADATA").values[1][1])


def test_annotations_of_others_mailboxes(people):
    """RFC 5464 3.3. To set one takes w, or whoever reads a public mailbox could."""
    change = 'SETMETADATA %s (/shared/comment "guest")' % people.box
    people.owner.okay('SETMETADATA Box (/shared/comment "all" /private/comment "mine")')
    for rights, code in (("", "NONEXISTENT"), ("l", "NOPERM"), ("rw", "NOPERM")):
        people.give(rights)
        refused(people.guest.cmd("GETMETADATA %s /shared/comment" % people.box), code)
        refused(people.guest.cmd(change), code)
    people.give("lr")
    assert comment(people.guest, people.box) == "all"
    assert comment(people.guest, people.box, "/private/comment") == "None"
    r = people.guest.okay("GETMETADATA (DEPTH infinity) %s (/private /shared)" % people.box)
    assert b"mine" not in r.one("METADATA").values[1]
    refused(people.guest.cmd(change))
    people.give("lw")
    people.guest.okay(change)
    assert comment(people.owner, "Box") == "guest"
    r = people.guest.cmd('SETMETADATA %s (/private/comment "x")' % people.box)
    assert r.no and r.code == "METADATA", r
    assert comment(people.owner, "Box", "/private/comment") == "mine"


# ---- servers of their own ----

@pytest.fixture
def own_server():
    """own_server(...) -> log_in(name), which makes the account first."""
    made = []

    def make(**kw):
        server = Server(**kw).start()
        clients = []
        made.append((server, clients))

        def log_in(name):
            if name not in [a["name"] for a in server.admin.list()]:
                server.admin.add(name, "pw")
            clients.append(Client(server.host, server.ports["imap"]))
            clients[-1].login(name, "pw")
            return clients[-1]
        log_in.server = server
        return log_in
    yield make
    for server, clients in made:
        for c in clients:
            c.close()
        server.stop()
        server.remove()


def test_public_mailboxes(own_server):
    log_in = own_server(extra="sharing: {accounts: [public]}\n")
    public, ann = log_in("public"), log_in("ann")
    public.okay("CREATE News/2024")
    assert names(ann) == ["INBOX"]
    public.okay("SETACL News/2024 anyone lr")
    assert names(ann) == ["INBOX", "Shared", "Shared/public", "Shared/public/News",
                          "Shared/public/News/2024"]
    assert names(ann, 'LIST "" "Other Users*"') == []
    assert [text(x[0][0]) for x in ann.okay("NAMESPACE").one("NAMESPACE").values[1:]] == [
        "Other Users/", "Shared/"]
    assert ann.okay("SELECT Shared/public/News/2024").code == "READ-ONLY"
    refused(ann.cmd("SELECT Shared/public/INBOX"), "NONEXISTENT")
    refused(ann.cmd("CREATE Shared/public/mine"))
    refused(ann.cmd("CREATE Shared/public"), "CANNOT")
    public.okay("DELETEACL News/2024 anyone")
    assert names(log_in("ann")) == ["INBOX"]


def test_groups_outlive_a_restart(own_server):
    """Who is in one stands on the disk only, then."""
    log_in = own_server()
    server = log_in.server
    server.admin.add("joe", "pw")
    server.admin.checked("PUT", "/accounts/joe/groups", {"groups": ["staff"]})
    server.stop()
    server.start()
    ann = log_in("ann")
    refused(ann.cmd("SETACL INBOX $nobody lr"), "NONEXISTENT")
    ann.okay("SETACL INBOX $staff lr")
    assert "Other Users/ann/INBOX" in names(log_in("joe"))


@pytest.mark.ci
def test_notes_of_who_shares_go_with_the_last_right(own_server):
    """Else whoever has shared something once would be asked by every LIST, and count, for good."""
    log_in = own_server(args=("--collect-after", "1"),
                        extra="partitions: 4\nsharing: {anyone: everybody}\n")
    ann, bob, joe = log_in("ann"), log_in("bob"), log_in("joe")

    def removed():
        return sum(int(line.split("notes=")[1].split()[0]) for line in list(log_in.server.logs)
                   if "notes of who shares" in line)

    def goes_with(change, notes):
        before, end = removed(), time.monotonic() + 120
        change()
        while removed() < before + notes:
            assert time.monotonic() < end, log_in.server.log_tail()
            time.sleep(0.05)
        assert removed() == before + notes

    ann.okay("CREATE A")
    ann.okay("CREATE B")
    ann.okay("SETACL A joe lr")
    ann.okay("SETACL B joe l")
    ann.okay("SETACL A anyone lr")
    bob.okay("SETACL INBOX anyone l")
    goes_with(lambda: ann.okay("DELETEACL A anyone"), notes=4)  # one in each partition
    ann.okay("DELETEACL A joe")
    goes_with(lambda: log_in.server.admin.delete("bob"), notes=4)
    assert names(joe, 'LIST "" "Other Users/%/%"') == ["Other Users/ann/B"]
    goes_with(lambda: ann.okay("DELETE B"), notes=1)
    assert names(joe) == ["INBOX"]
    ann.okay("SETACL A joe l")
    ann.okay("SETACL INBOX anyone l")
    assert names(joe, 'LIST "" "Other Users/%/%"') == ["Other Users/ann/A",
                                                       "Other Users/ann/INBOX"]


def test_what_a_deleted_reader_had_goes(own_server):
    """His account is gone for good: his notes would count towards the owner's quota for ever."""
    log_in = own_server(args=("--collect-after", "1"), extra="partitions: 4\n")
    ann, bob, joe = log_in("ann"), log_in("bob"), log_in("joe")
    note = "mine" * 500

    def used():
        return [a["storage"] for a in log_in.server.admin.list() if a["name"] == "ann"][0]

    ann.okay("CREATE Box")
    for who in "bob", "joe":
        ann.okay("SETACL Box %s lrsw" % who)
    ann.okay("APPEND Box ", Lit(simple_mail(), plus=True))
    before = used()
    for c in bob, joe:
        c.okay('SELECT "Other Users/ann/Box"')
        c.okay("STORE 1 +FLAGS (\\Seen)")
        c.okay('STORE 1 ANNOTATION (/comment (value.priv "%s"))' % note)
    each = (used() - before) // 2
    assert each > len(note)
    ann.okay("DELETEACL Box joe")
    log_in.server.admin.delete("bob")
    log_in.server.wait_log("had in others' mailboxes removed", limit=120)
    assert used() == before + each
    ann.okay("SETACL Box joe lrsw")  # he finds everything again
    joe = log_in("joe")
    joe.okay('SELECT "Other Users/ann/Box"')
    assert joe.okay("SEARCH SEEN").search() == [1]
    assert note in str(joe.okay("FETCH 1 (ANNOTATION (/comment value.priv))").by_number()[1])


@pytest.mark.slow
def test_ones_own_mailboxes_that_are_called_like_those_of_others(own_server):
    """Whoever had some before there was sharing keeps them, until he renames them."""
    log_in = own_server(env={"TIDEMARK_PROTOCOL": "1"},
                        extra="sharing: {accounts: [public]}\n")
    joe, own = log_in("joe"), ["Other Users", "Other Users/ann/Box", "Shared/public/News"]
    for name in own:
        joe.okay('CREATE "%s"' % name)
    joe.okay("CREATE Shared/mine")
    joe.okay('APPEND "Other Users/ann/Box" ', Lit(simple_mail(), plus=True))
    log_in.server.stop()
    log_in.server.env.pop("TIDEMARK_PROTOCOL")
    log_in.server.start()
    ann, joe = log_in("ann"), log_in("joe")
    for name in ("Box", "Other"):
        ann.okay("CREATE " + name)
        ann.okay("SETACL %s joe lr" % name)
    found = names(joe)
    assert found == sorted(set(found)) and set(own) < set(found)
    assert {"Shared/mine", "Other Users/ann/Other"} < set(found)
    assert joe.okay('STATUS "Other Users/ann/Box" (MESSAGES)').one("STATUS").values[1][1] == 1
    assert joe.okay('SELECT "Other Users/ann/Box"').code == "READ-WRITE"
    assert joe.okay('SELECT "Other Users/ann/Other"').code == "READ-ONLY"
    joe.okay('RENAME "Other Users/ann/Box" Mine')
    joe.okay('DELETE Shared/public/News')
    joe = log_in("joe")
    assert joe.okay('STATUS Mine (MESSAGES)').one("STATUS").values[1][1] == 1
    assert joe.okay('STATUS "Other Users/ann/Box" (MESSAGES)').one("STATUS").values[1][1] == 0
    refused(joe.cmd('CREATE "Other Users/ann/Box/sub"'))


def test_what_is_too_long_for_a_command_is_not_listed(people):
    """Other Users/ and the account's name stand before it."""
    long = ["x" * n for n in (1000 - len(people.name_of("")) + 2, 990)]
    for mailbox in long:
        people.owner.okay("CREATE " + mailbox)
        people.give("lr", mailbox)
    found = [n for n in names(people.guest) if "xx" in n]
    assert found == [people.name_of(long[0]).strip('"')]
    people.guest.okay('SELECT "%s"' % found[0])
    refused(people.guest.cmd("SELECT " + people.name_of(long[1])), "LIMIT")


def test_nothing_of_it_before_finalize(own_server):
    """All nodes have to know it. Until then names below Other Users are one's own."""
    log_in = own_server(env={"TIDEMARK_PROTOCOL": "1"})
    ann, joe = log_in("ann"), log_in("joe")
    assert not {"ACL", "RIGHTS=TEXKN", "LIST-MYRIGHTS"} & {c.upper() for c in ann.capabilities()}
    assert ann.okay("NAMESPACE").one("NAMESPACE").values[1:] == [None, None]
    for command in ("SETACL INBOX joe lr", "DELETEACL INBOX joe", "GETACL INBOX",
                    "LISTRIGHTS INBOX joe", "MYRIGHTS INBOX"):
        refused(ann.cmd(command), "CANNOT")
    refused(joe.cmd('SELECT "Other Users/ann/INBOX"'), "NONEXISTENT")
    joe.okay('CREATE "Other Users/ann/INBOX"')
    assert names(ann) == ["INBOX"]
    status, _, _ = log_in.server.admin.request("PUT", "/accounts/ann/groups", {"groups": ["a"]})
    assert status >= 400


@pytest.mark.slow
def test_setacl_of_a_mailbox_that_nobody_has_used_yet(own_server):
    """Its messages are not in memory, but its HIGHESTMODSEQ changes."""
    log_in = own_server()
    log_in("ann").okay("CREATE Box")
    log_in("joe")
    for _ in range(3):
        log_in("ann").okay("APPEND Box ", Lit(simple_mail(), plus=True))
    log_in.server.stop()
    log_in.server.start()
    log_in("ann").okay("SETACL Box joe lr")
    assert log_in("joe").select("Other Users/ann/Box").one("EXISTS").number == 3
