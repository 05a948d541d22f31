"""In a terminal, every command answers in text, and removes nothing that looks like a query.
Scripts get what they have always got."""
import argparse
import ast
import json
import os
import re
import shlex
import shutil
from pathlib import Path

import pytest

from lib.backups import SOON, Place, append, expunge, next_second, share_of
from lib.cold_stores import cold_section, file_store
from lib.consolec import Console
from lib.domain_keys import certificate, dkim_key
from lib.ports import free_ports
from lib.server import ROOT, Server, binary
from lib.standbys import LISTEN
from lib.terminals import in_terminal, tidemark_in_terminal
from tidemark import messages
from tidemark.account import busy
from tidemark.cli.table import commands, load
from tidemark.migrate import here

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

NOBODY = 65534
# A line that begins as JSON does, or an output that is empty or only a number.
JSON = re.compile(r'(^|\x1b\[K)[\[{]([]"{}]|$)|\A[\d\s]*\Z', re.M)
PRINTS_JSON = re.compile(r"(\w+\.)?print_json\(|json\.dump\(.*stdout|"
                         r"(print|sys\.stdout\.write)\(.*(json\.dumps|clean_json|\.text)\(")

# Each line is a command, and after "->" a part of its output. The commands run in this order.
QUICK = """
domain add a.example -> active
domain set a.example --max-accounts 9 -> 0 of 9
domain list -> 1 domain
domain show a.example -> a.example
domain sending a.example -> Sending limits
domain suspend a.example -> suspended
domain resume a.example -> active
domain usage -> a.example
domain dkim a.example -> DKIM
domain import-dkim a.example --selector old --key dkim.pem -> Imported 1 DKIM key
domain upload-certificate --certificate tls.pem --key tls.pem -> mail.a.example
domain certificates a.example -> mail.a.example
domain delete-certificate a.example mail.a.example -> Deleted
domain upload-certificate --certificate other.pem --key other.pem --if-hosted -> Skipped
domain dns a.example --config tidemarkd.yaml -> MX
account add ann --no-password -> Created the account ann.
account passwd ann --password plum-tree-42x -> Changed the password
account import accounts.txt --dry-run -> nothing was changed
account import accounts.txt -> Accounts: 1 added
account app-password ann -> no application passwords
account app-password ann --new phone -> only this once
account app-password ann -> phone
account app-password ann --revoke phone -> Revoked
account secure ann -> New password
account review ann -> no forwarding
account kick ann -> Ended all sessions
account groups ann staff -> groups: staff
account networks ann ::1 -> only from: ::1
account second-factor ann -> no second factor
account provider-link ann -> not linked
account role ann support -> the role support
account role ann -> the role support
account block ann -> Blocked
account unblock ann -> Unblocked
account scope ann send-only -> only send
account scope ann -> only send
account addresses ann info@a.example -> info@a.example
account addresses ann -> info@a.example
account forward ann -> does not forward
account vacation ann --message Away --last-day 2099-01-01 -> Set the vacation reply
account vacation ann -> is on until 2099-01-02 00:00
account vacation ann --off -> Turned off
account names ann INBOX. -> Changed
account names ann -> INBOX.Lists.C (set for this account)
account keep-deleted ann 3 -> Changed
account keep-deleted ann -> for 3 days
account queue ann on -> ann is a queue
account queue ann off -> ann is not a queue
account queue ann -> ann is not a queue
account quota ann --storage 5G -> 5.0 GB  set for this account
account quota ann 6G -> 6.0 GB  set for this account
account quota ann --clear -> the server's default
account quota ann -> mailboxes
account limits ann --commands 2000 -> 2,000
account limits ann -> traffic per day
account sending ann -> Sending limits
account show ann -> Folders
account list -> 3 accounts
account busy -> no clients
alias add info@a.example ann -> goes to: ann
alias set info@a.example joe -> goes to: joe
alias show info@a.example -> joe
alias import aliases.txt -> Aliases: 1 added
alias list -> 2 aliases
alias delete info@a.example -> Deleted
account rename ann anna -> Renamed
account release ann -> Released
account detach anna -> a local account
account rebind anna -> Rebound 1 account
account confirm-departures -> of 0 accounts
account set-aside anna anna.old -> is free
account rename anna.old anna -> Renamed
account delete anna --yes -> Deleted
domain delete a.example --yes -> Deleted
token list -> no tokens
token add robot read -> only this once
token delete robot -> Deleted
audit -> robot
"""
SLOW = """
sieve list joe -> no scripts
sieve put joe main -> Stored
sieve activate joe main -> Activated
sieve get joe main -> keep;
sieve activate joe '' -> no active script
sieve delete joe main -> Deleted
account forward joe far@b.example --no-copy -> keeps no copy
account forward joe -> far@b.example
account forward joe --off -> does not forward
trace joe -> INBOX
export joe --to maildir:{0}/exported/%u -> Copied 1 new message
import joe --from maildir:{0}/exported/%u --dry-run -> dry run
account create eve --no-password -> Created
import eve --from maildir:{0}/exported/joe -> Tidemark has
backup --to backup --check -> complete and undamaged
offsite init -> Created the repository
offsite copy --from backup -> copied the backups
offsite list -> NEWEST BACKUP
offsite restore --to fetched -> fetched the backups
offsite forget --legacy -> deleted 0 snapshots
restore --from backup --list -> :
restore --from backup --to restored -> now contains
check --data restored -> The data is consistent
undelete joe --from backup -> recovered 1
rescue restored -> compared
cold status --from backup -> store
cold check --from backup -> no problems found
verify --user joe --password secret --only claims --clients 2 --seconds 1 -> no violations
standby token -> enter this token
standby resume -> accepts changes
standby remove -> no standby
account delete joe --yes -> Deleted
account erase joe -> erased
"""
TRIAL = """
run --detach --imap {0} --imaps {1} --lmtp {2} --admin {3} --managesieve {4} -> Stop it with
stop -> stopped the server
"""
CLUSTER = """
cluster up --nodes 3 --etcd 1 --partitions 4 --base-port {0} -> Stop it with
cluster status -> 3 nodes
cluster owner --account demo -> leads the partition of demo
cluster finalize -> Finalized
node status --admin 127.0.0.1:{1} -> 3 nodes
node report --admin 127.0.0.1:{1} -> > FILE
node balance --admin 127.0.0.1:{1} -> balances by size
node weight auto --admin 127.0.0.1:{1} -> Set the weight of node 1.
node finalize --admin 127.0.0.1:{1} -> Finalized
cluster rotate-key -> was replaced
cluster restart --node 2 -> Restarted node 2.
node set-aside --node 2 --admin 127.0.0.1:{1} -> is set aside
node set-aside --undo --node 2 --admin 127.0.0.1:{1} -> is not set aside
cluster add -> Added node 4.
node drain --node 4 --admin 127.0.0.1:{1} -> holds no partitions
cluster drain --node 4 -> holds no partitions
cluster remove --node 4 -> Removed node 4.
cluster pause --node 3 -> Paused node 3.
cluster resume --node 3 -> Resumed node 3.
cluster stop --node 3 -> Stopped node 3.
cluster start --node 3 -> Started node 3.
cluster kill --etcd 1 -> Killed etcd member 1.
cluster recover -> Rebuilt etcd
cluster down -> the cluster is stopped
"""
# These need no row. test_json_is_printed_only_by_the_shared_function covers them too.
NOT_RUN = {"status", "scrub", "standby status",  # test_samples.py runs them
           "node", "standby switch", "standby promote", "standby resync",  # change the machine
           "bench",  # takes minutes
           "mta"}  # prints configuration files


