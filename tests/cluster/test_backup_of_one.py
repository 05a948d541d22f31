"""What one of three nodes has saved comes back: an account into the cluster, or everything as a
node that is alone."""
import contextlib
import dataclasses
import os
import shutil
import subprocess
import time
import urllib.request

import pytest

from accidents import Copy
from lib import imapc
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import Server
from lib.waiting import wait_until
from node_commands import ops
from tidemark.backup.positions import HEADER_BYTES, SLOT
from tidemark.backup.vault import Vault

MESSAGES = 5
COMPARISONS, ROUNDS_MAX = 3, 20


def test_a_follower_copies_what_was_just_acknowledged(cluster):
    """It learns of a commit only with the leader's next tick."""
    def copied_seq(node):
        admin = cluster.admin(node)
        admin.checked("POST", "/copy")
        wait_until(lambda: admin.checked("GET", "/copy")["state"] == "ready")
        with open(os.path.join(cluster.data(node), "copy", "marks"), "rb") as f:
            f.seek(HEADER_BYTES + 2 * partition * SLOT.size)
            seq = max(SLOT.iter_unpack(f.read(2 * SLOT.size)))[2]
        admin.checked("DELETE", "/copy")
        return seq

    def version():
        cluster.wait_healthy()
        return cluster.status()["partitions"][partition]["version"]
    a = cluster.account()
    partition = cluster.admin(1).checked("GET", "/cluster/owner/" + a.name)["partition"]
    c, compared = cluster.connect(a.owner, a), 0
    for _ in range(ROUNDS_MAX):
        in_version, before = version(), max(map(copied_seq, cluster.ids()))
        c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        after = copied_seq(cluster.others(a.owner)[0])
        if version() == in_version:  # Otherwise a stall may have removed the follower.
            assert after > before
            compared += 1
        if compared == COMPARISONS:
            break
    else:
        pytest.skip("cannot judge: the configuration was stable in only %d rounds" % compared)


