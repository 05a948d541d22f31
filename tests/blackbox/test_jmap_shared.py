"""Others' accounts by JMAP (rules JG1 to JG8), beside what IMAP allows the same guest."""
import json
import random
import socket
from http.client import IncompleteRead
from types import SimpleNamespace

import pytest

from lib.imapc import Client
from lib.jmap_mail import Mail, append, letter, wire
from lib.jmap_sharing import ALL, Shared, Team
from lib.jmap_sync import PROPERTIES, Cache, Meddler, Results, everything, state_of
from lib.jmapc import CORE, MAIL, Events, Jmap, jmap_server, serve  # noqa: F401
from lib.variants import slow
from lib.waiting import wait_until
from shared_boxes import names, put_into

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


def session_state(program):
    return program.http.post({"using": [CORE], "methodCalls": []})[1]["sessionState"]


def why(answer, kind):
    """The type of the one error; None: there is none."""
    return next(iter(answer[kind].values()))["type"] if answer[kind] else None


def keywords(mail, email):
    return set(mail.get([email], "keywords")[0]["keywords"])


def get_status(mail, blob):
    return mail.http.request("GET", "/jmap/download/%s/%s/file" % (mail.id, blob))[0]


# --- the session

def test_the_session_lists_the_owners_that_share(team):
    alone = team.home.http.session()
    assert team.others() == {} and session_state(team.home) == alone["state"]
    shared = team.share("lr")
    session = team.home.http.session()
    account = session["accounts"][shared.id]
    assert shared.id == team.own.id and set(session["primaryAccounts"].values()) == {team.home.id}
    assert account["isReadOnly"] and list(account["accountCapabilities"]) == [MAIL]
    assert not account["accountCapabilities"][MAIL]["mayCreateTopLevelMailbox"]
    assert session_state(team.home) == session["state"] != alone["state"]
    assert shared.refused("Email/set", destroy=[team.email]) == "accountReadOnly"
    quota = "urn:ietf:params:jmap:quota"
    (_, refusal, _), = shared.http.call(["Quota/get", {"accountId": shared.id}],
                                        using=(CORE, quota))
    assert refusal["type"] == "accountNotSupportedByMethod"
    team.give("lrs")
    assert not team.others()[team.ann.name]["isReadOnly"]
    team.give("r")  # LIST does not show it
    assert shared.refused("Mailbox/get") == "accountNotFound"
    wait_until(lambda: session_state(team.home) == alone["state"], limit=20)
    assert team.others() == {}


@pytest.mark.slow
def test_the_state_of_the_session_follows_by_itself(team):
    alone = session_state(team.home)
    team.give("lr")
    wait_until(lambda: session_state(team.home) != alone, limit=60)


def test_requests_cost_no_read_for_the_session(team, server):
    team.share("lr")
    before = server.admin.metrics()["tidemark_reads_total"]
    for _ in range(200):
        session_state(team.home)
    assert server.admin.metrics()["tidemark_reads_total"] - before < 50


def test_what_is_declined_is_not_there(team):
    shared = team.share("lr", "Box", "Box/below", "Other")
    team.guest.okay("DELETEACL %s %s" % (team.name_of("Box"), team.bob.name))
    assert set(shared.mailboxes()) == {"Other"} and shared.find() == []
    team.guest.okay("DELETEACL %s %s" % (team.name_of("Other"), team.bob.name))
    assert team.others() == {} and names(team.guest) == ["INBOX"]
    team.guest.okay("SUBSCRIBE " + team.name_of("Box"))
    assert set(shared.mailboxes()) == {"Box", "below"} and shared.find() == [team.email]