def rows(table: str) -> list[tuple[list[str], str]]:
    return [(shlex.split(call), expected) for line in table.splitlines() if line
            for call, expected in [line.split(" -> ", 1)]]


def verb_of(words: list[str]) -> str:
    return words[1] if load(words[0]).has_verbs else ""


def assert_text(words: list[str], expected: str, typed: str = "") -> None:
    shown, code = tidemark_in_terminal(*words, typed=typed)
    assert code == 0 and expected in shown and not JSON.search(shown), (words, shown)


def run_table(place: Place, table: str, sieve_port: int = 0) -> None:
    ports = {"--admin": place.server.ports["admin"], "--server": place.server.ports["imap"],
             "--sieve": sieve_port}
    for words, expected in rows(table):
        command = load(words[0])
        known = command.options_of(command.verb(verb_of(words)))
        addresses = ["%s=127.0.0.1:%d" % pair for pair in ports.items() if pair[0] in known]
        assert_text(words + addresses, expected, "keep;\n" if "put" in words else "")


def test_every_verb_is_in_a_table():
    covered = {(words[0], verb_of(words)) for words, _ in rows(QUICK + SLOW + TRIAL + CLUSTER)}
    for name, command in commands().items():
        for verb in command.verbs:
            assert (name, verb.name) in covered or {name, name + " " + verb.name} & NOT_RUN