@pytest.mark.slow
def test_an_account_and_everything(cluster, tmp_path):
    vault, data = tmp_path / "backup", tmp_path / "data"
    a = cluster.account()
    c = cluster.connect(1, a)
    for i in range(MESSAGES):
        c.okay("APPEND INBOX ", Lit(simple_mail(subject="mail %d" % i), plus=True))
    cluster.wait_healthy()
    for node in (2, 3):  # each has a folder of its own
        ops(cluster, node, "backup", "--to", vault)
    assert len([n for n in os.listdir(vault) if n.startswith("node")]) == 2
    c.select()
    c.okay("STORE 1:* +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    r = ops(cluster, 1, "undelete", a.name, "--from", vault, "--server", cluster.nodes[1]["imap"])
    assert r["added"] == MESSAGES
    assert len(c.okay("SEARCH ALL").search()) == MESSAGES
    ops(cluster, 2, "backup", "--to", vault)
    ops(cluster, 2, "restore", "--to", data, "--from", vault)
    alone = Server()
    try:
        os.rename(data, alone.data)
        alone.start()
        with imapc.Client(alone.host, alone.ports["imap"]) as c:
            c.login(a.name, a.password)
            assert c.select().one("EXISTS").number == MESSAGES
        assert alone.stop() == 0
    finally:
        alone.remove()


@pytest.mark.ci
def test_the_newest_backup_may_be_that_of_a_node_that_was_cut_off(cluster, tmp_path):
    """Node 1 appears to save its old state last, and to believe that it has every partition."""
    vault, a = tmp_path / "backup", cluster.account(owner=1)
    ops(cluster, 1, "backup", "--to", vault)
    share, = Vault(str(vault)).shares()
    cluster.restart(1)
    cluster.wait_spread()
    cluster.connect(2, a).okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    cluster.admin(2).passwd(a.name, "changed-later")
    cluster.connect(2).login(a.name, "changed-later")
    at = max(ops(cluster, node, "backup", "--to", vault)["time"] for node in (2, 3))
    share.add(dataclasses.replace(share.run(share.times()[-1]), begun=at, time=at + 1, missing=0))
    cluster.admin(2).delete(a.name)
    ops(cluster, 2, "restore", a.name, "--into", "--from", vault,
        "--server", cluster.nodes[2]["imap"])
    alone = Server()
    try:
        ops(cluster, 2, "restore", "--to", alone.data, "--from", vault)
        alone.start()
        for c in cluster.connect(2), imapc.Client(alone.host, alone.ports["imap"]):
            c.login(a.name, "changed-later")
            assert c.select().one("EXISTS").number == 1
    finally:
        alone.remove()


@contextlib.contextmanager
def running(node):
    with open(node.path("log"), "w+") as log:
        p = subprocess.Popen(node.command(), env=node.cluster.env, stdout=log, stderr=log)
        try:
            for _ in range(600):
                if p.poll() is not None or http_ok(node.imap + 3):
                    break
                time.sleep(0.1)
            yield
        finally:
            p.terminate()
            code = p.wait(60)
            log.seek(0)
            assert code == 0, log.read()[-2000:]


def http_ok(port):
    try:
        return urllib.request.urlopen("http://127.0.0.1:%d/readyz" % port, timeout=5).status == 200
    except OSError:
        return False


def test_everything_begins_a_new_cluster(cluster, tmp_path):
    """Its partitions go on above the versions that they had, which rise with each move."""
    a = cluster.account()
    cluster.restart(a.owner)
    cluster.wait_healthy()
    cluster.connect(1, a).okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    owner = cluster.owner(a.name)  # the others may get it a moment later
    ops(cluster, owner, "backup", "--to", tmp_path / "backup")
    ops(cluster, owner, "restore", "--to", tmp_path / "mail", "--from", tmp_path / "backup")
    new = Copy(cluster, owner, tmp_path, copied=False)
    with open(new.path("mail/node")) as f:
        said = dict(line.split() for line in f)
    new.run("--create-cluster", said["cluster"], "--nodes", 1, "--partitions", said["partitions"])
    with running(new), imapc.Client("127.0.0.1", new.imap) as c:
        c.login(a.name, a.password)
        c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        assert c.select().one("EXISTS").number == 2


@pytest.mark.slow
def test_nodes_that_have_only_a_part(make_cluster, tmp_path):
    """No mail is lost in silence; and each account comes back from whoever had it."""
    vault, data = tmp_path / "backup", tmp_path / "data"
    cluster = make_cluster(options=["copies: 2"])
    made = [cluster.account() for _ in range(6)]
    for a in made:
        c = cluster.connect(1, a)
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=a.name), plus=True))
    cluster.wait_healthy()
    for node in (1, 2, 3):
        ops(cluster, node, "backup", "--to", vault)
    for node in (2, 3):
        os.rename(next(vault.glob("node%d-*" % node)), tmp_path / str(node))
    said = ops(cluster, 1, "restore", "--to", data, "--from", vault, code=1)
    assert "2 (127.0.0.1), 3" in said and not os.path.exists(data)
    for node in (2, 3):
        os.rename(tmp_path / str(node), vault / ("node%d-again" % node))
    r = ops(cluster, 1, "restore", *[a.name for a in made], "--from", vault,
            "--server", cluster.nodes[1]["imap"])
    assert r["added"] == len(made) and not r["problems"]
    cluster.ops("down")  # a copy that is made by hand is looked at alike
    alone = Server()
    try:
        alone.write_config()
        os.rmdir(alone.data)
        shutil.copytree(cluster.data(1), alone.data)
        r = subprocess.run(alone.command() + ["--restored"], text=True, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, timeout=300)
        assert r.returncode != 0 and "to combine the backups of several nodes" in r.stdout
    finally:
        alone.remove()


@pytest.mark.slow
def test_a_deleted_account_does_not_return_from_a_removed_node(make_cluster, tmp_path):
    cluster = make_cluster(nodes=3)
    cluster.wait_spread()
    vault, a = tmp_path / "backup", cluster.account(owner=1)
    old = ops(cluster, 2, "backup", "--to", vault)["share"]
    cluster.kill(2)
    cluster.ops("remove", "--node", 2, "--lost")
    cluster.admin(1).delete(a.name)
    ops(cluster, 1, "backup", "--to", vault)
    command = "restore", a.name, "--into", "--from", vault, "--server", cluster.nodes[1]["imap"]
    said = ops(cluster, 1, *command, code=1)
    assert str(vault / old) in said
    ops(cluster, 1, *command, "--at", said.split('"')[-2])
    cluster.connect(1, a)
