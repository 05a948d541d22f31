"""large_steps.py: the measurements of `bench large`. Each starts the node again, so that its caches
are empty and its peak of memory belongs to that step. Each returns its amounts by row."""
from __future__ import annotations

import contextlib
import json
import os
import random
import shutil
import statistics
import subprocess
import time
from collections import Counter
from collections.abc import Iterator

from tidemark.backup.node import copy_of
from tidemark.backup.private_server import free_port
from tidemark.imap import Imap
from tidemark.migrate.admin import Admin
from tidemark.programs import ROOT

from . import client, upkeep
from .cost_report import Json
from .cost_runs import for_all, measure_idle, wait_for_rows
from .large_fill import Fill
from .large_node import LargeNode
from .measured import run_measured
from .tool import Failed

STARTS = 3
SESSIONS_MAX, SENDERS = 200, 8
FEW_PART = 4  # of the operations are delivered before a kill, and between two backups
BASELINE_SECONDS = 5
LONE_ROUNDS = 4  # INDEX_MERGE_SEGMENTS
# The hourly scan of all accounts first runs within this time. Its cost belongs to the idle period.
FIRST_SCAN_SECONDS = 70
# A copy has no search index, and a rebuild would be followed by an erasure.
COPY_OPTIONS = {"search.index": False, "erasure.deadline": "0"}

Rows = dict[str, Json]
Mail = list[tuple[int, bytes]]  # with the accounts


def medians(runs: list[Json]) -> Json:
    return {key: statistics.median(run[key] for run in runs) for key in runs[0]}


