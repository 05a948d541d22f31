"""The columns of the table: what each tool must do with a damaged data directory.

A run damages one copy of a site, and applies several tools to it in a row. Two rules hold:

1. No intact byte is destroyed: a message is readable, or its own bytes were damaged, or it returns
   when the operator puts the file back.
2. A tool reports success only if every message reads back."""
import contextlib
import glob
import json
import os
import shutil
import time
import traceback

import pytest

import sample_mail
from damage_sites import ERASED, TOOL_LIMIT, address, run_tool, start_or_refuse
from damages import changes, contents, fingerprint, replace
from file_kinds import Cost
from lib import erasure
from lib.server import Server
from lib.waiting import wait_until
from sample_mail import LARGE, SMALL, unreadable

BLOCKED_SECONDS = 8  # An erasure that waits for a repair is watched for this long.
RECORD_END_BYTES = 500


class Run:
    def __init__(self, site, row, damage, folder):
        self.site, self.row, self.damage, self.folder = site, row, damage, str(folder)
        self.moment = "killed" if row.is_killed else "stopped"
        self.originals = {}   # damaged path -> its intact copy
        self.in_file = set()  # the messages whose bodies were in a damaged file
        self.hit = set()      # those of them that have lost bytes
        self.discarded = []   # items in aside/, which only the operator may delete
        self.failures = []
        self.backups = 0

    def path(self, name):
        return os.path.join(self.folder, name)

    @contextlib.contextmanager
    def cell(self, tool):
        """Records a failure, so that the following cells still run."""
        started = time.monotonic()
        try:
            yield
        except (AssertionError, OSError) as e:
            place = traceback.extract_tb(e.__traceback__)[-1]
            self.failures.append("%s: %s (%s)" % (tool, e, place.line))
        print("%s: %.1f s" % (tool, time.monotonic() - started))

    def apply(self, tools):
        self.site.reset(self.moment)
        if self.row.prepare:
            getattr(self.site, self.row.prepare)()
        self.damage_files()
        self.discarded = glob.glob(os.path.join(glob.escape(self.site.data), "aside/*-discarded*"))
        for tool in tools:
            with self.cell(tool):
                getattr(self, tool)()
            if tool == "start" and self.failures and self.failures[-1].startswith("start"):
                break
        if self.failures:
            pytest.fail("\n".join([*self.failures, self.site.log_tail()]), pytrace=False)

    def damage_files(self):
        self.damage_node(self.site.data)

    def damage_node(self, data):
        intact = fingerprint(data)
        for pattern in self.row.patterns:
            path = self.row.find(data, pattern)
            assert path, "the node has no file " + pattern
            self.originals[path] = self.path("original-%d" % len(self.originals))
            replace(self.originals[path], path)
            before = contents(path)
            older = self.row.find(self.site.saved_data("older", data), pattern)
            self.row.damages()[self.damage](path, older, self.site.messages)
            after = contents(path)
            if self.damage == "truncated":  # A message continues after its last piece.
                after = after[:-RECORD_END_BYTES]
            for m in self.site.messages:
                if pieces := m.pieces_in(before):
                    self.in_file.add(m)
                    if m.pieces_in(after) != pieces:
                        self.hit.add(m)
        assert fingerprint(data) != intact, "the damage has changed nothing"

    def read(self, port=None):
        return unreadable(port or self.site.port, self.site.messages, self.site.is_renumbered)

    def write(self):
        """New messages must not take the place of missing ones."""
        for account in [] if self.site.is_renumbered else self.site.accounts:
            self.site.messages += sample_mail.append(self.site.port, account, [SMALL, LARGE])

    def run_check(self):
        before = fingerprint(self.site.data)
        done = run_tool("check", "--data", self.site.data)
        changed = changes(before, fingerprint(self.site.data))
        assert not changed, "check has changed %s" % changed
        assert done.returncode in (0, 1), done.stderr
        return done

    def run_scrub(self, lost):
        """`lost` returns the messages that are unreadable afterwards."""
        done = run_tool("scrub", "--now", "--admin", address(self.site.admin),
                        "--from", self.site.vault)
        assert done.returncode in (0, 3), done.stderr
        assert all(map(os.path.exists, self.discarded)), "discarded changes were deleted"
        lost = lost()
        assert not (done.returncode == 0 and lost), "success, but %s are unreadable" % lost
        if self.row.cost is not Cost.ROWS:
            assert done.returncode == 0 or lost, "damage remains: " + done.stderr
        if self.row.cost is Cost.BODIES:
            named = {(a.get("account"), a.get("mailbox"), a.get("uid"))
                     for n in json.loads(done.stdout.splitlines()[-1])["nodes"]
                     for a in n["affected"]}
            assert {(m.account, "INBOX", m.uid) for m in lost} <= named, (lost, done.stderr)
            sample_mail.assert_listed(self.site.port, lost)

    def run_backup(self):
        """Makes a first backup, and restores it. Returns whether it has reported success."""
        self.backups += 1
        vault = self.path("vault-%d" % self.backups)
        done = run_tool("backup", "--admin", address(self.site.admin), "--to", vault)
        assert done.returncode in (0, 1), done.stderr
        if done.returncode == 1:
            checked = run_tool("backup", "--check", "--to", vault)
            assert checked.returncode == 1, "--check accepts it: " + checked.stderr
        if done.returncode == 1 and self.row.cost in (Cost.ROWS, Cost.LOG):
            return False
        lacking = self.lacking_in(vault, done.returncode == 0)
        assert not (done.returncode == 0 and lacking), "success, but it lacks %s" % lacking
        assert lacking <= self.in_file, "it lacks intact messages: %s" % (lacking - self.in_file)
        return done.returncode == 0

    def lacking_in(self, vault, is_complete):
        """Restores a whole server. Returns the messages that it does not serve."""
        server = Server()
        try:
            done = run_tool("restore", "--from", vault, "--to", server.data)
            assert done.returncode == 0 or not is_complete, "restore fails: " + done.stderr
            assert os.path.exists(os.path.join(server.data, "node")), "no restore: " + done.stderr
            lacking = unreadable(server.start().ports["imap"], self.site.messages, renumbered=True)
            assert not (done.returncode == 0 and lacking), \
                "restore --to reports success, but %s are unreadable" % lacking
            return lacking
        finally:
            server.remove()

    def heal(self, lost):
        """Restores lost bodies from the backup that preceded the damage. That backup must not
        expire, although a later one exists."""
        vault = self.path("vault")
        replace(vault, self.site.vault)
        run_tool("backup", "--admin", address(self.site.admin), "--to", vault, "--keep", "0.001s")
        done = run_tool("restore", *self.site.accounts, "--heal", "--from", vault,
                        "--admin", address(self.site.admin),
                        "--server", "127.0.0.1:%d" % self.site.port)
        assert done.returncode == 0, done.stderr
        assert not self.read(), "success, but %s are not healed: %s" % (lost, done.stderr)
        for account in self.site.accounts:
            with sample_mail.login(self.site.port, account) as c:
                c.okay("EXAMINE INBOX")
                assert c.okay("UID SEARCH ALL").search() == [
                    m.uid for m in self.site.messages if m.account == account], "duplicates"

    def run_erase(self, folders, may_wait=False):
        assert erasure.find(self.site.saved_data(self.moment), self.site.markers)
        status, text, _ = self.site.admin.request("DELETE", "/accounts/" + ERASED)
        if may_wait and status == 503:
            return
        assert status == 204, text
        command = "account", "erase", ERASED, "--admin", address(self.site.admin)
        done = run_tool(*command, limit=BLOCKED_SECONDS if may_wait else TOOL_LIMIT)
        assert all(map(os.path.exists, self.discarded)), "discarded changes were deleted"
        if done.returncode == 1 and self.discarded:
            for item in self.discarded:
                shutil.rmtree(item)
            self.discarded = []
            done = run_tool(*command, limit=BLOCKED_SECONDS if may_wait else TOOL_LIMIT)
        assert done.returncode == 0 or may_wait, "it does not succeed: " + done.stderr[-500:]
        if done.returncode == 0:
            for data in folders:
                found = erasure.find(data, self.site.markers)
                assert not found, "success, but %s still has %s" % (data, found)


