"""source_runs.py: runs the import from a mock source in the test's own process, where waiting takes
no time."""
import json

import pytest

from lib import moves
from source_mock import Source
from tidemark.cli.parser import run
from tidemark.cli.table import load
from tidemark.migrate import command
from tidemark.stopping import stop


class Move:
    """One account on a source and on Tidemark."""

    def __init__(self, server, name, monkeypatch, capsys):
        self.server, self.monkeypatch, self.capsys = server, monkeypatch, capsys
        self.source, self.person = Source(), moves.Person(server, name)
        self.now = 0.0  # seconds that the import has waited
        self.said = ""
        monkeypatch.setenv("ME", "tidemark import")
        monkeypatch.setenv("IMAP_PASSWORD", "secret")
        monkeypatch.setattr(stop, "sleep", self.sleep)

    def sleep(self, seconds):
        self.now += seconds

    def run(self, *options, code=0):
        """Returns the last line."""
        actual = run(load("import"), [
            "--from", self.source.address, *options,
            *[self.person.name] * ("--list" not in options),
            "--server", "%s:%d" % (self.server.host, self.server.ports["imap"]),
            "--admin", "%s:%d" % (self.server.host, self.server.ports["admin"])])
        out, self.said = self.capsys.readouterr()
        assert actual == code, self.said
        return json.loads(out.splitlines()[-1]) if out else None

    def counts(self, *options, code=0):
        line = self.run(*options, code=code)
        assert line["source"] - sum(line["missing"].values()) + line["only_here"] == line["here"]
        return line["source"], line["here"], line["missing"]

    def client(self):
        return moves.at(self.server, self.person)

    def contents(self):
        return {name: box for name, box in moves.contents(self.client()).items() if box}

    def bodies(self):
        return {name: {uid: found[2] for uid, found in box.items()}
                for name, box in self.contents().items()}

    def is_exact(self):
        return self.bodies() == {name: {uid: mail.body for uid, mail in folder.mails.items()}
                                 for name, folder in self.source.folders.items() if folder.mails}


@pytest.fixture
def move(server, request, monkeypatch, capsys):
    # The source has no ManageSieve, and its usual port is not the test's.
    monkeypatch.setattr(command.Importing, "old_scripts", lambda *_: None)
    found = Move(server, "source%x" % abs(hash(request.node.nodeid)), monkeypatch, capsys)
    yield found
    found.source.stop()
