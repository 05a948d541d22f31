"""Accounts of different groups in one partition, for tests of what an erasure rewrites."""
import glob
import os
import random

from lib import compressed, erasure
from lib.backups import expunge
from lib.bitflips import append_all, bodies

GROUPS = 16  # ACCOUNT_GROUPS
LARGE, MESSAGES = 70_000, 8  # One expunge leaves too little garbage for an ordinary sweep.


def files_with(data, word):
    """Returns the names of the compressed files that contain the word."""
    found = set()
    for path in glob.glob(os.path.join(data, "bulk", "*.zst")):
        try:
            with open(path, "rb") as f:
                if word.encode() in compressed.plain(f.read()):
                    found.add(os.path.basename(path))
        except FileNotFoundError:
            pass
    return found


class Accounts:
    """Each message contains its account's word. `connect` logs in to an account."""

    def __init__(self, names, connect):
        self.connect, self.rng = connect, random.Random(1)
        self.words = {name: erasure.marker() for name in names}
        self.mails = {name: [self.mail(word) for _ in range(MESSAGES)]
                      for name, word in self.words.items()}
        clients = {name: connect(name) for name in names}
        for i in range(MESSAGES):
            for name, c in clients.items():
                append_all(c, self.mails[name][i:i + 1])
        for c in clients.values():
            c.close()

    def mail(self, word, size=LARGE):
        return compressed.wordy_mail(self.rng, size, word)

    def expunge_one(self, *names):
        for name in names:
            with self.connect(name) as c:
                expunge(c, "1")
            del self.mails[name][0]

    def files(self, data, *names):
        found = [files_with(data, self.words[name]) for name in names]
        assert all(found)
        return found

    def traces(self, data, *names):
        return erasure.find(data, {name: self.words[name] for name in names})

    def assert_intact(self, *names):
        for name in names:
            with self.connect(name) as c:
                assert bodies(c) == self.mails[name]