def test_groups_and_logins_count_as_they_are_now(team, server):
    """The server ends the client's connections with each such change; the next is a new one."""
    group = "g" + team.bob.name
    put_into(server, team.bob, group)
    team.owner.okay("SETACL Box $%s lr" % group)
    team.home.http.close()
    shared = Shared(team.home, team.ann)
    assert shared.find() == [team.email]
    put_into(server, team.bob)
    shared.http.close()
    assert shared.refused("Email/query") == "accountNotFound"
    team.give("lr")
    assert Shared(team.home, team.ann).find() == [team.email]
    server.admin.passwd(team.bob.name, "another")
    again = Jmap(server, team.bob.name, team.bob.password)
    path = "/jmap/download/%s/B%s/file" % (shared.id, team.email[1:])
    assert again.request("GET", path)[0] == 401
    again.close()


def test_a_new_account_of_the_same_name_is_another(team, server, connect):
    shared = team.share("lr")
    server.admin.delete(team.ann.name)
    server.admin.add(team.ann.name, team.ann.password)
    connect(team.ann).okay("SETACL INBOX %s lr" % team.bob.name)
    assert shared.refused("Mailbox/get") == "accountNotFound"
    assert Shared(team.home, team.ann).id != shared.id


@pytest.mark.thorough
def test_public_mailboxes():
    s = serve("sharing: {accounts: [board]}\n").start()
    try:
        for name in ("board", "joe"):
            s.admin.add(name, "secret")
        board, joe = (Client(s.host, s.ports["imap"]) for _ in range(2))
        board.login("board", "secret")
        joe.login("joe", "secret")
        board.okay("SETACL INBOX anyone lr")
        program = Jmap(s, "joe", "secret")
        account, = (i for i, a in program.session()["accounts"].items() if a["name"] == "board")

        def call(name, **arguments):
            return program.call([name, {"accountId": account, **arguments}],
                                using=(CORE, MAIL))[0][1]
        inbox, = call("Mailbox/get")["list"]
        assert (inbox["role"], inbox["isSubscribed"]) == ("inbox", False)
        assert call("Mailbox/set", update={inbox["id"]: {"isSubscribed": True}})["updated"]
        assert "Shared/board/INBOX" in names(joe, 'LIST (SUBSCRIBED) "" *')
        for c in (board, joe, program):
            c.close()
    finally:
        assert s.stop() == 0
        s.remove()


@pytest.mark.slow
@pytest.mark.thorough
def test_what_a_guest_has_done_outlasts_a_kill_and_sharing_can_be_off():
    s = serve().start()
    try:
        def connect(account):
            c = Client(s.host, s.ports["imap"])
            c.login(account.name, account.password)
            return c

        def new_account(numbers=iter("12")):
            account = SimpleNamespace(name="a" + next(numbers), password="secret")
            s.admin.add(account.name, account.password)
            return account

        def restart():
            for c in (team.owner, team.guest, team.own.http, team.home.http):
                c.close()
            s.kill()
            s.start()
        team = Team(s, connect, new_account)
        shared = team.share(ALL)
        made = team.own.call("Mailbox/set", create={"a": {"name": "a", "parentId": team.box}},
                             update={team.box: {"name": "Bin", "role": "trash", "sortOrder": 4}})
        assert made["created"] and made["updated"]
        state = shared.call("Email/set", update={team.email: {"keywords/$seen": True}})["newState"]
        before = everything(team.own), state_of(team.own), everything(shared)
        restart()
        assert shared.call("Mailbox/set", ifInState=state)["newState"] == state
        assert (everything(team.own), state_of(team.own), everything(shared)) == before
        s.extra += "sharing: {with: nobody}\n"
        s.write_config()
        restart()
        assert team.others() == {} and shared.refused("Email/query") == "accountNotFound"
    finally:
        assert s.stop() == 0
        s.remove()


# --- what a guest sees

