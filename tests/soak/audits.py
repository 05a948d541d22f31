"""The audits of a pause, in which no client, operator or fault is active.

To add an audit, write its method and list it in AUDITS.
"""
import base64
import contextlib
import re
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import sessions
from lib import erasure
from lib.imapc import Lit
from lib.push_service import Device
from lib.standbys import recorded_epochs
from model import FLAGS, FOLDERS, SHARED, TOPICS, Place, Sighting, script, token_in
from sites import PARTITIONS
from tally import Wrong, require

AUDITS = ("status", "jobs", "imap", "jmap", "pop3", "search", "quota", "managesieve", "sharing",
          "domains", "directory", "turnover", "push", "importing", "backup", "standby", "rescue",
          "scrub", "store", "retention", "options")
# These count the evidence that a background job has done something.
JOBS = {"job index": "tidemark_search_index_messages", "job scrub": "tidemark_scrub_read_bytes",
        "job packing": "tidemark_cold_bytes", "job queue": "tidemark_queue_freed_jobs_total"}
KINDS = ["audit " + name for name in AUDITS] + list(JOBS) + ["job push", "job rescue"]
LIMIT = 180  # seconds for anything that the site does by itself
EXPIRED = "expired"  # the subject of a message that retention must delete


def eventually(problem):
    """Waits until problem() returns nothing."""
    end = time.monotonic() + LIMIT
    while found := problem():
        require(time.monotonic() < end, "after %d s: %s", LIMIT, found)
        time.sleep(0.3)


def read_folders(server, user):
    """Returns what IMAP shows of an account."""
    found = []
    with sessions.imap(server, user) as c:
        for folder in FOLDERS:
            c.okay("EXAMINE " + folder)
            for items in c.okay("UID FETCH 1:* (FLAGS BODY.PEEK[])").by_uid().values():
                data = items["BODY[]"]
                found.append(Sighting(token_in(data[:2000]),
                                      Place(user, folder, sessions.flags_in(items)), data))
    return [s for s in found if s.token or EXPIRED.encode() not in s.data]


def check_rights(server, user):
    with sessions.imap(server, user) as c:
        values = c.okay("GETACL " + SHARED).one("ACL").values[1:]
    guests = [v.decode() if isinstance(v, bytes) else v for v in values[::2]]
    require(user.guest.name in guests, "%s of %r is shared with %s, but not with %s", SHARED, user,
            guests, user.guest.name)