@pytest.mark.parametrize("place", [{"extra": "partitions: 4\n"}], indirect=True, ids=[""])
def test_administration_answers_in_text(place, monkeypatch):
    monkeypatch.chdir(place.server.folder)
    monkeypatch.setattr(busy, "SECONDS", 0.01)
    Path("dkim.pem").write_text(dkim_key()[0])
    Path("tls.pem").write_text("".join(certificate("mail.a.example").values()))
    Path("other.pem").write_text("".join(certificate("mail.b.example").values()))
    Path("accounts.txt").write_text("eve:{PLAIN}plum-tree-42x\n")
    Path("aliases.txt").write_text("sales@a.example joe\n")
    run_table(place, QUICK)


@pytest.mark.slow
def test_the_other_commands_answer_in_text(tmp_path, monkeypatch):
    if not Path(binary()).with_name("tidemark-sieve").exists() or not shutil.which("restic"):
        pytest.skip("needs tidemark-sieve and restic")
    monkeypatch.setenv("RESTIC_REPOSITORY", str(tmp_path / "repository"))
    monkeypatch.setenv("RESTIC_PASSWORD", "secret")
    port, unused_relay = free_ports(2)
    place = Place(extra='partitions: 4\nsieve: {enabled: true}\n'
                  'managesieve: {listen: "127.0.0.1:%d"}\n' % port + LISTEN
                  + 'sending: {relay: "smtp://127.0.0.1:%d"}\n' % unused_relay
                  + cold_section({"main": file_store(str(tmp_path))}))
    try:
        monkeypatch.chdir(place.server.folder)
        if os.geteuid() == 0:  # An export must not belong to root.
            os.chmod(".", 0o755)
            os.mkdir("exported")
            os.chown("exported", NOBODY, NOBODY)
        with place.client() as c:
            append(c, ["deleted", "kept"])
            place.ops("backup")
            expunge(c, "1")
        run_table(place, SLOW.format(place.server.folder), port)
    finally:
        place.server.remove()


@pytest.mark.slow
def test_a_cluster_answers_in_text(tmp_path):
    base = free_ports(50)[0]
    try:
        for words, expected in rows(CLUSTER.format(base, base + 13)):
            assert_text(words + ["--dir", str(tmp_path / "c")] * (words[0] == "cluster"), expected)
    finally:
        tidemark_in_terminal("cluster", "down", "--dir", tmp_path / "c")


