"""A cluster in which no node had everything is lost as a whole: what its nodes had saved becomes
one again, of whatever size."""
import json
import os
import signal
import subprocess

import pytest

from lib import imapc, moves
from lib.backups import next_second
from lib.clusters import ROOT, Account, Cluster
from lib.consolec import Console
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import Server, binary
from lib.variants import slow
from node_commands import ops

NODES, COPIES, PARTITIONS = 5, 3, 16
PEOPLE = 6
SCRIPT = b"keep;\r\n"
LARGE = "x" * 100 * 1024  # stands in bulk/


def restore(data, vaults, *options, wait=True):
    """What it said, and its last line; or the process."""
    sources = [word for vault in vaults for word in ("--from", str(vault))]
    p = subprocess.Popen([os.path.join(ROOT, "ops", "restore"), "--to", str(data), *sources,
                          *options], env=dict(os.environ, TIDEMARKD=binary()), text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if not wait:
        return p
    out, said = p.communicate(timeout=300)
    return p.returncode, said, json.loads(out.splitlines()[-1]) if out else None


class Person(Account):
    """Has something of everything that an account can have."""

    def furnish(self, cluster, friend):
        admin, page = cluster.admin(1), "/accounts/" + self.name
        admin.checked("PUT", page + "/quota", {"storage": 1 << 30, "messages": 1000})
        admin.checked("PUT", page + "/groups", {"groups": ["staff"]})
        made = admin.checked("POST", page + "/app-passwords", {"name": "phone"})
        self.phone = made["password"]
        c = cluster.connect(1, self)
        for command in ("CREATE Work", "SUBSCRIBE Work", "CREATE Old", "UNSUBSCRIBE Old",
                        "SETMETADATA Work (/private/comment \"mine\" /shared/comment \"ours\")",
                        "SETACL Work %s lr" % friend.name):
            c.okay(command)
        c.okay('SETMETADATA "" (/private/vendor/tidemark/sieve/list ',
               Lit(b"1 %d * mine\n" % len(SCRIPT), plus=True),
               " /private/vendor/tidemark/sieve/script/1 ", Lit(SCRIPT, plus=True), ")")
        for i in range(3):
            c.okay("APPEND Work (\\Seen $Mine%d) " % i,
                   Lit(simple_mail(subject="%s %d" % (self.name, i), body=LARGE * (i % 2)),
                       plus=True))
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=self.name), plus=True))
        c.select("Work")
        c.okay('STORE 1 ANNOTATION (/comment (value.priv "look"))')
        c.close()

    def picture(self, c, quota):
        """All that belongs to the account, but for UIDVALIDITYs and mod-sequences."""
        found = [quota]
        for command in ('LIST (SUBSCRIBED) "" *', 'LIST "" * RETURN (SPECIAL-USE SUBSCRIBED)',
                        'GETMETADATA (DEPTH infinity) "" (/private /shared)',
                        "GETMETADATA (DEPTH infinity) Work (/private /shared)", "GETACL Work"):
            found.append(sorted(map(repr, c.okay(command).untagged)))
        for folder in ("Work", "INBOX"):
            c.okay("EXAMINE " + folder)
            items = c.okay("FETCH 1:* (UID FLAGS INTERNALDATE EMAILID BODY.PEEK[]"
                           " ANNOTATION (/comment value))").by_number()
            for item in items.values():
                item["FLAGS"] = sorted(set(item["FLAGS"]) - {"\\Recent"})
            found.append(items)
        return found


def picture_of(person, connect, admin):
    quota = admin.checked("GET", "/accounts/%s/quota" % person.name)
    for password in (person.password, person.phone):
        c = connect(Account(person.name, password, None))
    return person.picture(c, quota)


def pictures(people, connect, admin):
    return {p.name: picture_of(p, connect, admin) for p in people}


def same(found, was):
    assert found.keys() == was.keys()
    for name, things in was.items():
        for now, before in zip(found[name], things):
            assert now == before