def test_nothing_is_seen_of_other_mailboxes(team):
    """Whatever is asked, a private mail is answered as one that there is not."""
    owner = team.owner
    owner.okay("CREATE Private/Secret")
    owner.okay("CREATE Private/Secret/Door")
    owner.okay("CREATE Bin (USE (\\Trash))")
    append(owner, letter("secret", "treasure", References="<shared@x>"), "Private/Secret")
    append(owner, letter("secret too", "treasure"), "Private/Secret/Door")
    owner.select("Box")
    owner.okay("COPY 1 INBOX")
    owner.select("INBOX")
    owner.okay("STORE 1 +FLAGS (private)")
    team.give("li", "Private/Secret/Door")
    team.give("l", "Bin")
    shared = team.share(ALL)
    secrets = team.own.get(team.own.find(text="treasure"), "threadId", "blobId")
    hidden = team.id_of("Private/Secret")

    boxes = shared.mailboxes()
    assert set(boxes) == {"Box", "Bin", "Private/Secret/Door"}
    assert {(m["role"], m["parentId"]) for m in boxes.values()} == {(None, None)}
    assert [m["totalEmails"] for _, m in sorted(boxes.items())] == [0, 1, 0]
    assert shared.call("Mailbox/get", ids=[hidden, hidden])["notFound"] == [hidden]
    email, = shared.get(shared.find(), "mailboxIds", "keywords", "threadId")
    assert (email["mailboxIds"], email["keywords"]) == ({team.box: True}, {})
    threads = shared.call("Thread/get", ids=list({s["threadId"] for s in secrets}))
    assert [t["emailIds"] for t in threads["list"]] == [[team.email]]
    for filter in ({"text": "treasure"}, {"inMailbox": hidden}, {"hasKeyword": "private"},
                   {"someInThreadHaveKeyword": "private"}, {"inMailboxOtherThan": [team.box]},
                   {"inMailbox": boxes["Private/Secret/Door"]["id"]}):
        assert shared.find(**filter) == [], filter
    for s in secrets:
        assert shared.call("Email/get", ids=[s["id"]])["notFound"] == [s["id"]]
        assert shared.call("SearchSnippet/get", emailIds=[s["id"]])["notFound"] == [s["id"]]
        assert shared.refused("Email/query", anchor=s["id"]) == "anchorNotFound"
        assert shared.call("Email/parse", blobIds=[s["blobId"]])["notFound"] == [s["blobId"]]
        assert get_status(shared, s["blobId"]) == get_status(shared, s["blobId"] + "-1") == 404
        assert why(shared.call("Email/set", destroy=[s["id"]]), "notDestroyed") == "notFound"
        into = {"mailboxIds": {team.box: True}}
        assert why(shared.call("Email/import", emails={"a": {"blobId": s["blobId"], **into}}),
                   "notCreated") == "invalidProperties"
        assert why(team.home.call("Email/copy", fromAccountId=shared.id,
                                  create={"a": {"id": s["id"], **into}}),
                   "notCreated") == "notFound"
        assert why(team.home.call("Blob/copy", fromAccountId=shared.id, blobIds=[s["blobId"]]),
                   "notCopied") == "notFound"
    r = shared.call("Mailbox/set", create={"a": {"name": "a", "parentId": hidden}},
                    update={hidden: {"name": "x"}}, destroy=[hidden])
    assert [why(r, "not" + kind) for kind in ("Created", "Updated", "Destroyed")] == [
        "invalidProperties", "notFound", "notFound"]

    state = state_of(shared)
    owner.okay("STORE 1 +FLAGS (\\Deleted)")
    owner.okay("EXPUNGE")
    append(owner, letter(), "Private/Secret/Door")
    owner.okay("DELETE Private/Secret")
    assert state_of(shared) == state
    append(owner, letter(), "Box")
    told = {kind: shared.call(kind + "/changes", sinceState=state) for kind in PROPERTIES}
    assert [len(told["Email"][what]) for what in ("created", "updated", "destroyed")] == [1, 0, 0]
    assert (told["Mailbox"]["updated"], told["Mailbox"]["destroyed"]) == ([team.box], [])
    assert told["Thread"]["updated"] == told["Thread"]["destroyed"] == []

    assert shared.call("Email/set", destroy=[team.email])["destroyed"]
    assert get_status(shared, "B" + team.email[1:]) == 404


