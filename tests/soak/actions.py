"""The operator: a thread that performs one action after another, while clients work and faults
occur. As the manual advises, it repeats a step that a fault has interrupted.

To add an action, write its method and list it in ACTIONS.
"""
import itertools
import os
import random
import re
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import sessions
from lib import domain_keys, erasure
from lib.imapc import Lit, quote
from lib.waiting import wait_until
from model import DOMAINS, FOLDERS, PASSWORD, SHARED, User, script
from tally import Wrong, require

ACTIONS = ("rename", "block", "limit-quota", "empty-recovery-folder", "delete-and-restore",
           "restore-domain")
KINDS = ["action " + name for name in ACTIONS + ("backup", "kill-restore", "request-erasure")]
RIGHTS = "lrswite"
PAUSE_SECONDS = 7  # before an action, on average; its first time comes sooner
STEP_LIMIT = 300  # seconds, with all repetitions
AFTERMATH_SECONDS = 15  # in which a step may still fail after a fault
# Seconds, from docs/erasure.md: the waits for uploads and keywords, for an unused copy and for the
# standby's collection, and a fault before each of the two polls that the standby needs.
ERASURE_LIMIT = 510 + 60 + 60 + 2 * 45
ERASED_SIZES = (100, 200_000)  # Each marker costs a scan of all files.
BACKUPS_MAX = 6  # then the directory is replaced, because backups expire only after days


