"""ops/node lock-out without machines: three run its steps at once, each in a directory of its own,
with a directory for etcd. tests/cluster/test_machines.py has it whole."""
import concurrent.futures
import hashlib
import io
import os
import shutil
import subprocess

import pytest

from tidemark.node import machine_certificates
from tidemark.certificates import make_ca, make_missing
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble
from tidemark.node import lock_steps, rotate_key
from tidemark.node.lock_steps import LockSteps

pytestmark = pytest.mark.tidemark_only
STEPS = (1, 2, 3, 4, 5)
NODES = (1, 2, 4)
STOLEN = 3


class Rows:
    """Etcd, as a directory that all machines see."""

    def __init__(self, folder):
        self.folder = folder

    def place(self, key):
        return str(self.folder / key.replace("/", "_"))

    def put(self, key, value):
        write(self.place(key), value)

    def get(self, key):
        return read(self.place(key)) or None


class PretendedNode:
    """Its machine has no service that would have to hear of anything."""

    def __init__(self, top, number):
        self.machine, self.number, self.rows = Machine(str(top / str(number))), number, \
            Rows(top / "rows")
        self.services = self

    def id(self):
        return self.number

    def page(self):
        return {"nodes": [{"id": n, "state": "member"} for n in (*NODES, STOLEN)]}

    def etcd(self):
        return self.rows

    def runs(self, _):
        return False

    def reload(self, _):
        pass

    def wait_until(self, *_):
        pass


class Watched(LockSteps):
    """It keeps what its machine shows and trusts after each step."""

    def tell(self, step):
        shutil.copytree(self.machine.tls, self.at(step))
        shutil.copy(self.machine.file("cluster.key"), self.at(step))
        return super().tell(step)

    def at(self, step):
        return self.machine.file("at%d" % step)


@pytest.fixture
def three(tmp_path, monkeypatch):
    """The first one has drawn the new key and CA, and all have them."""
    def give(_, *paths):
        for path in paths:
            os.chmod(path, 0o600)
    monkeypatch.setattr(machine_certificates, "give_to", give)
    monkeypatch.setattr("tidemark.machine.give_to", give)
    (tmp_path / "rows").mkdir()
    made = {}
    for number in NODES:
        m = Machine(str(tmp_path / str(number)))
        lock = m.file("lock-out")
        os.makedirs(m.tls)
        os.mkdir(lock)
        write(m.config.path, "cluster:\n  advertise: 127.0.0.1\n")
        for name, text in (("cluster", "uuid"), ("cluster.key", "1 old")):
            write(m.file(name), text + "\n")
        for name in ("ca.pem", "ca.key") if number > 1 else ():
            shutil.copy(os.path.join(made[1].machine.tls, name), m.tls)
            shutil.copy(made[1].file(name), lock)
        make_missing(m.tls)
        make_ca(lock, "new")
        write(os.path.join(lock, "cluster.key"), "2 new\n")
        shutil.copy(os.path.join(m.tls, "ca.pem"), os.path.join(lock, "old.pem"))
        made[number] = Watched(PretendedNode(tmp_path, number), lock, STOLEN)
    return made


def run_all(machines):
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for done in [pool.submit(m.run) for m in reversed(machines.values())]:
            done.result(60)


def trusts(one, other):
    """Does a machine in this state take the certificate of one in that?"""
    return subprocess.run(["openssl", "verify", "-CAfile", one + "/ca.pem", other + "/server.pem"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def test_at_every_step_all_understand_each_other(three):
    run_all(three)
    first, last = three[1], three[4]
    keys = [read(first.at(step) + "/cluster.key").split("\n") for step in STEPS]
    assert keys == [["1 old", "2 new"]] * 3 + [["2 new", "1 old"], ["2 new"]]
    for step in STEPS:
        for next_step in (step, min(step + 1, STEPS[-1])):
            a, b = first.at(step), last.at(next_step)
            assert trusts(a, b) and trusts(b, a), (step, next_step)
    # The stolen machine, if it runs, would take over from all that it does not understand.
    for step in STEPS:
        at = last.at(step)
        assert read(at + "/cluster.key").startswith("1 old") or not trusts(at, first.at(1)), step
    assert os.stat(os.path.join(first.machine.tls, "ca.key")).st_mode & 0o077 == 0


@pytest.mark.slow
def test_who_has_only_the_old_key_cannot_hurry_the_others(three, monkeypatch):
    """The stolen machine says in etcd that all have done the first step."""
    first = three[1]
    for node in NODES:
        first.node.rows.put(first.place(1, node), "1")
    monkeypatch.setattr(lock_steps, "WAIT_SECONDS", 2)
    first.progress.out, first.progress.pause = io.StringIO(), lambda _: 0
    with pytest.raises(Trouble, match="not all machines have finished this step"):
        first.run()
    assert first.progress.out.getvalue().startswith(
        "... locking out: 6 %, step 1 of 5, waiting for node 2, 4\n")
    assert read(first.machine.file("cluster.key")) == "1 old\n2 new"
    monkeypatch.setattr(lock_steps, "WAIT_SECONDS", rotate_key.WAIT_SECONDS)
    shutil.rmtree(first.at(1))
    run_all(three)  # and it goes on
    assert read(first.machine.file("cluster.key")) == "2 new"


def test_machines_of_a_release_before_take_part(three):
    """What they write into etcd is understood, and what they read there."""
    sealed = "U2FsdGVkX1/n/nJLJnwFCHp2IyBvwL0SRK/FxhBWxWw="
    assert rotate_key.seal("-d", sealed, "1 old") == "2 abcdef"
    assert rotate_key.seal("-d", rotate_key.seal("-e", "2 x", "1 old"), "1 old") == "2 x"
    assert three[1].place(3, 4) == "/tidemark-lock-out/uuid/2/3/4"
    assert three[1].proof(3, 4) == hashlib.sha256(b"2 new 3 4").hexdigest()