class OneNodeRun(Run):
    TOOLS = ("check", "rescue", "start", "backup", "scrub", "put_back", "erase", "restore",
             "finish")
    # There is no "snapshot", because a standalone server has no replica to send one to.

    def __init__(self, *args):
        super().__init__(*args)
        self.is_called_consistent = False
        self.is_refused = False
        self.lost = set()

    def check(self):
        self.is_called_consistent = self.run_check().returncode == 0

    def rescue(self):
        """Rescues the directory into a server that has its accounts, but none of its mail."""
        if self.row.cost is Cost.NOTHING:
            return
        before = fingerprint(self.site.data)
        with self.site.without_mail() as server:
            port = server.ports["imap"]
            done = run_tool("rescue", self.site.data, "--work", self.folder,
                            "--admin", address(server.admin), "--server", "127.0.0.1:%d" % port)
            lacking = sample_mail.not_copied(port, self.site.messages)
        changed = changes(before, fingerprint(self.site.data))
        assert not changed, "it has changed %s" % changed
        assert done.returncode in (0, 1) and "Traceback" not in done.stderr, done.stderr
        assert not (done.returncode == 0 and lacking), "success, but it lacks %s" % lacking
        result = json.loads(done.stdout or "{}")
        if not result or result["unread"]:
            assert self.site.data in done.stderr, "it does not name the directory: " + done.stderr
            assert self.row.may_refuse or self.row.cost is not Cost.BODIES, done.stderr
            return
        assert {m.account for m in lacking} <= set(result["problems"]), (lacking, done.stderr)
        if self.row.cost is Cost.BODIES:
            assert lacking <= self.in_file, "it lacks intact messages: %s\n%s" % (
                lacking - self.in_file, done.stderr)

    def start(self):
        before = fingerprint(self.site.data)
        if start_or_refuse(self.site.server):
            assert before, "the server starts with an empty directory"
            return
        log = self.site.server.log_tail()
        assert self.row.may_refuse, "the server refuses to start"
        assert not self.is_called_consistent, "check has accepted what the server refuses"
        [path] = self.originals
        # A well-formed file of another time shows only that the store as a whole is outdated.
        is_well_formed = self.damage in ("older", "cut_at_record")
        assert (self.site.data + "/state" if is_well_formed else path) in log, \
            "the refusal does not name the file"
        if before:
            run_tool("restore", "--from", self.site.vault, "--to", self.site.data)
        changed = set(changes(before, fingerprint(self.site.data))) - {"lock", "reserve"}
        assert not changed, "the refused start, or a restore over it, has changed %s" % changed
        replace(path, self.originals[path])
        assert start_or_refuse(self.site.server), "putting the file back does not help"
        assert not self.read(), "putting the file back does not bring everything back"
        self.is_refused = True

    def cell_applies(self):
        """Without a running server, scrub, backup and erase can neither act nor succeed."""
        return not self.is_refused

    def measure_loss(self):
        self.lost = self.read()
        allowed = {Cost.NOTHING: set(), Cost.BODIES: self.in_file}.get(self.row.cost, self.lost)
        assert self.lost <= allowed, "intact messages are unreadable: %s" % (self.lost - allowed)
        if self.damage == "flipped" and self.row.cost is Cost.BODIES:
            assert self.lost <= self.hit, "the neighbors are unreadable: %s" % self.lost
        return self.lost

    def backup(self):
        if self.cell_applies():
            assert self.run_backup() or self.row.cost is not Cost.NOTHING, "it fails"

    def scrub(self):
        if not self.cell_applies():
            return
        if self.row.cost in (Cost.NOTHING, Cost.BODIES):
            self.write()
        self.run_scrub(self.measure_loss)
        assert not (self.is_called_consistent and self.lost), \
            "check has reported success, but %s are unreadable" % self.lost

    def put_back(self):
        """Undoes the damage in a copy of the directory. A log is not put back, because the server
        has continued it; the operator accepts the loss of its end instead."""
        if not self.lost:
            return
        site = self.site
        site.stop()
        replace(self.path("damaged"), site.data)
        try:
            if self.row.cost is Cost.LOG:
                self.accept_loss()
                return
            for path, original in self.originals.items():
                if os.path.isdir(original) and self.row.cost is Cost.BODIES:
                    os.makedirs(path, exist_ok=True)
                    for name in os.listdir(original):
                        replace(os.path.join(path, name), os.path.join(original, name))
                else:
                    replace(path, original)
            site.start()
            run_tool("scrub", "--now", "--admin", address(site.admin))
            assert not (lost := self.read()), "%s do not return with the file" % lost
        finally:
            site.kill()
            replace(site.data, self.path("damaged"))
            site.start()

    def accept_loss(self):
        server = self.site.server
        server.args.append("--accept-loss")
        try:
            server.start()
        finally:
            server.args.remove("--accept-loss")
        unflushed = set(self.site.messages) - set(self.site.mail["stopped"])
        lost = unreadable(self.site.port, self.site.messages, None, unflushed)
        assert lost <= unflushed, "--accept-loss loses flushed messages: %s" % (lost - unflushed)

    def erase(self):
        if not self.cell_applies():
            return
        before = self.lost
        self.run_erase([self.site.data], may_wait=self.row.cost in (Cost.ROWS, Cost.LOG)
                       and bool(before or self.row.is_latent))
        assert self.measure_loss() <= before or not before, "it has destroyed messages"

    def restore(self):
        """Each backup() restores a whole server. This restores into the running one."""
        if self.lost and self.row.cost is Cost.BODIES:
            self.heal(self.lost)
            self.run_scrub(self.measure_loss)

    def finish(self):
        if self.is_refused or self.read():
            return
        sample_mail.assert_searchable(self.site.port, self.site.messages)
        self.site.stop()
        if self.row.cost is not Cost.ROWS:
            assert (done := self.run_check()).returncode == 0, done.stderr


