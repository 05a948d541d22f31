"""space_runs.py: the mail of `bench space` on one system, and what happens to it."""
from __future__ import annotations

import contextlib
import random
import time
from statistics import fmean

from tidemark.admin import Admin
from tidemark.imap import Imap

from . import client, mail, upkeep
from .cost_report import Json
from .cost_runs import by_thread, measure_idle
from .meter import process_cpu_us
from .systems import TrialSystem, for_numbers
from .tool import say, script

ACCOUNTS, ERASED_ACCOUNTS = 256, 50
LARGE_BYTES = 32 << 10  # from which a message is stored in bulk/
IDLE_SECONDS = 10
# With --collect-after, these threads also check all accounts, and pause only for that period.
PERIODIC_THREADS = ("loop", "reader", "loader", "auth")


def usage_at_rest(system: TrialSystem) -> list[dict[str, int]]:
    """Returns that of each node."""
    with system.stopped():
        return [upkeep.usage_of(data) for data in system.data_folders()]


class Trial:
    def __init__(self, system: TrialSystem, per_account: int, settle_seconds: float) -> None:
        self.system, self.settle_seconds = system, settle_seconds
        # The numbers of the messages, by account and UID.
        self.stored = {account: {i + 1: (account - 1) * per_account + i for i in range(per_account)}
                       for account in range(1, ACCOUNTS + 1)}
        self.sizes = [len(mail.mixed(number)) for number in range(ACCOUNTS * per_account)]
        self.rng = random.Random(1)  # all systems expunge the same messages
        self.line: Json = {"run": "space", "build": system.build, "nodes": len(system.nodes),
                           "mail_bytes": sum(self.sizes), "disk": {}, "erasures": {},
                           "fetch_us": []}

    def session(self, account: int) -> contextlib.AbstractContextManager[Imap]:
        return client.session(self.system.nodes[account % len(self.system.nodes)], account)

    def cpu_us(self) -> float:
        return sum(process_cpu_us(node["pid"]) for node in self.system.nodes)

    def chunk_files(self) -> dict[str, int]:
        return upkeep.sizes_of(path for data in self.system.data_folders()
                               for path in upkeep.files_in(data, "bulk/*"))

    def store(self) -> None:
        """Measures the CPU time of one replica until the mail is indexed and compressed."""
        def append(account: int) -> None:
            with self.session(account) as imap:
                for number in self.stored[account].values():
                    client.append(imap, [mail.mixed(number)])
        self.system.have_accounts(ACCOUNTS)
        upkeep.settle(self.system.nodes)
        idle, before = measure_idle(self.system, IDLE_SECONDS), self.system.read()
        for_numbers(append, range(1, ACCOUNTS + 1))
        upkeep.settle(self.system.nodes)
        nodes = [now.since(then).without([rest])
                 for now, then, rest in zip(self.system.read(), before, idle)]
        self.line["store_us"] = {name: used["cpu_us"] / len(nodes)
                                 for name, used in by_thread(nodes).items()
                                 if not name.startswith("admin")}

    def fetch_large(self) -> None:
        """Measures the CPU time of all nodes for fetching each large message."""
        used = 0.0
        for account, numbers in self.stored.items():
            large = {uid: mail.mixed(n) for uid, n in numbers.items()
                     if self.sizes[n] >= LARGE_BYTES}
            with self.session(account) as imap:
                client.select(imap)
                before = self.cpu_us()
                client.compare(imap, large)
                used += self.cpu_us() - before
        self.line["fetch_us"].append(used)

    def record_disk(self, stage: str, nodes: slice = slice(None)) -> None:
        """Records the bytes of a node per byte of mail."""
        upkeep.settle(self.system.nodes, ignored=PERIODIC_THREADS)
        usages = usage_at_rest(self.system)[nodes]
        mail_bytes = sum(self.sizes[n] for kept in self.stored.values() for n in kept.values())
        self.line["disk"][stage] = {name: fmean(usage[name] for usage in usages) / mail_bytes
                                    for name in usages[0]}
        say("%s: %s: %.3f" % (self.system.build, stage, sum(self.line["disk"][stage].values())))

    def expunge(self, share: float) -> None:
        """Accounts with few messages expunge that share only on average."""
        for account, numbers in self.stored.items():
            uids = self.rng.sample(list(numbers), int(share * len(numbers) + self.rng.random()))
            if uids:
                with self.session(account) as imap:
                    client.select(imap)
                    imap.ask("UID STORE %s +FLAGS.SILENT (\\Deleted)" % ",".join(map(str, uids)))
                    imap.ask("EXPUNGE")
            for uid in uids:
                del numbers[uid]
        upkeep.settle(self.system.nodes, self.settle_seconds, self.chunk_files, PERIODIC_THREADS)

    def erase(self, count: int) -> None:
        """Records the cost for a node. Files never change, so a backup adds the new ones."""
        def written() -> float:
            return upkeep.metric_sum(self.system.nodes, "tidemark_erasure_written_bytes_total")
        accounts, nodes = self.rng.sample(list(self.stored), count), len(self.system.nodes)
        old, began, cpu_us, written_bytes = (self.chunk_files(), time.monotonic(), self.cpu_us(),
                                             written())
        upkeep.erase(self.system.admin, list(map(self.system.name_of, accounts)))
        new, total = self.chunk_files(), sum(old.values())
        self.line["erasures"][str(count)] = {
            "seconds": time.monotonic() - began, "cpu_us": (self.cpu_us() - cpu_us) / nodes,
            "written_bytes": (written() - written_bytes) / nodes,
            # Without files in bulk/, the chunks are in state/, all of which is rewritten.
            "replaced": sum(old[path] for path in old.keys() - new) / total if total else 1,
            "added": sum(new[path] for path in new.keys() - old) / (total or 1)}
        for account in accounts:
            del self.stored[account]

    def rebuild(self) -> None:
        for node, data in zip(self.system.nodes, self.system.data_folders()):
            upkeep.rebuild(Admin(node["admin"]), data)

    def replace_node(self) -> None:
        """The new node is the last one."""
        server, last = self.system.server, self.system.nodes[-1]["id"]
        for words in (("stop", "--node", last), ("remove", "--node", last, "--lost"), ("add",)):
            script("cluster", *words, "--dir", server.dir, **server.environment)
        self.system.resume()

    def compare_all(self) -> None:
        for account, numbers in self.stored.items():
            with self.session(account) as imap:
                if client.select(imap) != len(numbers):
                    raise client.Wrong("%s has other messages than expected" % imap.what)
                client.compare(imap, {uid: mail.mixed(n) for uid, n in numbers.items()})

    def age(self) -> None:
        """From the first restart on, the bodies of expunged messages are deleted immediately."""
        self.system.server.environment["TIDEMARK_ARGS"] += " --collect-after 2"
        self.record_disk("settled")
        self.erase(1)
        self.record_disk("erased")
        self.rebuild()
        self.record_disk("rebuilt")
        if len(self.system.nodes) > 1:
            self.replace_node()
            self.record_disk("replaced", slice(-1, None))
        self.expunge(1 / 10)
        self.erase(1)  # replaces the first one's cost
        self.expunge(1 - (2 / 3) / (9 / 10))
        self.record_disk("expunged")
        self.erase(ERASED_ACCOUNTS)
        self.compare_all()
