"""The clients: one thread for each user, which makes one request after another through random
protocols and nodes, and records the answers in the model.

To add a request, write its method and give it a weight in one of the tables.
"""
import contextlib
import random
import re
import socket
import threading
import time

import sessions
from faults import FAMILIES
from lib import lmtpc, mtac
from lib.clients import INLINE_MAX_BYTES
from lib.imapc import Lit, quote
from model import FLAGS, FOLDERS, LOCAL_DATE, RECOVERY, SHARED, SIZES, Place, script, token_in
from sessions import find_uid
from sites import COLLECT_SECONDS, UPLOAD_SECONDS
from tally import Wrong, require

ADDING = {"imap-append": 6, "lmtp-deliver": 3, "lmtp-retry": 3, "lmtp-filtered": 2,
          "lmtp-two-recipients": 1, "jmap-import": 2, "imap-copy": 1, "imap-idle": 1}
REMOVING = {"imap-expunge": 4, "jmap-destroy": 2, "pop3-delete": 2}
OTHERS = {"imap-fetch": 4, "imap-store": 3, "imap-move": 2, "imap-move-to-shared": 2,
          "imap-recover": 1, "jmap-download": 2, "jmap-update": 2, "pop3-retrieve": 1,
          "managesieve-put": 2, "mta-requests": 1, "imap-queue": 2, "ldap-visit": 1}
REQUESTS = ADDING | REMOVING | OTHERS
KINDS = ["client " + name for name in REQUESTS] + ["size " + name for name in SIZES]
MESSAGES = 24  # that an account has on average
PAUSE_SECONDS = 0.5  # between two requests, on average
NODE_CHANGES = 0.1  # for each request
MOVE_SETTLES_SECONDS = 45  # A leader continues an interrupted move at least every 30 seconds.
STORE_RECOVERS_SECONDS = 15  # Reads fail immediately until a probe has reached the store.
NO_FLAGS = frozenset()
# How the protocols refuse an expired upload. It justifies neither a hang nor a lost connection.
EXPIRED = re.compile(r"\[UNAVAILABLE\]|<451 |\b503\b|account is busy|upload has expired")


class NothingToDo(Exception):
    """The account has no suitable message."""


