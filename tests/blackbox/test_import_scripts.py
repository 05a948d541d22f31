"""The import deletes a Sieve script only after the source has confirmed that it is gone."""
import pytest

from lib.managesievec import Sieve, needs_worker, serve
from source_runs import Move
from tidemark.imap import Refused
from tidemark.migrate import command
from tidemark.migrate.managesieve import ManageSieve
from tidemark.migrate.scripts import Scripts, is_gone_from_home

pytestmark = pytest.mark.tidemark_only


class OldSieve(ManageSieve):
    """The source's ManageSieve. It answers `refusal`, or OK, for a script that it lacks."""

    def __init__(self, texts, active):
        self.capabilities, self.listed = {"SASL": "PLAIN"}, Scripts(texts, active)
        self.texts, self.refusal = dict(texts), "[NONEXISTENT] No such script"

    def ask(self, verb, name=b""):
        if verb == "LISTSCRIPTS":
            return [[name.encode(), *["ACTIVE"] * (name == self.listed.active)]
                    for name in self.listed.texts]
        if name.decode() in self.texts:
            return [[self.texts[name.decode()]]]
        if self.refusal:
            raise Refused("ManageSieve", self.refusal)
        return []

    def log_in(self, *_):
        pass

    def close(self):
        pass


@pytest.fixture
def move(monkeypatch, capsys):
    server = serve().start()
    found = Move(server, "joe", monkeypatch, capsys)
    yield found
    found.source.stop()
    assert server.stop() == 0
    server.remove()


@needs_worker
def test_an_empty_listing_neither_deletes_nor_deactivates(move, monkeypatch):
    def run(code):
        line = move.run("--sieve", "127.0.0.1:%d" % move.server.ports["sieve"], code=code)
        c = Sieve(move.server.host, move.server.ports["sieve"])
        assert c.login("joe", move.person.password).ok
        return line["removed"], sorted(c.scripts())

    old = OldSieve({"a": b"keep;\r\n", "b": b"stop;\r\n", "c": b"nonsense"}, "a")
    monkeypatch.setattr(command, "connect_sieve", lambda *_: old)
    unchanged = 0, ["a*", "b", "c (not valid here)"]
    assert run(1) == unchanged
    old.listed = Scripts()
    assert run(1) == unchanged and move.said.count("does not confirm its deletion") == 3
    old.texts.clear()
    for old.refusal in ("", "[TRYLATER] Internal error", "[] Storage not found, try again later"):
        assert run(1) == unchanged
    old.refusal = "[NONEXISTENT] No such script"
    assert run(0) == (3, [])


def test_only_a_sieve_directory_shows_that_a_script_file_is_gone(tmp_path):
    assert not is_gone_from_home(str(tmp_path), "a")
    (tmp_path / "sieve").mkdir()
    assert is_gone_from_home(str(tmp_path), "a")