def test_each_reader_has_read_something_else(team, server, connect, new_account):
    shared = team.share("lrs")
    third = new_account()
    team.owner.okay("SETACL Box %s lrs" % third.name)
    team.owner.okay("SETMETADATA Box (/shared/vendor/tidemark/seen own)")
    readers = [team.own, shared, Shared(Mail(server, third), team.ann)]
    for n, reader in enumerate(readers):
        states = [state_of(r) for r in readers]
        r = reader.call("Email/set", ifInState=states[n],
                        update={team.email: {"keywords/$seen": True}})
        assert r["updated"] and r["newState"] == state_of(reader) != states[n]
        assert reader.call("Email/changes", sinceState=states[n])["updated"] == [team.email]
        assert reader.call("Mailbox/changes", sinceState=states[n])["updated"] == [team.box]
        for k, other in enumerate(readers):
            assert (state_of(other) == states[k]) == (k != n)
            assert keywords(other, team.email) == ({"$seen"} if k <= n else set())
            assert other.mailboxes()["Box"]["unreadEmails"] == (k > n)
            assert other.find(inMailbox=team.box, notKeyword="$seen") == [team.email] * (k > n)
    team.guest.okay("SELECT " + team.name_of("Box"))
    state = state_of(shared)
    team.guest.okay("STORE 1 -FLAGS (\\Seen)")
    assert shared.call("Email/changes", sinceState=state)["updated"] == [team.email]
    assert (keywords(shared, team.email), keywords(team.own, team.email)) == (set(), {"$seen"})
    team.owner.okay("SETMETADATA Box (/shared/vendor/tidemark/seen common)")
    assert keywords(shared, team.email) == {"$seen"}
    readers[2].http.close()


def test_subscriptions_are_the_guests_own(team):
    team.owner.okay("SUBSCRIBE Box")
    shared = team.share("lrkx", "Box", "Box/a", "Box/a/b")
    boxes, state = shared.mailboxes(), state_of(shared)
    assert not any(m["isSubscribed"] for m in boxes.values())
    team.guest.okay("SUBSCRIBE " + team.name_of("Box/a/b"))
    assert boxes["b"]["id"] in shared.call("Mailbox/changes", sinceState=state)["updated"]
    assert shared.call("Email/changes", sinceState=state)["updated"] == []
    r = shared.call("Mailbox/set", ifInState=state_of(shared),
                    create={"c": {"name": "c", "parentId": team.box, "sortOrder": 0}},
                    update={boxes["a"]["id"]: {"name": "z", "isSubscribed": True}})
    assert r["newState"] == state_of(shared) and r["created"]["c"]["sortOrder"] > 0
    assert [n.split("/", 2)[2] for n in names(team.guest, 'LIST (SUBSCRIBED) "" Other*')] == [
        "Box/c", "Box/z", "Box/z/b"]
    assert {n for n, m in team.own.mailboxes().items() if m["isSubscribed"]} == {"Inbox", "Box"}
    r = shared.call("Mailbox/set", update={team.box: {"sortOrder": 3}},
                    create={"t": {"name": "t", "parentId": team.box, "role": "trash"}})
    assert why(r, "notUpdated") == why(r, "notCreated") == "forbidden"


# --- rights: each is tried by JMAP and by IMAP

def has_flag(t, flag):
    return flag in str(t.guest.okay("FETCH 1 FLAGS").all("FETCH")[-1].items["FLAGS"])


def imap_stores(flag):
    def run(t):
        return (t.guest.cmd("SELECT " + t.name_of("Box")).ok and
                t.guest.cmd("STORE 1 +FLAGS (%s)" % flag).ok and has_flag(t, flag.lstrip("\\")))
    return run


def jmap_updates(patch):
    return lambda t, s: s.call("Email/set", update={t.email: patch(t)})["updated"]