class Client(threading.Thread):
    def __init__(self, soak, user):
        super().__init__(daemon=True)
        self.site, self.model, self.faults = soak.site, soak.model, soak.faults
        self.tally, self.is_working, self.user = soak.tally, soak.is_working, user
        self.rng = random.Random("%d %r" % (soak.seed, user))
        self.postponed, self.queue, self.staff = soak.postponed, soak.queue, soak.staff
        self.untried = self.rng.sample(list(REQUESTS), len(REQUESTS))
        self.node = self.imap_session = self.jmap_session = None
        self.connected, self.is_uploading = 0.0, False

    def run(self):
        while not self.tally.must_stop():
            time.sleep(self.rng.uniform(0, 2 * PAUSE_SECONDS))
            with self.user.lock:
                if self.is_working.is_set():
                    self.request(self.choose())

    def choose(self):
        """Keeps the amount of mail constant, and tries every request early."""
        count = len(self.model.held_by(self.user))
        if self.untried and count > 4:
            return self.untried.pop()
        table = OTHERS if count > 4 and self.rng.random() < 0.45 else \
            ADDING if self.rng.gauss(MESSAGES, 3) > count else REMOVING
        return self.rng.choices(list(table), list(table.values()))[0]

    def request(self, name):
        if "client " + name in self.postponed:
            return
        if self.node is None or self.user.signed_out > self.connected or \
                self.rng.random() < NODE_CHANGES:
            self.change_node()
        begun, self.is_uploading = time.monotonic(), False
        with self.tally.checking("client " + name):
            try:
                getattr(self, name.replace("-", "_"))()
                self.tally.count("client " + name)
            except NothingToDo:
                pass
            except Wrong as e:
                raise Wrong("%r on node %d: %s" % (self.user, self.node.id, e)) from e
            except Exception as e:
                if not sessions.is_temporary(e):
                    raise
                require(self.is_justified(e, begun),
                        "no fault justifies the error of %r on node %d after %.1f s: %r",
                        self.user, self.node.id, time.monotonic() - begun, e)
                self.disconnect()

    def is_justified(self, error, begun):
        has_expired = self.is_uploading and time.monotonic() - begun > UPLOAD_SECONDS and \
            self.faults.between(begun) and EXPIRED.search(str(error))
        return has_expired or self.faults.has_hit(self.node.id, self.connected) or \
            self.faults.between(begun - STORE_RECOVERS_SECONDS) & set(FAMILIES["store"])

    def change_node(self):
        self.disconnect()
        self.connected = time.monotonic()
        self.node = self.rng.choice(self.site.nodes())

    def disconnect(self):
        for session in filter(None, (self.imap_session, self.jmap_session)):
            session.close()
        self.node = self.imap_session = self.jmap_session = None

    @property
    def imap(self):
        self.imap_session = self.imap_session or sessions.imap(self.node, self.user)
        return self.imap_session

    @property
    def jmap(self):
        self.jmap_session = self.jmap_session or sessions.Jmap(self.node, self.user)
        return self.jmap_session

    # ---- choices

    def new_message(self, sender="ann@example.net", sizes=tuple(SIZES)):
        """Returns the message, its contents, and the kind of work that storing it counts as."""
        missing = [name for name in sizes if not self.tally.done["size " + name]]
        size = missing[self.user.number % len(missing)] if missing else \
            self.rng.choices(sizes, [SIZES[name][1] for name in sizes])[0]
        message, data = self.model.new_message(self.rng, SIZES[size][0], sender)
        self.is_uploading = len(data) > INLINE_MAX_BYTES
        return message, data, "size " + size

    def pick(self, is_suitable=lambda message, place: True):
        found = [pair for pair in self.model.held_by(self.user) if is_suitable(*pair)]
        if not found:
            raise NothingToDo
        return self.rng.choice(found)

    def pick_single(self):
        """JMAP changes all copies in an account together."""
        return self.pick(lambda message, _: len(message.places(self.user)) == 1)

    def some_flags(self):
        return frozenset(flag for flag in FLAGS if self.rng.random() < 0.4)

    def new_place(self):
        return Place(self.user, self.rng.choice(FOLDERS), self.some_flags())

    def elsewhere(self, message, place):
        free = [f for f in FOLDERS if f not in [p.folder for p in message.places(self.user)]]
        if not free:
            raise NothingToDo
        return place._replace(folder=self.rng.choice(free))

    @contextlib.contextmanager
    def with_host(self):
        """Keeps the operator away from the account that shares a folder with this user."""
        if not self.user.host.lock.acquire(blocking=False):
            raise NothingToDo
        try:
            yield self.user.host
        finally:
            self.user.host.lock.release()

    # ---- IMAP

    def imap_append(self):
        c, place = self.imap, self.new_place()
        message, data, kind = self.new_message()
        with self.model.changing(message, "APPEND", add=[place]):
            c.okay("APPEND %s (%s) %s" % (place.folder, " ".join(place.flags),
                                          self.rng.choice(["", LOCAL_DATE + " "])),
                   Lit(data, plus=self.rng.random() < 0.5))
        self.tally.count(kind)

    def imap_fetch(self):
        message, place = self.pick()
        uid = find_uid(self.imap, place.folder, message.token)
        items = self.imap.okay("UID FETCH %d (FLAGS BODY.PEEK[])" % uid).by_uid()[uid]
        message.check_data(items["BODY[]"])
        require(sessions.flags_in(items) == place.flags, "%s has the flags %s after: %s",
                message.token, items["FLAGS"], message.story)

    def imap_store(self):
        message, place = self.pick_single()
        uid, flags = find_uid(self.imap, place.folder, message.token), self.some_flags()
        with self.model.changing(message, "STORE", place, [place._replace(flags=flags)]):
            self.imap.okay("UID STORE %d FLAGS (%s)" % (uid, " ".join(flags)))

    def imap_copy(self):
        message, place = self.pick()
        uid, target = find_uid(self.imap, place.folder, message.token), \
            self.elsewhere(message, place)
        message.is_plain = False
        with self.model.changing(message, "COPY", add=[target]):
            self.imap.okay("UID COPY %d %s" % (uid, target.folder))

    def imap_move(self):
        message, place = self.pick()
        uid, target = find_uid(self.imap, place.folder, message.token), \
            self.elsewhere(message, place)
        with self.model.changing(message, "MOVE", place, [target]):
            self.imap.okay("UID MOVE %d %s" % (uid, target.folder))

    def imap_move_to_shared(self):
        message, place = self.pick(lambda message, _: message.is_plain)
        uid = find_uid(self.imap, place.folder, message.token)
        with self.with_host() as host:
            message.is_plain = False
            with self.model.changing(message, "MOVE to %r" % host, place,
                                     [Place(host, SHARED, place.flags)], MOVE_SETTLES_SECONDS):
                self.imap.okay("UID MOVE %d %s" % (
                    uid, quote("Other Users/%s/%s" % (host.name, SHARED))))

    def expunge(self, message, place):
        """An interruption may leave the flag \\Deleted, which the audit removes."""
        uid = find_uid(self.imap, place.folder, message.token)
        try:
            with self.model.changing(message, "EXPUNGE", place):
                self.imap.okay("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid)
                self.imap.okay("UID EXPUNGE %d" % uid)
        finally:
            message.is_plain = False

    def imap_expunge(self):
        self.expunge(*self.pick())

    def imap_recover(self):
        message, place = self.pick(lambda message, _: message.is_plain)
        self.expunge(message, place)
        uid = find_uid(self.imap, RECOVERY, message.token)
        with self.model.changing(message, "MOVE from " + RECOVERY, add=[place]):
            self.imap.okay("UID MOVE %d %s" % (uid, place.folder))

    def imap_idle(self):
        c = self.imap
        exists = c.select("INBOX").one("EXISTS").number
        tag = c.idle()
        self.lmtp_deliver()
        c.idle_until(lambda _: c.mirror.exists > exists, c.timeout)
        c.idle_done(tag)

    def imap_queue(self):
        self.is_uploading = True
        self.queue.work(self.node)

    def ldap_visit(self):
        self.rng.choice(self.staff.employees).visit(self.node)

    # ---- LMTP

    def deliver(self, sender, targets):
        """`targets` maps each address to the places of which the message must reach one."""
        with sessions.lmtp(self.node) as c:
            c.okay("MAIL FROM:<%s>" % sender)
            for address in targets:
                c.okay("RCPT TO:<%s>" % address)
            c.okay("DATA")
            message, data, kind = self.new_message(sender)
            message.is_plain = len(targets) == 1
            with contextlib.ExitStack() as changes:
                for places in targets.values():
                    changes.enter_context(self.model.changing(message, "LMTP", add=places))
                c.send_raw(lmtpc.stuff(data) + b".\r\n")
                replies = [c.reply() for _ in targets]
                assert all(reply.code == 250 for reply in replies), replies
        self.tally.count(kind)

    def lmtp_deliver(self):
        address = self.rng.choice([self.user.name, self.user.alias])
        self.deliver("ann@example.net", {address: [Place(self.user, "INBOX", NO_FLAGS)]})

    def lmtp_retry(self):
        """Postfix delivers again, to any node, whatever has become of the first attempt."""
        def attempt():
            with sessions.lmtp(self.node) as c:
                c.okay("XFORWARD IDENT=" + message.token)
                accepted, replies = c.deliver([self.user.name], data, "ann@example.net")
                assert [reply.code for reply in replies] == [250], (accepted, replies)
        message, data, kind = self.new_message()
        with self.model.changing(message, "LMTP twice", add=[Place(self.user, "INBOX", NO_FLAGS)]):
            try:
                attempt()
            except Exception as e:
                if not sessions.is_temporary(e):
                    raise
            self.change_node()
            attempt()
        self.tally.count(kind)

    def lmtp_filtered(self):
        self.deliver("list@example.net", {self.user.name: [
            Place(self.user, folder, NO_FLAGS) for folder in self.user.filters]})

    def lmtp_two_recipients(self):
        with self.with_host() as host:
            self.deliver("ann@example.net", {user.name: [Place(user, "INBOX", NO_FLAGS)]
                                             for user in (self.user, host)})

    # ---- JMAP

    def jmap_import(self):
        """Uploads stay for a while, so large ones would make the disk usage grow."""
        j, place = self.jmap, self.new_place()
        message, data, kind = self.new_message(sizes=("tiny", "small", "medium", "chunked"))
        self.is_uploading = True  # JMAP stores even small messages in chunks.
        expires = time.monotonic() + COLLECT_SECONDS
        email = {"blobId": j.upload(data), "mailboxIds": {j.folders[place.folder]: True},
                 "keywords": {FLAGS[flag]: True for flag in place.flags}}
        with self.model.changing(message, "Email/import", add=[place]):
            try:
                j.method("Email/import", emails={"k": email})
            except AssertionError as e:
                if "existing blob" in str(e) and time.monotonic() > expires:
                    raise TimeoutError("the upload has expired") from e  # A fault must justify it.
                raise
        self.tally.count(kind)

    def jmap_download(self):
        message, place = self.pick()
        email, = self.jmap.method("Email/get", ids=[self.jmap.find(place.folder, message.token)],
                                  properties=["blobId"])["list"]
        message.check_data(self.jmap.download(email["blobId"]))

    def jmap_update(self):
        message, place = self.pick_single()
        email, target = self.jmap.find(place.folder, message.token), self.new_place()
        patch = {"mailboxIds": {self.jmap.folders[target.folder]: True},
                 "keywords": {FLAGS[flag]: True for flag in target.flags}}
        with self.model.changing(message, "Email/set", place, [target]):
            self.jmap.method("Email/set", update={email: patch})

    def jmap_destroy(self):
        message, place = self.pick_single()
        email = self.jmap.find(place.folder, message.token)
        with self.model.changing(message, "Email/set destroy", place):
            self.jmap.method("Email/set", destroy=[email])

    # ---- POP3

    def find_number(self, c, message):
        """Only messages of about the right size need a TOP."""
        for number, size in c.table("LIST").items():
            if 0 <= int(size) - message.size < 1000 and \
                    token_in(c.many("TOP %d 0" % number)) == message.token:
                return number
        raise Wrong("POP3 lacks %s after: %s" % (message.token, message.story))

    def pop3_retrieve(self):
        message, _ = self.pick(lambda _, place: place.folder == "INBOX")
        with sessions.pop3(self.node, self.user) as c:
            message.check_data(c.many("RETR %d" % self.find_number(c, message)))
            c.okay("QUIT")

    def pop3_delete(self):
        message, place = self.pick(lambda _, place: place.folder == "INBOX")
        with sessions.pop3(self.node, self.user) as c:
            c.okay("DELE %d" % self.find_number(c, message))
            with self.model.changing(message, "DELE", place):
                c.okay("QUIT")

    # ---- ManageSieve and the services for the MTA

    def managesieve_put(self):
        folder = self.rng.choice(FOLDERS[1:3])
        with sessions.managesieve(self.node, self.user) as c:
            self.user.filters.add(folder)
            c.okay("PUTSCRIPT", "main", script(folder))
            self.user.filters = {folder}

    def mta_requests(self):
        def connect(client, service):
            return client(socket.create_connection((self.node.host, self.node.ports[service]), 60))
        name = self.user.name
        with connect(mtac.Lookup, "lookup") as c:
            answer = c.get("aliases", self.user.alias)
            assert answer == "OK " + name, answer
        with connect(mtac.Policy, "policy") as c:
            answer = c.check(recipient=name, size=1000)
            assert answer == "DUNNO", answer
        with connect(mtac.Sasl, "sasl") as c:
            answer = c.plain(name, self.user.password)
            if answer == [""]:
                raise EOFError
            assert answer[0] == "OK", answer