def test_stop_needs_no_argument_after_a_run_without_data(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    try:
        for words, expected in rows(TRIAL.format(*free_ports(5))):
            assert_text(words, expected)
    finally:
        assert tidemark_in_terminal("stop", "--data", "tidemark-data")[1] == 1


def unguarded_json(node: ast.AST) -> list[int]:
    """Returns the lines that print JSON or a response of the server without testing for --json."""
    if isinstance(node, ast.If) and re.fullmatch(r"[\w.]+[._]json", ast.unparse(node.test)):
        return [line for child in node.orelse for line in unguarded_json(child)]
    if isinstance(node, ast.Expr):
        return [node.lineno] if PRINTS_JSON.match(ast.unparse(node)) else []
    return [line for child in ast.iter_child_nodes(node) for line in unguarded_json(child)]


def test_json_is_printed_only_by_the_shared_function():
    package = Path(ROOT, "ops", "python", "tidemark")
    found = {str(path.relative_to(package)) for path in package.rglob("*.py")
             if re.search(r"print_json|json\.dump|\.text\(", text := path.read_text())
             and re.search(r"\bprint(_json)?\(|stdout", text)
             and unguarded_json(ast.parse(text))}
    assert found == {"messages.py", "output.py",
                     "dashboard.py", "bench/measured.py"}  # These two are not commands.


@pytest.fixture
def run_account(server, account):
    return lambda verb, *words, **how: tidemark_in_terminal(
        "account", verb, account.name, *words, "--admin", "127.0.0.1:%d" % server.ports["admin"],
        **how)


@pytest.mark.parametrize("verb, value", [("networks", "192.0.2.0/24"), ("groups", "staff")])
def test_a_list_is_shown_in_a_terminal_and_emptied_by_a_script(server, account, run_account,
                                                               tmp_path, verb, value):
    def stored():
        return server.admin.checked("GET", "/accounts/" + account.name)[verb]

    run_account(verb, value)
    assert value in run_account(verb)[0]
    assert json.loads(run_account(verb, "--json")[0]) == {"name": account.name, verb: [value]}
    assert run_account(verb, value, "--clear")[1] == 1
    assert stored() == [value]
    piped = tmp_path / "stdout"
    for words, how in (["--clear"], {}), ([], {"stdin": os.devnull}), ([], {"stdout": piped}):
        run_account(verb, value)
        shown, code = run_account(verb, *words, **how)
        assert code == 0 and stored() == []
        assert ("They were: " + value in shown) == bool(how), shown
    assert piped.read_text() == '{"name":"%s","done":"changed"}\n' % account.name


def test_only_a_terminal_must_confirm_a_deletion(server, account, run_account):
    def exists():
        return server.admin.request("GET", "/accounts/" + account.name)[0] == 200

    for typed in "", "\n", "no\n":
        shown, code = run_account("delete", typed=typed)
        assert code == 1 and "with 0 messages" in shown and exists(), shown
    for how in {"typed": "yes\n"}, {"stdin": os.devnull}, {"stdout": os.devnull}:
        assert run_account("delete", **how)[1] == 0 and not exists()
        server.admin.add(account.name, account.password)


@pytest.mark.parametrize("place", [{"extra": "partitions: 1\n"}], indirect=True, ids=[""])
def test_a_shorter_retention_must_be_confirmed_if_it_destroys_mail(place):
    def keep_deleted(*words, **how):
        return tidemark_in_terminal("account", "keep-deleted", "joe", *words, "--admin",
                                    "127.0.0.1:%d" % place.server.ports["admin"], **how)

    assert keep_deleted("9")[1] == 0
    with place.client() as c:
        append(c, ["one", "two"])
        expunge(c, "1:2")
    for days, which in ("0", "all of them"), ("3", "exceed 3 days"), ("default", "default period"):
        shown, code = keep_deleted(days, typed="no\n")
        assert code == 1 and "2 recoverable messages" in shown and which in shown, shown
    assert "for 9 days" in keep_deleted()[0]
    assert [keep_deleted("10")[1], keep_deleted("8", "--yes")[1],
            keep_deleted("7", stdin=os.devnull)[1], keep_deleted("0", typed="yes\n")[1]] == [0] * 4


@pytest.mark.parametrize("place", [{"extra": "partitions: 1\n"}], indirect=True, ids=[""])
def test_marking_a_queue_must_be_confirmed_if_it_destroys_mail(place):
    def queue(*words, **how):
        return tidemark_in_terminal("account", "queue", "joe", *words, "--admin",
                                    "127.0.0.1:%d" % place.server.ports["admin"], **how)

    for words, how in ((), {"typed": "yes\n"}), (("--yes",), {"stdin": os.devnull}):
        place.server.admin.checked("PUT", "/accounts/joe/keep-deleted", {"days": 9})
        with place.client() as c:
            append(c, ["one", "two"])
            expunge(c, "1:*")
        shown, code = queue("on", typed="no\n")
        assert code == 1 and "2 recoverable messages" in shown, shown
        shown, code = queue("on", stdin=os.devnull)
        assert code == 1 and "--yes" in shown and "not a queue" in queue()[0], shown
        assert queue("on", *words, **how)[1] == 0 and "joe is a queue" in queue()[0]
        assert queue("off")[1] == 0


@pytest.mark.parametrize("place", [{"extra": "partitions: 1\n"}], indirect=True, ids=[""])
def test_expiring_backups_must_be_confirmed(place):
    def backup(*words, **how):
        return tidemark_in_terminal("backup", "--to", place.vault, *words, "--admin",
                                    "127.0.0.1:%d" % place.server.ports["admin"], **how)

    for _ in range(2):
        assert backup("--keep", "1")[1] == 0
    next_second()
    shown, code = backup("--keep", SOON, typed="no\n")
    assert code == 1 and "2 of this node's 2 backups" in shown, shown
    assert len(share_of(place).times()) == 2
    for words, how in ((), {"typed": "yes\n"}), (("--yes",), {}), ((), {"stdin": os.devnull}):
        next_second()
        assert backup("--keep", SOON, *words, **how)[1] == 0 and len(share_of(place).times()) == 1


def test_deleting_a_domain_states_how_much_mail_it_has(server):
    server.admin.checked("POST", "/domains", {"name": "doomed.example"})
    for typed, expected in ("\n", 1), ("doomed.example\n", 0):
        shown, code = tidemark_in_terminal("domain", "delete", "doomed.example", "--admin",
                                           "127.0.0.1:%d" % server.ports["admin"], typed=typed)
        assert code == expected and "0 accounts with 0 messages" in shown, shown


def test_tokens_are_named_and_revoked_only_with_consent():
    def run(*words, typed=""):
        shown, code = tidemark_in_terminal(*words, "--admin", "127.0.0.1:%d" % admin.port,
                                           typed=typed)
        assert code == 0, shown
        return shown, [token["name"] for token in admin.checked("GET", "/tokens")["tokens"]]

    def create_token(by, name):
        Console(port).login(by).call("POST", "/tokens", {"name": name, "rights": "all"})

    port, = free_ports(1)
    server = Server(extra='partitions: 1\nconsole: {listen: "127.0.0.1:%d"}\n' % port).start()
    try:
        admin = server.admin
        admin.checked("POST", "/domains", {"name": "a.example"})
        for name in "ann@a.example", "bob@a.example", "eve":
            admin.add(name, "pw")
            admin.checked("PUT", "/accounts/%s/role" % name, {"role": "operator"})
            create_token(name, name[:3])
        for typed, left in ("\n", ["ann", "bob", "eve"]), ("yes\n", ["bob", "eve"]):
            shown, tokens = run("account", "block", "ann@a.example", typed=typed)
            assert "Revoke the token ann" in shown and tokens == left, shown
        shown, tokens = run("domain", "delete", "a.example", typed="a.example\nyes\n")
        assert "Revoke the token bob" in shown and tokens == ["eve"], shown
        admin.checked("POST", "/accounts/eve/rename", {"name": "eva"})
        assert "the token eve was created by eve" in run("account", "release", "eve")[0]
    finally:
        server.stop()
        server.remove()


def test_a_terminal_asks_for_a_new_password_twice(monkeypatch):
    answers = iter(["plum", "plum", "plum", "plun"])
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("getpass.getpass", lambda *_: next(answers))
    assert messages.read_new_password("password") == "plum"
    with pytest.raises(messages.Usage, match="differ"):
        messages.read_new_password("password")


@pytest.mark.parametrize("place", [{"extra": "partitions: 1\n"}], indirect=True, ids=[""])
def test_commands_find_the_imap_port_of_the_server_at_admin(place, tmp_path):
    admin = "--admin", "127.0.0.1:%d" % place.server.ports["admin"]
    with place.client() as c:
        append(c, ["deleted"])
        assert tidemark_in_terminal("backup", "--to", tmp_path, *admin)[1] == 0
        expunge(c, "1")
    undelete = "undelete", "joe", "--from", tmp_path, *admin
    shown, code = tidemark_in_terminal(*undelete, "--server", "127.0.0.1:%d" % free_ports(1)[0])
    assert code == 1 and "Connection refused" in shown and "Errno" not in shown, shown
    assert_text(list(undelete), "recovered 1")
    assert tidemark_in_terminal("scrub", "status", *admin)[1] == 0


def test_the_default_imap_port_still_serves_behind_a_port_mapping(server, monkeypatch):
    mapped = "127.0.0.1:%d" % server.ports["imap"]
    monkeypatch.setattr(here, "IMAP_DEFAULT", mapped)
    monkeypatch.setattr(here, "imap_address", lambda *_: "127.0.0.1:%d" % free_ports(1)[0])
    options = argparse.Namespace(admin="127.0.0.1:%d" % server.ports["admin"], token="",
                                 insecure=False, server=mapped)
    assert here.Here(options).server == mapped


def test_a_run_of_the_load_generator_is_one_line_of_text(tmp_path, monkeypatch):
    result = {"mode": "noop", "clients": 8, "per_second": 1234.5, "p50_us": 1, "p99_us": 2,
              "max_us": 3, "opening": {}, "lost": 1, "ok": False}
    generator = tmp_path / "bench"
    generator.write_text("#!/bin/sh\necho '%s'\nexit 1\n" % json.dumps(result))
    generator.chmod(0o755)
    monkeypatch.setenv("BENCH", str(generator))
    command = os.path.join(ROOT, "ops", "bench"), "noop", "--server", "unused:1"
    assert in_terminal(*command) == ("noop: clients 8, per second 1,234.5, p50 1 µs, p99 2 µs, "
                                     "max 3 µs, lost 1; WRONG RESULTS\n", 1)
    assert json.loads(in_terminal(*command, "--json")[0]) == result