class Operator(threading.Thread):
    def __init__(self, soak):
        super().__init__(daemon=True)
        self.site, self.model, self.faults = soak.site, soak.model, soak.faults
        self.tally, self.is_working, self.postponed = soak.tally, soak.is_working, soak.postponed
        self.rng = random.Random("%d operator" % soak.seed)
        self.lock = threading.Lock()  # is held during an action
        self.numbers = itertools.count(100)
        self.backups, self.backup_count = os.path.join(self.site.dir, "backups"), 0
        self.kills_restore = itertools.cycle([True, False])
        self.erasure = None  # (id, markers, start) of the one in progress

    def run(self):
        while True:
            for name in self.rng.sample(ACTIONS, len(ACTIONS)):
                while "action " + name not in self.postponed and not self.perform(name):
                    if self.tally.must_stop():
                        return

    def perform(self, name):
        """Returns False if it is not the time for it."""
        is_new = not self.tally.done["action " + name]
        time.sleep(self.rng.uniform(0, 3 if is_new else 2 * PAUSE_SECONDS))
        user = self.rng.choice(self.model.users)
        with self.lock, user.lock, self.tally.checking("action " + name):
            if not self.is_working.is_set() or self.tally.must_stop() or \
                    not self.model.is_certain(user) and name == "delete-and-restore":
                return False
            self.tally.say("    operator: %s %r" % (name, user))
            getattr(self, name.replace("-", "_"))(user)
            self.tally.count("action " + name)
        return True

    def insist(self, step):
        """Returns step(node, is_repeated), for a random node."""
        end = time.monotonic() + STEP_LIMIT
        for attempt in itertools.count():
            begun = time.monotonic()
            try:
                return step(self.rng.choice(self.site.nodes()), attempt > 0)
            except (AssertionError, *sessions.BROKEN) as e:
                if not self.faults.between(begun - AFTERMATH_SECONDS) or begun > end:
                    raise
                self.tally.say("    operator repeats after: " + " ".join(str(e).split())[-200:])
                time.sleep(1)

    def ask(self, method, path, body=None, done=()):
        """`done` has the statuses which mean that an earlier attempt has taken effect."""
        def step(node, is_repeated):
            status, text, _ = node.admin.request(method, path, body)
            assert status < 500, "%s %s answered %d %r" % (method, path, status, text)
            require(status < 300 or is_repeated and status in done, "%s %s answered %d %r",
                    method, path, status, text)
        self.insist(step)

    def in_session(self, user, work):
        def step(node, _):
            with sessions.imap(node, user) as c:
                return work(c)
        return self.insist(step)

    # ---- accounts

    def set_up(self):
        for domain in DOMAINS:
            self.ask("POST", "/domains", {"name": domain})
        for user in self.model.users:
            self.create(user)
            self.in_session(user, lambda c: [c.okay("CREATE " + folder) for folder in FOLDERS
                                             if folder not in ("INBOX", "Trash")])
            with sessions.managesieve(self.site.nodes()[0], user) as c:
                user.filters = {"Lists"}
                c.okay("PUTSCRIPT", "main", script("Lists"))
                c.okay("SETACTIVE", "main")
        for user in self.model.users:
            self.share(user)
            self.ask("POST", "/aliases", {"name": user.alias, "targets": [user.name]})

    def create(self, user):
        self.ask("POST", "/accounts", {"name": user.name, "password": PASSWORD, "keep_deleted": 1},
                 done=[409])

    def mark_queue(self, queue):
        self.ask("PUT", "/accounts/%s/queue" % queue.name,
                 {"queue": True, "delete_recoverable": True})

    def share(self, user):
        self.in_session(user, lambda c: c.okay("SETACL %s %s %s" % (
            SHARED, quote(user.guest.name), RIGHTS)))

    def signed_out(self, user):
        user.signed_out, user.is_subscribed = time.monotonic(), False

    def rename(self, user):
        old, new = user.name, "user%d.%d@%s" % (user.number, next(self.numbers),
                                                self.rng.choice(DOMAINS))
        self.ask("POST", "/accounts/%s/rename" % old, {"name": new})
        self.in_session(user, lambda c: c.select())  # The former name still logs in.
        user.name = new
        self.ask("DELETE", "/former-names/" + old, done=[404])
        self.signed_out(user)

    def block(self, user):
        def is_refused(node, _):
            with sessions.connect_imap(node) as c:
                answer = c.cmd("LOGIN %s %s" % (quote(user.name), user.password))
            assert answer.code != "UNAVAILABLE", answer
            require("Please call us" in answer.text, "a blocked user got %r", answer)
        self.ask("PUT", "/accounts/%s/access" % user.name, {"blocked": "Please call us"})
        self.insist(is_refused)
        self.ask("PUT", "/accounts/%s/access" % user.name, {"blocked": None})
        self.signed_out(user)

    def limit_quota(self, user):
        def is_refused(c):
            answer = c.cmd("APPEND INBOX ", Lit(erasure.message("too large", 2000)))
            assert answer.code != "UNAVAILABLE", answer
            require(answer.code == "OVERQUOTA", "a full account got %r", answer)
        self.ask("PUT", "/accounts/%s/quota" % user.name, {"storage": 1024})
        self.in_session(user, is_refused)
        self.ask("DELETE", "/accounts/%s/quota" % user.name)

    def empty_recovery_folder(self, user):
        """This also keeps the amount of mail bounded."""
        for days in 0, 1:
            self.ask("PUT", "/accounts/%s/keep-deleted" % user.name, {"days": days})
        user.signed_out = time.monotonic()  # A session may have selected the folder.

    # ---- backups

    def back_up(self):
        def step(number):
            for node in self.site.nodes():
                if node.id == number:  # It may have been removed meanwhile.
                    self.site.command(node, "backup", "--to", self.backups)
        self.backup_count += 1
        if self.backup_count >= BACKUPS_MAX and not self.shares_of_removed_nodes():
            shutil.rmtree(self.backups)
            self.backup_count = 0
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda n: self.insist(lambda *_: step(n)), self.site.cluster.ids()))
        self.tally.count("action backup")

    def shares_of_removed_nodes(self):
        return [share for share in os.listdir(self.backups)
                if (found := re.match(r"node(\d+)-", share))
                and int(found[1]) not in self.site.cluster.ids()]

    def forget_removed_nodes(self):
        """Is called between faults, after a backup."""
        for share in self.shares_of_removed_nodes():
            self.site.command(self.site.nodes()[0], "backup", "--forget", share,
                              "--to", self.backups)
            require(share not in os.listdir(self.backups), "%s is not forgotten", share)
            self.tally.count("action forget-backups")

    def restore(self, page, *what):
        """Every other time, a first run is killed as soon as it has created `page`."""
        def words(node):
            return "restore", *what, "--into", "--from", self.backups, *node.imap_options

        def interrupt(node, _):
            with self.site.running(node, *words(node)) as process:
                wait_until(lambda: process.poll() is not None
                           or node.admin.request("GET", page)[0] == 200, STEP_LIMIT, step=0.05)
        if next(self.kills_restore):
            self.insist(interrupt)
            self.tally.count("action kill-restore")
        self.insist(lambda node, _: self.site.command(node, *words(node)))

    def delete_and_restore(self, user):
        """The clients also rely on the restored alias, filter and rights."""
        def settings(node, _):
            return [node.admin.checked("GET", page) for page in (
                "/accounts/%s/limits" % user.name, "/accounts/%s/keep-deleted" % user.name,
                "/aliases/" + user.alias)]
        self.ask("PUT", "/accounts/%s/limits" % user.name, {"traffic": next(self.numbers) << 40})
        before = self.insist(settings)
        self.back_up()
        self.ask("DELETE", "/accounts/" + user.name, done=[404])
        self.restore("/accounts/" + user.name, user.name)
        after = self.insist(settings)
        require(after == before, "a restore has changed the settings %r to %r", before, after)
        self.signed_out(user)

    def delete_domain(self, domain):
        def status(node, _):
            found = node.admin.request("GET", "/domains/" + domain)[0]
            assert found < 500, found
            return found
        self.ask("DELETE", "/domains/" + domain, done=[404])
        wait_until(lambda: self.insist(status) == 404, STEP_LIMIT, step=0.3)

    def restore_domain(self, _):
        """Uses a domain of its own, which the model does not know."""
        def settings(node, _):
            found = node.admin.checked("GET", "/domains/" + domain)
            return (found["created"], found["max_accounts"],
                    domain_keys.selectors(node.admin, domain),
                    node.admin.checked("GET", "/aliases/info@" + domain)["targets"])

        def bodies(c):
            c.select()
            return [m["BODY[]"] for m in c.okay("UID FETCH 1:* (BODY.PEEK[])").by_uid().values()]
        customer = User(next(self.numbers))
        domain = "shop%d.example" % customer.number
        customer.name = "owner@" + domain
        self.ask("POST", "/domains", {"name": domain, "max_accounts": 3}, done=[409])
        self.ask("POST", "/domains/%s/dkim/rotate" % domain, done=[409])
        self.create(customer)
        self.ask("POST", "/aliases", {"name": "info@" + domain, "targets": [customer.name]},
                 done=[409])
        self.in_session(customer, lambda c: erasure.append(c, erasure.message("order", 100_000)))
        before = self.insist(settings), self.in_session(customer, bodies)
        self.back_up()
        self.delete_domain(domain)
        self.restore("/domains/" + domain, "--domain", domain)
        after = self.insist(settings), self.in_session(customer, bodies)
        require(after[0] == before[0], "a restore has changed %r to %r", before[0], after[0])
        require(after[1] == before[1], "a restore has changed the mail of %s", customer.name)
        self.delete_domain(domain)

    # ---- erasure

    def start_erasure(self):
        """Is called between faults, just before partitions move."""
        if self.erasure and not self.is_erased():
            return
        node, leaver = self.site.nodes()[0], User(next(self.numbers))
        markers = {size: erasure.marker() for size in ERASED_SIZES}
        leaver.name = "%s@%s" % (markers[ERASED_SIZES[0]], DOMAINS[1])  # It must disappear too.
        node.admin.add(leaver.name, leaver.password)
        node.admin.checked("POST", "/aliases", {"name": leaver.alias, "targets": [leaver.name]})
        node.admin.checked("DELETE", "/aliases/" + leaver.alias)  # The audit log has its target.
        with sessions.imap(node, leaver) as c:
            for size, marker in markers.items():
                erasure.append(c, erasure.message(marker, size))
        leader = node.admin.checked("GET", "/cluster/owner/" + leaver.name)["leader"]
        require(erasure.find(self.site.cluster.data(leader), markers).keys() == markers.keys(),
                "the search misses a marker before the erasure")
        node.admin.delete(leaver.name)
        started = node.admin.checked("POST", "/accounts/%s/erase" % leaver.name, {})
        self.erasure = started["id"], markers, time.monotonic()
        self.tally.count("action request-erasure")

    def find_markers(self, markers):
        folders = [self.site.cluster.data(n) for n in self.site.cluster.ids()]
        return {folder: found for folder in folders + [self.site.standby.data]
                if (found := erasure.find(folder, markers))}

    def is_erased(self):
        """Returns whether no erasure is in progress. Is called between faults."""
        if not self.erasure:
            return True
        number, markers, begun = self.erasure
        progress = self.site.nodes()[0].admin.checked("GET", "/erasures/%d" % number)
        seconds = time.monotonic() - begun
        if not progress["done"] and seconds < ERASURE_LIMIT:
            return False
        self.erasure = None
        require(progress["done"], "not done after %d s: standby %s, unfinished nodes %s", seconds,
                progress.get("standby"),
                {n["node"]: n["activity"] for n in progress["nodes"] if not n["done"]})
        if found := self.find_markers(markers):
            raise Wrong("an erased account is still in %s" % found)
        self.tally.say("    the erasure was done within %d s" % seconds)
        self.tally.count("action erase")
        return True
