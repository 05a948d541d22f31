"""The rounds that precede a soak with --upgrade: the site starts on the last release, and is
upgraded as docs/upgrade.md describes while its clients work.

The upgrade's steps are listed among the faults, because they justify the same errors.
"""
import copy
import os
import subprocess

import sessions
from audits import eventually, read_folders
from lib import compressed, history
from lib.bitflips import bodies
from lib.imapc import Lit
from model import LOCAL_DATE, User
from sites import COMMAND_LIMIT, PARTITIONS
from tally import require

RELEASE = "3a0a9e2e"
ROUND_SECONDS = 20
STEPS = ("old-backup", "old-compression", "old-restore", "compression")
KINDS = ["upgrade " + name for name in STEPS] + [
    "fault " + name for name in ("upgrade-standby", "upgrade-node", "finalize")]
# This work needs the new release, or would add its backups to those of the old one.
LATE_KINDS = {"action delete-and-restore", "action restore-domain",
              *("audit " + name for name in ("jobs", "turnover", "backup", "standby", "rescue"))}
ARCHIVED_MESSAGES, ARCHIVED_BYTES = 4, 300_000


def uncompressed(folders):
    return [data for data in folders if not compressed.bytes_in(data, "bulk/*.zst")]


class Upgrade:
    def __init__(self, soak):
        self.soak, self.site, self.tally = soak, soak.site, soak.tally
        self.archives = {}  # the large messages of accounts that no client changes
        self.backed_up = {}  # the contents of the users, with the names that they had then

    def run(self):
        self.fill_archives()
        self.play("add-node")
        self.check("old-backup")
        self.check("old-compression")
        self.play("upgrade-standby")
        for _ in self.site.cluster.ids():
            self.play("upgrade-node", "kill-leader")
        self.play("finalize", "kill", "kill-standby")
        self.check("old-restore")
        self.check("compression")

    def play(self, *faults):
        if not self.tally.must_stop():
            self.soak.play_faults(ROUND_SECONDS, faults)
            self.check_archives(self.soak.audits.node())

    def check(self, step):
        if not self.tally.must_stop():
            with self.tally.checking("upgrade " + step):
                getattr(self, step.replace("-", "_"))()
                self.tally.count("upgrade " + step)

    def fill_archives(self):
        for number in range(PARTITIONS):
            user, node = User(number), self.soak.audits.node()
            user.name = "archive%d" % number
            self.archives[user] = [compressed.wordy_mail(self.soak.rng, ARCHIVED_BYTES)
                                   for _ in range(ARCHIVED_MESSAGES)]
            node.admin.add(user.name, user.password)
            with sessions.imap(node, user) as c:
                for mail in self.archives[user]:
                    c.okay("APPEND INBOX %s " % LOCAL_DATE, Lit(mail))

    def check_archives(self, server):
        for user, mails in self.archives.items():
            with sessions.imap(server, user) as c:
                require(bodies(c) == mails, "the mail of %s has changed", user.name)

    def old_backup(self):
        """Uses the old release's commands too."""
        tools = self.site.new_folder("release")
        history.extract_tools(RELEASE, tools)
        for node in self.site.nodes():
            subprocess.run([*self.site.on_machine_of(node), os.path.join(tools, "ops", "tidemark"),
                            "backup", "--to", self.soak.operator.backups, *node.admin_options],
                           env=dict(os.environ, TIDEMARKD=self.site.release), check=True,
                           stdin=subprocess.DEVNULL, timeout=COMMAND_LIMIT)
        for user in map(copy.copy, self.soak.model.users):
            self.backed_up[user] = read_folders(self.soak.audits.node(), user)

    def old_compression(self):
        """A release build has no hook to hasten this, but it compresses a snapshot soon."""
        cluster = self.site.cluster
        eventually(lambda: uncompressed([cluster.data(max(cluster.ids()))]))

    def old_restore(self):
        server = self.site.clone("restored")
        self.site.command(None, "restore", "--to", server.data,
                          "--from", self.soak.operator.backups)
        server.start()
        self.check_archives(server)
        for user, expected in self.backed_up.items():
            require(read_folders(server, user) == expected, "the mail of %r differs", user)
        require(server.stop() == 0, "%s", server.log_tail())

    def compression(self):
        """The log keeps the landing files until the next backup."""
        cluster = self.site.cluster
        self.soak.operator.back_up()
        eventually(lambda: uncompressed([*map(cluster.data, cluster.ids()),
                                         self.site.standby.data]))
        for node in self.site.nodes():
            self.check_archives(node)