class ThreeNodesRun(Run):
    """One node is damaged, so no message may become unreadable."""
    TOOLS = ("check", "start", "backup", "scrub", "erase", "snapshot", "finish")
    # "restore" is part of "backup". There is no lost body to heal, except in AllNodesRun.

    def __init__(self, *args):
        super().__init__(*args)
        self.cluster = self.site.cluster
        self.is_replaced = False

    def check(self):
        is_consistent = self.run_check().returncode == 0
        assert not (is_consistent and self.hit and self.row.cost is Cost.BODIES), \
            "success, but %s are damaged" % self.hit

    def start(self):
        site = self.site
        site.launch()
        victim = site.children[site.VICTIM]
        wait_until(lambda: all(child.poll() is not None or 'msg="ready"' in self.cluster.log(n)
                               for n, child in site.children.items()), TOOL_LIMIT, 0.1)
        self.cluster.wait_until(lambda s: victim.poll() is not None or self.is_serving(s),
                                TOOL_LIMIT, "healthy")
        if victim.poll() is not None:
            assert victim.returncode > 0, "the node crashes"
            assert self.row.is_replaced, "the node refuses to start"
            self.is_replaced = True

    def is_serving(self, status):
        return status["healthy"]

    def read_everywhere(self):
        return set().union(*(self.read(self.cluster.port(n)) for n in self.cluster.up()))

    def backup(self):
        if not self.is_replaced:
            assert self.run_backup() or self.row.cost is not Cost.NOTHING, "it fails"

    def scrub(self):
        if self.is_replaced:
            return
        self.write()
        self.run_scrub(self.read_everywhere)
        self.assert_whole()
        if self.row.cost is not Cost.NOTHING:
            assert self.run_backup(), "the backup after the repair fails"

    def assert_whole(self):
        self.cluster.wait_healthy(TOOL_LIMIT)
        assert not (lost := self.read_everywhere()), "%s are unreadable" % lost

    def erase(self):
        if not self.is_replaced:
            self.run_erase([self.cluster.data(n) for n in self.cluster.ids()])
            self.assert_whole()

    def snapshot(self):
        """Replaces another node while the damaged one leads a partition. A node that has refused
        to start is itself replaced."""
        site = self.site
        if self.is_replaced:
            site.replace_node(site.VICTIM)
            self.assert_whole()
            return
        site.place.nodes.stop(3)
        if not any(p["leader"] == site.VICTIM for p in self.cluster.status()["partitions"]):
            site.place.nodes.stop(2)  # It hands its partitions over.
            site.launch_node(2)
        site.replace_node(3)
        self.assert_whole()
        assert "sending snapshot" in self.cluster.log(site.VICTIM), "the node has sent no snapshot"

    def finish(self):
        """Each node's own files must be complete."""
        if not self.is_replaced:
            sample_mail.assert_searchable(self.site.port, self.site.messages)
        assert not self.cluster.complaints(), self.cluster.complaints()
        self.site.stop()
        for n in self.cluster.ids():
            done = run_tool("check", "--data", self.cluster.data(n))
            assert done.returncode == 0, "node %d: %s" % (n, done.stderr)
            assert json.loads(done.stdout)["messages"] >= len(self.site.messages), done.stdout


class AllNodesRun(ThreeNodesRun):
    """All nodes lose the same bodies. That must block nothing else."""
    TOOLS = ("start", "snapshot", "scrub", "backup", "erase", "restore", "finish")

    def damage_files(self):
        for n in self.cluster.ids():
            self.damage_node(self.cluster.data(n))

    def is_serving(self, status):
        return all(p["state"] == "leading" and len(p["followers"]) == 2
                   for p in status["partitions"]) and status["partitions"]

    def assert_whole(self):
        """Every partition is writable, and only the damaged messages are unreadable."""
        self.cluster.wait_until(self.is_serving, TOOL_LIMIT, "replicated")
        self.write()
        lost = self.read_everywhere()
        assert lost, "the damage has no effect"
        assert lost <= self.hit, "intact messages are unreadable: %s" % (lost - self.hit)

    def scrub(self):
        self.run_scrub(self.read_everywhere)

    def backup(self):
        assert not self.run_backup()

    def restore(self):
        self.heal(self.hit)
        self.run_scrub(self.read_everywhere)