def imap_in_box(*commands):
    def run(t):
        return all(t.guest.cmd(c.format(box=t.name_of("Box"), top=t.name_of("Top"),
                                        below=t.name_of("Box/x"), moved=t.name_of("Top/Box"))).ok
                   for c in commands)
    return run


def jmap_imports(t, s):
    mail = {"blobId": s.upload(bytes(letter()))["blobId"], "mailboxIds": {t.box: True}}
    return s.call("Email/import", emails={"a": mail})["created"]


# By what myRights calls it: the rights of Box that it takes, how JMAP does it, and how IMAP does.
# The guest may do anything with Top.
DEEDS = {
    "mayReadItems": ("r", lambda t, s: s.call("Email/get", ids=[t.email])["list"],
                     imap_in_box("EXAMINE {box}")),
    "maySetSeen": ("rs", jmap_updates(lambda t: {"keywords/$seen": True}), imap_stores("\\Seen")),
    "maySetKeywords": ("rw", jmap_updates(lambda t: {"keywords": {"$flagged": True, "a": True}}),
                       imap_stores("\\Flagged")),
    "mayAddItems": ("i", jmap_imports,
                    lambda t: t.guest.cmd("APPEND %s " % t.name_of("Box"), wire(letter())).ok),
    "mayRemoveItems": ("rte", lambda t, s: s.call("Email/set", destroy=[t.email])["destroyed"],
                       imap_in_box("SELECT {box}", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")),
    "mayCreateChild": ("k", lambda t, s: s.call(
        "Mailbox/set", create={"a": {"name": "x", "parentId": t.box}})["created"],
        imap_in_box("CREATE {below}")),
    "mayRename": ("x", lambda t, s: s.call(
        "Mailbox/set", update={t.box: {"parentId": t.id_of("Top")}})["updated"],
        imap_in_box("RENAME {box} {moved}")),
    "mayDelete": ("x", lambda t, s: s.call(
        "Mailbox/set", destroy=[t.box], onDestroyRemoveEmails=True)["destroyed"],
        imap_in_box("DELETE {box}")),
    "copy": ("r", jmap_updates(lambda t: {"mailboxIds/" + t.id_of("Top"): True}),
             imap_in_box("EXAMINE {box}", "COPY 1 {top}")),
    "move": ("rte", jmap_updates(lambda t: {"mailboxIds": {t.id_of("Top"): True}}),
             imap_in_box("SELECT {box}", "MOVE 1 {top}")),
}


def begin_again(t, rights):
    for name in ("Box/x", "Box", "Top/Box"):
        t.owner.cmd("DELETE " + name)
    t.owner.okay("CREATE Box")
    append(t.owner, letter(), "Box")
    t.box = t.id_of("Box")
    t.email, = t.own.find(inMailbox=t.box)
    t.give(rights)


@pytest.mark.parametrize("deed", DEEDS)
def test_it_takes_the_same_rights_as_by_imap(team, deed):
    """The rights that it needs are enough, and all others do not make up for one of them."""
    needs, by_jmap, by_imap = DEEDS[deed]
    shared = team.share(ALL, "Top")
    for rights in ["l" + needs] + [ALL.replace(r, "") for r in needs]:
        may = rights == "l" + needs
        begin_again(team, rights)
        said = shared.mailboxes()["Box"]["myRights"]
        if deed in said and (deed == "mayReadItems" or "r" in rights or "r" not in needs):
            assert said[deed] == may, rights
        state = state_of(team.own)
        assert bool(by_jmap(team, shared)) == may, rights
        assert may or state_of(team.own) == state
        begin_again(team, rights)
        assert bool(by_imap(team)) == may, rights
        team.guest.cmd("UNSELECT")


def test_a_download_ends_with_the_right_to_read(team):
    append(team.owner, b"Subject: large\r\n\r\n" + (b"x" * 998 + b"\r\n") * 30000, "Box")
    team.share("lr", "Other")
    shared = team.share("lr")
    email, = shared.find(subject="large")
    http = shared.http.http
    http.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    http.request("GET", "/jmap/download/%s/B%s/file" % (shared.id, email[1:]),
                 headers=shared.http.headers)
    answer = http.getresponse()
    assert answer.status == 200 and answer.read(1000)
    team.give("l")
    with pytest.raises(IncompleteRead):
        answer.read()


def test_clients_that_go_away_leave_nothing_behind(team, server):
    shared = team.share(ALL)
    inbox = team.home.mailboxes()["Inbox"]["id"]
    calls = [["Blob/copy", {"accountId": team.home.id, "fromAccountId": shared.id,
                            "blobIds": ["B" + team.email[1:]]}, "0"],
             ["Email/copy", {"accountId": team.home.id, "fromAccountId": shared.id,
                             "create": {"a": {"id": team.email, "mailboxIds": {inbox: True}}}},
              "1"],
             ["Email/query", {"accountId": "A0-999999"}, "2"]]
    requests = [("POST", "/jmap/api", json.dumps({"using": [CORE, MAIL], "methodCalls": [call]}))
                for call in calls]
    requests += [("GET", "/.well-known/jmap", None), ("POST", "/jmap/upload/A0-999999", "x"),
                 ("GET", "/jmap/download/%s/B%s/file" % (shared.id, team.email[1:]), None),
                 ("GET", "/jmap/events?types=*&closeafter=no&ping=0", None)]
    before = server.admin.metrics()["tidemark_jmap_sessions"]
    for request in requests * 5:
        gone = Jmap(server, team.bob.name, team.bob.password, Content_Type="application/json")
        gone.http.request(*request, gone.headers)
        gone.http.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1" + b"\0" * 7)
        gone.close()
    wait_until(lambda: server.admin.metrics()["tidemark_jmap_sessions"] <= before, limit=30)
    assert shared.find() == [team.email]


def test_an_update_happens_whole_or_not_at_all(team):
    shared = team.share("lrs")
    r = shared.call("Email/set", update={team.email: {"keywords": {"$seen": True, "a": True}}})
    assert why(r, "notUpdated") == "forbidden" and keywords(shared, team.email) == set()
    team.share("lr", "Second")
    team.owner.select("Box")
    team.owner.okay("COPY 1 Second")
    r = shared.call("Email/set", update={team.email: {"keywords/$seen": True}})
    assert why(r, "notUpdated") == "forbidden" and r["oldState"] == r["newState"]


def test_keywords_that_may_not_be_set_are_left_out_and_told(team):
    team.share("lri", "Plain")
    team.share("li", "Door")
    shared = team.share(ALL)
    plain, door = team.id_of("Plain"), team.id_of("Door")
    r = shared.call("Email/set", update={team.email: {"keywords/a": True,
                                                      "mailboxIds": {plain: True}}})
    assert r["updated"] == {team.email: {"keywords": {}}}
    blob = shared.upload(bytes(letter("dropped")))
    assert blob["accountId"] == shared.id and shared.download(blob["blobId"])
    r = shared.call("Email/import", emails={
        name: {"blobId": blob["blobId"], "mailboxIds": {box: True}, "keywords": {"a": True}}
        for name, box in (("plain", plain), ("door", door))})
    assert r["created"]["plain"]["keywords"] == {} and r["newState"] == state_of(shared)
    assert team.own.find(inMailbox=door) == [r["created"]["door"]["id"]]
    team.give("lx", "Door")
    assert why(shared.call("Mailbox/set", destroy=[door]), "notDestroyed") == "mailboxHasEmail"


def test_a_state_is_a_condition_for_guests_too(team):
    shared = team.share(ALL)
    state = state_of(shared)
    append(team.owner, letter())  # where the guest does not see it
    claim = {"ifInState": state, "update": {team.email: {"keywords/mine": True}}}
    assert shared.call("Email/set", **claim)["oldState"] == state
    assert shared.refused("Email/set", **claim) == "stateMismatch"
    r = shared.call("Mailbox/set", destroy=[team.box], onDestroyRemoveEmails=True)
    assert r["destroyed"] == [team.box] and shared.refused("Mailbox/get") == "accountNotFound"


# --- changes

def test_other_rights_end_older_states(team):
    team.owner.okay("CREATE Old")
    shared = team.share("lr")
    for change in (lambda: team.give("lrs"), lambda: team.give("lr", "Old"),
                   lambda: team.give("", "Old")):
        state = state_of(shared)
        change()
        for kind in PROPERTIES:
            assert shared.refused(kind + "/changes", sinceState=state) == "cannotCalculateChanges"
        assert shared.refused("Email/queryChanges",
                              sinceQueryState=state) == "cannotCalculateChanges"
    state = state_of(shared)
    team.owner.okay("CREATE Box/new")  # all in it is new
    assert shared.call("Mailbox/changes", sinceState=state)["created"] == [team.id_of("new")]
    assert shared.refused("Email/changes",
                          sinceState=state_of(team.own)) == "cannotCalculateChanges"


@pytest.mark.parametrize("most", (2, *slow(None)))
def test_a_guest_that_asks_for_changes_has_what_is_there(team, seed, most):
    """Mail comes into the guest's sight and leaves it, and the guest reads some."""
    chance = random.Random(seed)
    meddler = Meddler(team.owner, chance)
    shared = team.share("lrs", "INBOX", "a/x/y")
    caches = [Cache(shared, kind) for kind in PROPERTIES]
    unread = Results(shared, "Email", filter={"notKeyword": "$seen"}, collapseThreads=True)
    for _ in range(12):
        for _ in range(chance.randrange(15)):
            meddler.step()
        team.guest.okay("SELECT " + team.name_of(chance.choice(("INBOX", "a/x/y"))))
        first, sign = chance.randrange(1, 9), chance.choice("+-")
        team.guest.okay("UID STORE %d:* %sFLAGS (\\Seen)" % (first, sign))
        assert {c.kind: c.catch_up(most) for c in caches} == everything(shared)
        unread.check()


def changed(stream):
    return json.loads(stream.next()["data"])["changed"]


def test_events_tell_of_others_accounts(team, server):
    program = Jmap(server, team.bob.name, team.bob.password)
    stream = Events(program, types="Email,EmailDelivery")
    stream.next()
    shared = team.share("lrs")
    while (news := changed(stream)).get(shared.id, {}).get("Email") != state_of(shared):
        pass
    append(team.owner, letter("private"))
    shared.call("Email/set", update={team.email: {"keywords/$seen": True}})
    event = stream.next()
    news = json.loads(event["data"])["changed"]
    assert news == {shared.id: {"Email": state_of(shared)}}
    program.close()
    stream.answer.close()
    append(team.owner, letter(), "Box")
    again = Jmap(server, team.bob.name, team.bob.password)
    news = changed(Events(again, after="state", last=event["id"], types="Email,EmailDelivery"))
    assert list(news) == [shared.id] and set(news[shared.id]) == {"Email", "EmailDelivery"}
    again.close()


# --- copies

def copy(target, source, email, mailbox, with_=None, **arguments):
    return target.call("Email/copy", fromAccountId=source.id, **arguments,
                       create={"a": {"id": email, "mailboxIds": {mailbox: True}, **(with_ or {})}})


def test_a_copy_is_the_same_mail(team):
    big = letter("big", "0123456789abcde\n" * 40000)
    append(team.owner, big, "Box", "(\\Flagged x)")
    shared, home = team.share("lr"), team.home
    email, = shared.find(subject="big")
    team.guest.okay("CREATE Second")
    inbox, second = (home.mailboxes()[name]["id"] for name in ("Inbox", "Second"))
    r = copy(home, shared, email, inbox, {"mailboxIds": {inbox: True, second: True}},
             ifFromInState=state_of(shared), ifInState=state_of(home))
    assert (r["fromAccountId"], r["newState"], r["notCreated"]) == (shared.id, state_of(home), None)
    facts = ("blobId", "threadId", "size")
    assert r["created"]["a"] == shared.get([email], *facts)[0] and "updated" not in r
    assert home.get([email], "keywords", "receivedAt") == shared.get([email], "keywords",
                                                                     "receivedAt")
    assert home.download(r["created"]["a"]["blobId"]) == bytes(big).replace(b"\n", b"\r\n")
    assert home.find(inMailbox=second, text="0123456789abcde") == [email]
    refusal = copy(home, shared, email, inbox)["notCreated"]["a"]
    assert (refusal["type"], refusal["existingId"]) == ("alreadyExists", email)

    other = {"keywords": {"y": True}, "receivedAt": "2020-01-02T03:04:05Z"}
    made = copy(home, shared, team.email, inbox, other)["created"]["a"]["id"]
    assert home.get([made], *other) == [{"id": made, **other}]


def test_copies_that_are_refused(team):
    shared, home = team.share("lrs"), team.home
    inbox = home.mailboxes()["Inbox"]["id"]
    create = {"a": {"id": team.email, "mailboxIds": {inbox: True}}}
    for arguments, error in (({"fromAccountId": home.id}, "invalidArguments"),
                             ({"fromAccountId": "A0-999999"}, "fromAccountNotFound"),
                             ({"ifFromInState": state_of(home)}, "stateMismatch"),
                             ({"ifInState": state_of(shared)}, "stateMismatch")):
        assert home.refused("Email/copy", create=create,
                            **{"fromAccountId": shared.id, **arguments}) == error
    for wrong in ({"subject": "x"}, {"mailboxIds": {team.box: True}}, {"id": None}):
        assert copy(home, shared, team.email, inbox,
                    wrong)["notCreated"]["a"]["properties"] == list(wrong)
    assert home.find() == []
    append(team.guest, letter())
    assert why(copy(shared, home, home.find()[0], team.box), "notCreated") == "forbidden"
    team.give("")
    assert home.refused("Email/copy", fromAccountId=shared.id,
                        create=create) == "fromAccountNotFound"


@pytest.mark.parametrize("rights", ("lrte", "lrs"))
def test_a_move_is_a_copy_and_a_destroy(team, rights):
    shared, home = team.share(rights), team.home
    create = {"a": {"id": team.email, "mailboxIds": {home.mailboxes()["Inbox"]["id"]: True}}}
    copied, destroyed = home.http.call(
        ["Email/copy", {"accountId": home.id, "fromAccountId": shared.id, "create": create,
                        "onSuccessDestroyOriginal": True,
                        "destroyFromIfInState": state_of(shared)}, "x"], using=(CORE, MAIL))
    assert copied[1]["created"] and home.find() == [team.email]
    assert (destroyed[0], destroyed[1]["accountId"], destroyed[2]) == ("Email/set", shared.id, "x")
    assert why(destroyed[1], "notDestroyed") == (None if rights == "lrte" else "forbidden")
    assert team.own.find() == ([] if rights == "lrte" else [team.email])


def test_a_blob_outlives_its_original(team):
    shared, home = team.share("lr"), team.home
    part, upload = "B%s-1" % team.email[1:], shared.upload(b"a file")["blobId"]
    r = home.call("Blob/copy", fromAccountId=shared.id, blobIds=[part, upload, part, "nothing"])
    assert why(r, "notCopied") == "notFound" and get_status(home, part) == 404
    team.give("")
    assert [home.download(r["copied"][b]) for b in (part, upload)] == [b"Good morning.\r\n",
                                                                       b"a file"]
    assert get_status(shared, part) == 404