class Audits:
    def __init__(self, soak):
        self.site, self.model, self.tally = soak.site, soak.model, soak.tally
        self.operator, self.rng, self.users = soak.operator, soak.rng, soak.model.users
        self.postponed, self.queue, self.devices = soak.postponed, soak.queue, {}
        self.staff = soak.staff
        self.expiring = None  # the user whose Trash has an old message
        self.promoted = None  # the data directory of the standby's latest copy

    def run(self):
        seconds = {}
        for name in AUDITS:
            if "audit " + name in self.postponed:
                continue
            begun = time.monotonic()
            with self.tally.checking("audit " + name):
                getattr(self, name)()
                self.tally.count("audit " + name)
            seconds[name] = time.monotonic() - begun
            if self.tally.must_stop():
                return
        self.tally.say("%d messages agree; audits: %s" % (len(self.model.messages), ", ".join(
            "%s %.0f s" % pair for pair in seconds.items() if pair[1] >= 1)))

    def node(self):
        return self.rng.choice(self.site.nodes())

    def of_all_users(self, read, server=None):
        with ThreadPoolExecutor() as pool:
            servers = [server or self.node() for _ in self.users]
            return [sighting for found in pool.map(read, servers, self.users) for sighting in found]

    def certain(self):
        """Returns the users whose accounts no interrupted move can change."""
        return [user for user in self.users if self.model.is_certain(user)]

    # ---- the site

    def status(self):
        def problems():
            report = self.node().admin.checked("GET", "/cluster/health")
            return [p["what"] for p in report["problems"] if p["severity"] == "problem"]
        self.site.cluster.wait_healthy(LIMIT)
        eventually(problems)

    def options(self):
        """The nodes agree after all their restarts and replacements, and notice a difference."""
        def differences():
            report = self.node().admin.checked("GET", "/cluster/health")
            return [p["what"] for p in report["problems"] if p["check"] == "options"]

        def reload(text):
            path.write_text(text)
            self.site.cluster.signal(odd, signal.SIGHUP)
        odd = self.node().id
        path = Path(self.site.config_of(odd))
        original = path.read_text()
        reload(original + "quota-warnings: {percent: [100]}\n")
        try:
            warning = re.compile(r"quota-warnings.percent differs: .* node %d\b" % odd)
            eventually(lambda: not any(map(warning.match, differences())) and "no warning")
        finally:
            reload(original)
        eventually(differences)

    def scrub(self):
        def reports():
            return admin.checked("GET", "/scrub")["nodes"]
        admin = self.node().admin
        admin.checked("POST", "/scrub", {})
        eventually(lambda: [r for r in reports() if r["requested"]])
        require(not any(r["found"] or r["damage"] for r in reports()), "damage: %s", reports())
        metrics = [pair for node in self.site.nodes() for pair in node.admin.metrics().items()]
        for kind, prefix in JOBS.items():
            if any(value > 0 for name, value in metrics if name.startswith(prefix)):
                self.tally.count(kind)

    def store(self):
        """The check misses a partition whose leader changes meanwhile, and reports that."""
        for is_last in False, False, True:
            try:
                self.site.command(self.node(), "cold", "check")
                return
            except AssertionError as e:
                if is_last or "the check is INCOMPLETE" not in str(e):
                    raise

    # ---- the protocols

    def jobs(self):
        """Removes some first, so that a node which no fault has restarted frees them."""
        self.queue.work(self.node())
        self.queue.check(self.node())

    def imap(self):
        self.model.settle(self.model.compare(self.of_all_users(read_folders)))
        for user in self.users:  # JMAP would hide what an interrupted expunge has marked.
            with sessions.imap(self.node(), user) as c:
                for folder in FOLDERS:
                    c.select(folder)
                    c.okay("UID STORE 1:* -FLAGS.SILENT (\\Deleted)")

    def jmap(self):
        def read(node, user):
            with contextlib.closing(sessions.Jmap(node, user)) as j:
                emails = j.method("Email/get", ids=j.method("Email/query")["ids"], properties=[
                    "subject", "mailboxIds", "keywords", "blobId"])["list"]
                return [Sighting(e["subject"], Place(user, folder, flags_of(e)),
                                 j.download(e["blobId"]))
                        for e in emails for folder in FOLDERS
                        if j.folders[folder] in e["mailboxIds"]]

        def flags_of(email):
            return frozenset(flag for flag in FLAGS if FLAGS[flag] in email["keywords"])
        self.model.compare(self.of_all_users(read))

    def pop3(self):
        def read(node, user):
            with sessions.pop3(node, user) as c:
                messages = [c.many("RETR %d" % number) for number in c.table("LIST")]
            return [Sighting(token_in(data[:2000]), Place(user, "INBOX", frozenset()), data)
                    for data in messages]
        self.model.compare(self.of_all_users(read), lambda place: place.folder == "INBOX",
                           has_flags=False)

    def search(self):
        for user in self.certain():
            with sessions.imap(self.node(), user) as c:
                for folder in FOLDERS:
                    topic = self.rng.choice(TOPICS)
                    c.okay("EXAMINE " + folder)
                    c.okay("UID SEARCH RETURN (SAVE) BODY " + topic)
                    found = sorted(token_in(items["ENVELOPE"][1]) for items in
                                   c.okay("UID FETCH $ ENVELOPE").by_uid().values())
                    expected = sorted(m.token for m, place in self.model.held_by(user)
                                      if place.folder == folder and m.topic == topic)
                    require(found == expected, "%r/%s has %s in %s instead of %s", user, folder,
                            topic, found, expected)

    def quota(self):
        for user in self.certain():
            node = self.node()
            with sessions.imap(node, user) as c:
                size = sum(c.okay("STATUS %s (SIZE)" % folder).one("STATUS").values[1][1]
                           for folder in FOLDERS)
            quota = node.admin.checked("GET", "/accounts/%s/quota" % user.name)
            found = quota["messages"]["used"], quota["storage"]["used"]
            expected = len(self.model.held_by(user)), size
            require(found == expected, "%r uses %s instead of %s", user, found, expected)

    def managesieve(self):
        for user in self.users:
            with sessions.managesieve(self.node(), user) as c:
                names, (text,) = c.scripts(), c.okay("GETSCRIPT", "main").lines[0]
            possible = {folder for folder in user.filters if script(folder) == text.decode()}
            require(possible and names == ["main*"], "%r has the scripts %s: %r", user, names, text)
            user.filters = possible

    def sharing(self):
        for user in self.certain():
            check_rights(self.node(), user)
            with sessions.imap(self.node(), user.guest) as c:
                count = c.select("Other Users/%s/%s" % (user.name, SHARED)).one("EXISTS").number
            expected = sum(place.folder == SHARED for _, place in self.model.held_by(user))
            require(count == expected, "the guest of %r sees %d messages instead of %d", user,
                    count, expected)

    def domains(self):
        def problem():
            admin = self.node().admin
            found = {d["name"]: d["accounts"] for d in admin.checked("GET", "/domains")["domains"]}
            expected = {domain: sum(user.name.endswith("@" + domain) for user in self.users)
                        for domain in found}
            return found != expected and "accounts: %s instead of %s" % (found, expected)
        eventually(problem)

    def directory(self):
        for node in self.site.nodes():
            self.staff.check(node)

    def turnover(self):
        self.staff.change()
        self.directory()

    def retention(self):
        def count(c):
            c.okay("EXAMINE Trash")
            return len(c.okay("SEARCH SUBJECT " + EXPIRED).search())
        with sessions.imap(self.node(), self.expiring) as c:
            eventually(lambda: count(c) and "Trash still has an expired message")

    def importing(self):
        """Stores a message for retention(). Only an import can give it an old SAVEDATE."""
        node, user = self.node(), self.rng.choice(self.users)
        secret = node.admin.checked("POST", "/accounts/%s/import" % user.name, {})["secret"]
        with sessions.connect_imap(node) as c:
            c.okay("AUTHENTICATE X-TIDEMARK-IMPORT ",
                   base64.b64encode(("%s\0%s" % (user.name, secret)).encode()))
            uid = c.okay("STATUS Trash (UIDNEXT)").one("STATUS").values[1][1]
            date = '"01-Jan-2020 00:00:00 +0000"'
            c.okay("APPEND Trash () %s IMPORTED (UID %d SAVEDATE %s) " % (date, uid, date),
                   Lit(erasure.message("old", subject=EXPIRED), plus=True))
        self.expiring = user

    def push(self):
        """A subscription that has lived through the round must report a new state."""
        def check(user):
            node, device = self.node(), self.devices.get(user)
            if user.is_subscribed:
                device.jmap = sessions.Jmap(node, user)
                with sessions.imap(node, user) as c:
                    c.okay("APPEND Trash (\\Deleted) ", Lit(erasure.message("push"), plus=True))
                    c.select("Trash")
                    c.okay("EXPUNGE")
                device.catch_up()
                self.tally.count("job push")
            else:
                device = self.subscribe(node, user)
            device.jmap.close()
        with ThreadPoolExecutor() as pool:
            list(pool.map(check, self.certain()))

    def subscribe(self, node, user):
        device = self.devices[user] = Device(self.site.push, node, user.name, user.password,
                                             tls=True)
        device.call("set", destroy=device.ids())
        user.is_subscribed = True
        return device.subscribe()

    # ---- the copies

    def check_clone(self, server):
        server.start()
        self.model.compare(self.of_all_users(read_folders, server))
        for user in self.users:
            check_rights(server, user)
        self.queue.check(server)
        self.staff.check(server)
        if server.stop() != 0:
            raise Wrong(server.log_tail())

    def backup(self):
        self.operator.back_up()
        server = self.site.clone("restored")
        self.site.command(None, "restore", "--to", server.data, "--from", self.operator.backups)
        self.check_clone(server)
        self.operator.forget_removed_nodes()

    def standby(self):
        """Promotes a copy of the paused standby's files. A restart would hide its growth."""
        def lag():
            status = standby.status()
            is_synced = status["state"] == "following" and (status["synced_ms"] or 0) > now_ms
            return None if is_synced else status

        def act(action):
            return subprocess.run(server.command() + ["--standby", action], env=server.env,
                                  capture_output=True, text=True, timeout=LIMIT)
        standby, now_ms, server = self.site.standby, time.time() * 1000, self.site.clone("promoted")
        eventually(lag)
        standby.signal(signal.SIGSTOP)
        try:
            eventually(lambda: not self.site.cluster.stands_still(standby.process.pid))
            shutil.copytree(standby.data, server.data, dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("reserve"))
        finally:
            standby.signal(signal.SIGCONT)
        # It follows, so the leaders have confirmed these epochs.
        require(any(recorded_epochs(server.data, PARTITIONS)) and "warning" not in standby.status(),
                "the standby lacks the main site's epochs")
        done = act("promote")
        require(done.returncode == 1 and "the main site is running" in done.stderr,
                "the running main site does not prevent a promotion: %s", done)
        done = act("force-promote")
        require(done.returncode == 0, "the copy cannot be promoted: %s", done.stderr)
        self.check_clone(server)
        self.promoted = server.data

    def rescue(self):
        """Deletes a message, and gets it back from the promoted copy."""
        choices = [(m, place) for user in self.certain() if user is not self.expiring
                   for m, place in self.model.held_by(user) if m.is_plain]
        if not choices:
            return
        (message, place), node = self.rng.choice(choices), self.node()
        message.is_plain = False  # The recovery folder keeps a copy.
        with sessions.imap(node, place.user) as c:
            c.select(place.folder)
            (uid,) = c.okay("UID SEARCH SUBJECT " + message.token).search()
            c.okay("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid)
            c.okay("UID EXPUNGE %d" % uid)
        result = self.site.command(node, "rescue", self.promoted, "--account", place.user.name,
                                   "--work", self.site.new_folder("work"), *node.imap_options)
        require(result["added"] == 1, "the rescue of %s ended with %s", message.token, result)
        self.model.compare(self.of_all_users(read_folders))
        self.tally.count("job rescue")

    def switch(self):
        """Retires the main site, so it can only end a run."""
        standby = self.site.standby
        require(standby.stop() == 0, "%s", standby.log_tail())
        result = standby.succeed("switch")
        require(result["lossless"] and not result["unreadable_count"], "%s", result)
        self.check_clone(standby)