class Steps:
    def __init__(self, node: LargeNode, fill: Fill, smallest: Fill, scratch: str,
                 idle_seconds: float) -> None:
        """All sizes get as many accounts, sessions and operations as the smallest allows."""
        self.node, self.fill, self.scratch = node, fill, scratch
        self.warm_up_seconds = min(idle_seconds, FIRST_SCAN_SECONDS)
        self.accounts = smallest.mailboxes
        self.sessions = min(SESSIONS_MAX, smallest.mailboxes // 2)
        self.operations = min(fill.kind.operations, smallest.messages // 10)
        self.rng = random.Random()

    @contextlib.contextmanager
    def settled(self) -> Iterator[client.Node]:
        with self.node.running() as running:
            upkeep.settle([running])
            yield running

    @contextlib.contextmanager
    def scratch_folder(self) -> Iterator[str]:
        os.mkdir(self.scratch)
        try:
            yield self.scratch
        finally:
            shutil.rmtree(self.scratch)

    def any_account(self) -> int:
        return self.rng.randint(1, self.fill.mailboxes)

    def any_uid(self) -> int:
        return self.rng.randint(1, self.fill.kind.per_mailbox)

    def select(self, imap: Imap) -> None:
        if client.select(imap) < self.fill.kind.per_mailbox:
            raise client.Wrong("%s: messages are missing" % imap.what)

    def read_any(self, node: LargeNode) -> None:
        account = self.any_account()
        with client.session(node.nodes[0], account) as imap:
            self.select(imap)
            self.fill.compare(imap, account, self.any_uid())

    def some_accounts(self) -> list[int]:
        return self.rng.sample(range(1, self.fill.mailboxes + 1), self.accounts)

    def deliver(self, count: int, accounts: list[int]) -> Mail:
        mail = [(self.rng.choice(accounts), self.fill.kind.generate(self.fill.messages + i))
                for i in range(count)]
        for_all(lambda i: client.deliver(self.node.nodes[0], mail[i::SENDERS]),
                list(range(SENDERS)))
        return mail

    def find_delivered(self, mail: Mail) -> None:
        """The server has added header fields."""
        for account, count in Counter(account for account, _ in mail).items():
            with client.session(self.node.nodes[0], account) as imap:
                last = client.select(imap)
                found = client.bodies(imap, "%d:*" % (last - count + 1)).values()
            if not all(any(body.endswith(message) for body in found)
                       for to, message in mail if to == account):
                raise client.Wrong("%s: a delivered message is missing or differs" % imap.what)

    # ---- starts and clients ----

    def start(self) -> Rows:
        answers, wholes = [], []
        for _ in range(STARTS):
            with self.node.running() as running:
                self.read_any(self.node)
                answers.append(self.node.work())
                upkeep.settle([running])
                wholes.append(self.node.work())
        return {"start": medians(answers), "start-until-idle": medians(wholes)}

    def kill(self) -> Rows:
        answers = []
        for _ in range(STARTS):
            with self.settled():
                mail = self.deliver(self.operations // FEW_PART, self.some_accounts())
                self.node.kill()
            with self.node.running():
                self.read_any(self.node)
                answers.append(self.node.work())
                self.find_delivered(mail)
        return {"kill": medians(answers)}

    def measure_reads(self, accounts: list[int]) -> Rows:
        with contextlib.ExitStack() as stack:
            sessions = [(account, stack.enter_context(client.session(self.node.nodes[0], account)))
                        for account in accounts]
            before = self.node.work()
            for _, imap in sessions:
                self.select(imap)
            selects, before = self.node.work_since(before, len(sessions)), self.node.work()
            for account, imap in self.rng.choices(sessions, k=self.operations):
                self.fill.compare(imap, account, self.any_uid())
            fetches = self.node.work_since(before, self.operations)
        return {"select": selects, "fetch": fetches}

    def measure_deliveries(self, accounts: list[int]) -> Json:
        """Includes their rows and words, and subtracts what the idle node consumes."""
        idle = measure_idle(self.node, BASELINE_SECONDS)
        before, = self.node.read()
        mail = self.deliver(self.operations, accounts)
        after, = wait_for_rows(self.node)
        used = after.since(before).without(idle)
        self.find_delivered(mail)
        return {key: max(used[key], 0) / self.operations for key in ("rchar", "cpu_us")}

    def clients(self) -> Rows:
        accounts = self.some_accounts()
        with self.settled():
            time.sleep(self.warm_up_seconds)
            self.measure_reads(accounts[:self.sessions])  # warms the caches up
            rows = self.measure_reads(accounts[self.sessions:2 * self.sessions])
            rows["delivery"] = self.measure_deliveries(accounts)
            return rows | {"node": {"peak_bytes": self.node.peak_bytes()}}

    # ---- the search index ----

    def lone(self) -> Rows:
        """Each round delivers one message to each account. The rounds include a merge of each."""
        if not self.node.index:
            return {}
        accounts = self.some_accounts()
        with self.settled() as running:
            before = self.node.indexer_work()
            for _ in range(LONE_ROUNDS):
                message = self.fill.kind.generate(self.fill.messages + self.rng.randrange(10**6))
                for_all(lambda i: client.deliver(running, [(a, message) for a in
                                                           accounts[i::SENDERS]]),
                        list(range(min(SENDERS, len(accounts)))))
                upkeep.settle([running])
            return {"lone": {key: (now - before[key]) / (LONE_ROUNDS * len(accounts))
                             for key, now in self.node.indexer_work().items()}}

    def reindex(self) -> Rows:
        """A copy has no index, so it builds one."""
        if not self.node.index:
            return {}
        with self.scratch_folder(), \
                (node := self.copy()).running({"search.index": True}) as running:
            upkeep.settle([running])
            if upkeep.metric(node.admin, "tidemark_search_index_messages") < self.fill.messages / 2:
                raise client.Wrong("the new index lacks messages; the log is " + node.log)
            return {"reindex": node.work() | {"peak_bytes": node.peak_bytes()}}

    # ---- maintenance ----

    def run_tool(self, name: str, *arguments: str) -> tuple[Json, Json]:
        """Returns its JSON, and what it has consumed."""
        done, used = run_measured("env", "TIDEMARKD=" + self.node.program,
                                  os.path.join(ROOT, "ops", name), *arguments)
        if done.returncode != 0:
            raise Failed("%s has failed: %s" % (name, "\n".join(done.stderr.splitlines()[-3:])))
        return json.loads(done.stdout.splitlines()[-1]), used

    def check(self) -> Rows:
        found, used = self.run_tool("check", "--data", self.node.data)
        if found["messages"] < self.fill.messages:
            raise client.Wrong("check has found only %d messages" % found["messages"])
        return {"check": used}

    def back_up(self, vault: str) -> Json:
        """The work is that of the tool and the node together, and the peak that of the tool."""
        before = self.node.work()
        saved, used = self.run_tool("backup", "--to", vault, "--admin", self.node.admin.at)
        node = self.node.work_since(before)
        return used | {key: used[key] + node[key] for key in ("rchar", "cpu_us")} | {
            "new_bytes": saved["new"], "node_peak_bytes": self.node.peak_bytes()}

    def backup(self) -> Rows:
        with self.scratch_folder() as vault, self.settled():
            full = self.back_up(vault)
            self.deliver(self.operations // FEW_PART, self.some_accounts())
            wait_for_rows(self.node)
            return {"backup": full, "incremental": self.back_up(vault)}

    def scrub(self) -> Rows:
        with self.settled():
            before = self.node.work()
            if upkeep.scrub(self.node.admin)["found"]:
                raise client.Wrong("the scrub has found damage; the log is " + self.node.log)
            return {"scrub": self.node.work_since(before) | {"peak_bytes": self.node.peak_bytes()}}

    def scratch_node(self, name: str) -> LargeNode:
        return LargeNode(self.node.program, os.path.join(self.scratch, name),
                         self.node.options | COPY_OPTIONS)

    def copy(self) -> LargeNode:
        """Returns a node on hard links to the data, so that the fill stays as it is."""
        copy = self.scratch_node("copy")
        with self.node.running(), copy_of(Admin(self.node.admin.at)) as made:
            shutil.copytree(made.path, copy.data, copy_function=os.link)
        return copy

    def rebuild(self) -> Rows:
        """Includes the scrub that finds the damage."""
        with self.scratch_folder(), (node := self.copy()).running() as running:
            upkeep.settle([running])
            before = node.work()
            upkeep.rebuild(node.admin, node.data)
            used = node.work_since(before) | {"peak_bytes": node.peak_bytes()}
            for _ in range(self.sessions):
                self.read_any(node)
            return {"rebuild": used}

    def snapshot(self) -> Rows:
        """A new standby receives a snapshot of each partition, as a new replica does."""
        address, standby = "127.0.0.1:%d" % free_port(), self.scratch_node("standby")
        with self.scratch_folder(), \
                (node := self.copy()).running({"standby.listen": address}) as running:
            upkeep.settle([running])
            token = "%s/%s" % (address, node.admin.post("/standby", {})["key"])
            standby.configure({})
            joined = subprocess.run([node.program, "--config", standby.config, "--standby", "join"],
                                    input=token, text=True, capture_output=True)
            if joined.returncode != 0:
                raise Failed("the standby cannot join: " + joined.stderr.strip())
            before = node.work()
            with standby.running(probe="/healthz"):
                def pending() -> object:
                    status = standby.admin.get("/standby")
                    return not status.get("synced_ms") and (status["state"], status.get("copying"))
                upkeep.wait_while(pending, "the standby")
                return {"snapshot": node.work_since(before) | {"peak_bytes": node.peak_bytes()},
                        "snapshot-receiver": standby.work() | {"peak_bytes": standby.peak_bytes()}}


def measure_idle_period(all_steps: list[Steps], seconds: float) -> list[Rows]:
    """All sizes wait at the same time."""
    with contextlib.ExitStack() as stack:
        upkeep.settle([stack.enter_context(steps.node.running()) for steps in all_steps])
        before = [steps.node.work() for steps in all_steps]
        time.sleep(seconds)
        used = [steps.node.work_since(work) for steps, work in zip(all_steps, before)]
    return [{"idle": work} for work in used]