@pytest.fixture
def lost(make_cluster, tmp_path):
    """What is left of a cluster: backups, each where its node had put it; people, and all that
    they had."""
    cluster = make_cluster(NODES, partitions=PARTITIONS)
    people = []
    for _ in range(PEOPLE):
        a = cluster.account()
        people.append(Person(a.name, a.password, a.owner))
    for i, person in enumerate(people):
        person.furnish(cluster, people[i - 1])
    cluster.wait_healthy()
    was = pictures(people, lambda a: cluster.connect(2, a), cluster.admin(2))
    validity = {p.name: int(cluster.connect(3, p).select().codes()["UIDVALIDITY"][0])
                for p in people}
    vaults = []
    for node in cluster.ids():
        vaults.append(tmp_path / ("backup%d" % node))
        subprocess.run([os.path.join(ROOT, "ops", "backup"), "--to", vaults[-1], "--admin",
                        cluster.nodes[node]["admin"]], check=True, timeout=300,
                       stdout=subprocess.DEVNULL)
    cluster.end()
    return vaults, people, was, validity


@pytest.mark.slow
def test_all_accounts_come_back_on_one_node_and_on_three(lost, tmp_path):
    vaults, people, was, validity = lost
    data = tmp_path / "data"

    code, said, _ = restore(data, vaults[:NODES - COPIES])
    assert code != 0 and "3 (127.0.0.1), 4" in said and not data.exists()
    p = restore(data, vaults, wait=False)
    p.stderr.readline()  # it has begun
    p.send_signal(signal.SIGKILL)
    p.communicate()
    code, said, r = restore(data, vaults)
    assert code == 0, said
    assert r["nodes"] == NODES and not r["problems"]

    new = Cluster(3, data=data)
    try:
        same(pictures(people, lambda a: new.connect(3, a), new.admin(2)), was)
        new.wait_healthy()
        new.close_clients()
        new.ops("down")
        new.ops("up")  # it is a cluster as any other from then on
        new.wait_healthy()
    finally:
        new.end()

    alone = Server()
    os.rename(data, alone.data)
    try:
        alone.start()

        def connect(a):
            c = imapc.Client(alone.host, alone.ports["imap"])
            c.login(a.name, a.password)
            return c
        same(pictures(people, connect, alone.admin), was)
        for p in people:
            assert int(connect(p).select().codes()["UIDVALIDITY"][0]) > validity[p.name]
            assert moves.unique_ids(alone, p) == {1: "%08x%08x" % (1, validity[p.name])}
        assert alone.stop() == 0
    finally:
        alone.remove()


@pytest.mark.ci
@pytest.mark.parametrize("copies", [3, *slow(2)])
def test_a_restored_cluster_keeps_later_revocations_on_every_node(make_cluster, tmp_path, copies):
    """With two copies, no node's backup has all partitions. The first backups are of empty ones,
    so the replayed logs begin with their first entries, which a new replica must not use."""
    def back_up():
        cluster.wait_healthy()
        for node in cluster.ids():
            ops(cluster, node, "backup", "--to", vault)

    def console(of, node):
        return Console(int(of.nodes[node]["console"].rpartition(":")[2]))

    cluster, vault = make_cluster(partitions=4, options=["copies: %d" % copies]), tmp_path / "vault"
    back_up()
    admin, users = cluster.admin(1), [cluster.account() for _ in range(6)]
    token = admin.checked("POST", "/tokens", {"name": "stolen", "rights": "all"})["token"]
    for user in users:
        cluster.connect(1, user).okay("SETACL INBOX demo lr")
    session = console(cluster, 1).login("demo", "demo")
    moment = next_second()
    back_up()
    admin.checked("DELETE", "/tokens/stolen")
    for user in users:
        cluster.connect(2, user).okay("DELETEACL INBOX demo")
        admin.checked("PUT", "/accounts/" + user.name, {"password": "changed"})
    admin.delete(users[0].name)
    back_up()
    cluster.close_clients()
    code, said, result = restore(tmp_path / "data", [vault], "--at", moment)
    assert code == 0 and result["returned_accounts"] == [users[0].name], said

    new = make_cluster(3, data=tmp_path / "data")
    new.wait_healthy()
    session.port = console(new, 2).port
    assert not session.is_signed_in()
    new.kill(1)
    assert console(new, 2).status("POST", "/session", {"token": token}) == 401
    for user in users:
        c = new.connect(3, Account(user.name, "changed", None))
        assert "demo" not in repr(c.okay("GETACL INBOX").untagged)
