"""ops/offsite and its unit, with a real restic and a local repository."""
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from lib import imapc
from lib.erasure import Clock, restart
from lib.mails import simple_mail
from lib.server import ROOT, Server, binary
from lib.waiting import wait_until
from tidemark.backup.vault import Vault
from tidemark.offsite import verifying
from tidemark.offsite.restic import Restic

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.skipif(not shutil.which("restic"), reason="restic is not installed")]

METRIC = "tidemark_offsite_time_seconds"
EXPIRE_ALL = ("--keep", "0.001s")
with open(ROOT + "/ops/systemd/tidemark-offsite.service") as unit:
    UNIT_ARGUMENTS = re.search("^ExecStart=/usr/bin/tidemark offsite (.*)", unit.read(),
                               re.M)[1].split()


class Machine:
    """A server, its backup directory and its offsite.env."""

    def __init__(self, folder, repository=None):
        self.folder, self.backups, self.server = folder, folder / "backups", None
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("RESTIC_")}
        self.env["TIDEMARKD"] = binary()
        self.variables = {"RESTIC_REPOSITORY": str(repository or folder / "repository"),
                          "RESTIC_PASSWORD": "a se#cret$",
                          "RESTIC_CACHE_DIR": str(folder / "cache")}
        (folder / "offsite.env").write_text(
            "# ours\n" + "".join('%s="%s"\n' % pair for pair in self.variables.items()))
        if repository is None:
            assert self.offsite("init") == {"done": "created"}

    def install(self):
        """Replaces the server by an empty one, and loses its backups."""
        if self.server:
            self.server.remove()
            shutil.rmtree(self.backups)
        self.server = Server(extra="partitions: 1\n").start()
        self.admin = "--admin", "127.0.0.1:%d" % self.server.ports["admin"]

    def run(self, *command, code=0, cwd=None, env=None):
        done = subprocess.run(command, env=self.env | (env or {}), cwd=cwd, capture_output=True,
                              text=True)
        assert done.returncode == code, done.stderr
        self.stderr = done.stderr
        return done.stdout

    def restic(self, *arguments, cwd=None):
        return self.run("restic", *arguments, cwd=cwd, env=self.variables)

    def offsite(self, *arguments, **options):
        out = self.run(ROOT + "/ops/offsite", *arguments, "--env", self.folder / "offsite.env",
                       **options)
        return out and json.loads(out)

    def backup(self):
        return json.loads(self.run(ROOT + "/ops/backup", "--to", self.backups, *self.admin))

    def copy(self, *arguments, code=0):
        """Runs the command of the unit."""
        out = self.run(ROOT + "/ops/offsite", *UNIT_ARGUMENTS, *self.admin, *arguments, code=code,
                       cwd=self.backups, env=self.variables)
        return out and json.loads(out)

    def start(self, *command):
        return subprocess.Popen(command, env=self.env | self.variables, cwd=self.backups, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE)

    def status(self):
        done = subprocess.run([ROOT + "/ops/status", *self.admin], env=self.env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.stdout

    def snapshots(self):
        return len(os.listdir(self.folder / "repository" / "snapshots"))

    def has_plain_text(self, name):
        return subprocess.run(["grep", "-rq", "confidential", self.folder / name]).returncode == 0


@pytest.fixture
def machine(tmp_path):
    m = Machine(tmp_path)
    m.install()
    m.server.admin.add("joe", "pw")
    with imapc.Client(m.server.host, m.server.ports["imap"]) as c:
        c.login("joe", "pw")
        c.okay("APPEND INBOX ", imapc.Lit(simple_mail(body="confidential\r\n" * 20000)))
    m.first = m.backup()
    m.cluster = m.first["share"].partition("-")[2]
    yield m
    m.server.remove()


@pytest.mark.ci
def test_a_reinstalled_machine_neither_prunes_nor_hides_the_real_backup(machine):
    m, restored = machine, machine.folder / "restored"
    assert m.server.admin.metrics()[METRIC] == -1
    m.copy()
    assert abs(m.server.admin.metrics()[METRIC] - m.first["time"]) < 1
    assert "off site" not in m.status()
    m.install()
    m.backup()
    m.copy()
    assert m.copy(*EXPIRE_ALL)["removed"] == 1 and m.snapshots() == 2
    listed = m.offsite("restore", "--to", restored, code=1)["series"]
    assert "--cluster" in m.stderr and not restored.exists()
    assert [s["cluster"] == m.cluster for s in listed] == [False, True]
    m.offsite("restore", "--to", restored, "--cluster", m.cluster)
    assert m.has_plain_text("restored") and not m.has_plain_text("repository")
    m.run(ROOT + "/ops/backup", "--check", "--to", restored)


@pytest.mark.ci
def test_a_jump_of_the_clock_deletes_no_snapshot(machine):
    m, clock = machine, Clock(machine.folder)
    m.server.env.update(clock.env)
    m.env.update(clock.env)
    restart(m.server)
    m.copy()
    clock.set_ahead(40)
    m.backup()
    assert m.copy("--keep", "14")["removed"] == 0 and m.snapshots() == 2


@pytest.mark.ci
def test_a_damaged_backup_does_not_replace_an_intact_snapshot(machine):
    m = machine
    m.copy()
    file = max(m.backups.glob("*/files/*/*"), key=lambda f: f.stat().st_size)
    file.write_bytes(bytes(file.stat().st_size))
    line = m.copy(*EXPIRE_ALL, code=1)
    assert not line["complete"] and file.name in m.stderr and m.snapshots() == 2
    m.offsite("restore", "--to", m.folder / "restored", code=1)
    assert "--snapshot" in m.stderr
    m.backup()  # repairs the file
    assert m.copy(*EXPIRE_ALL)["removed"] == 2


@pytest.mark.ci
def test_the_last_snapshot_with_the_backups_of_another_node_stays(machine):
    m, other = machine, machine.backups / ("node9-" + machine.cluster)
    shutil.copytree(m.backups / m.first["share"], other)
    for run in other.glob("runs/*"):
        run.write_text(json.dumps(json.loads(run.read_text()) | {"node": 9}))
    m.copy()
    shutil.rmtree(other)
    assert m.copy(*EXPIRE_ALL)["removed"] == 0


@pytest.mark.ci
def test_servers_that_share_a_repository_wait_for_locks_and_prune_only_their_own(machine):
    def copy_while_locked(*holder):
        """The holder keeps its lock until it has read its input."""
        with m.start("restic", *holder) as lock:
            wait_until(lambda: list(m.folder.glob("repository/locks/" + "[0-9a-f]" * 64)))
            copies = [one.start(ROOT + "/ops/offsite", *UNIT_ARGUMENTS, *one.admin, *EXPIRE_ALL)
                      for one in (m, other)]
            waits = [any("waiting" in line for line in copy.stderr) for copy in copies]
            lock.communicate(m.variables["RESTIC_PASSWORD"])
        outputs = [copy.communicate() for copy in copies]
        assert waits == [True, True] and [copy.returncode for copy in copies] == [0, 0], outputs
        return [json.loads(out)["removed"] for out, _ in outputs]

    m = machine
    (m.folder / "other").mkdir()
    other = Machine(m.folder / "other", m.folder / "repository")
    other.install()
    try:
        other.backup()
        assert copy_while_locked("key", "passwd", "--new-password-file", "/dev/stdin") == [0, 0]
        assert copy_while_locked("backup", "--stdin") == [1, 1]  # It blocks only the pruning.
        assert [(s["snapshots"], s["flaw"]) for s in m.offsite("list")["series"]] == [(1, "")] * 2
        other.offsite("restore", "--to", m.folder / "restored", "--cluster", m.cluster)
        assert m.has_plain_text("restored")
    finally:
        other.server.remove()


@pytest.mark.slow
def test_data_that_the_repository_has_lost_prevents_pruning(machine, monkeypatch):
    m = machine
    snapshot = m.copy()["snapshot"]
    monkeypatch.setattr(verifying, "START_COST_BYTES", 0)  # so that single files are read
    restic = Restic(str(m.folder / "offsite.env"))
    sizes, needed = restic.sizes(snapshot), verifying.needed_files(Vault(m.backups))
    largest = max(needed, key=sizes.get)
    assert verifying.read_back(restic, snapshot, {largest: needed[largest]}, sizes) == {largest}
    for pack in m.folder.glob("repository/data/*/*"):
        if not list(m.folder.glob("cache/*/data/*/" + pack.name)):  # it holds no directories
            pack.unlink()
    m.copy(*EXPIRE_ALL, code=1)
    assert m.snapshots() == 2


@pytest.mark.slow
def test_legacy_snapshots_are_restorable_and_deleted_only_on_request(machine):
    m = machine
    m.restic("backup", "--tag", "tidemark", "--exclude", "restore-*", ".", cwd=m.backups)
    m.offsite("forget", "--legacy", code=1)
    assert "--force" in m.stderr
    assert m.offsite("restore", "--to", m.folder / "restored")["series"][0]["legacy"] == 1
    assert m.has_plain_text("restored")
    m.offsite("restore", "--to", m.folder / "restored", code=1)
    m.backup()
    m.copy()
    assert m.copy(*EXPIRE_ALL)["removed"] == 1
    m.copy()
    m.restic("forget", "--tag", "tidemark", "--keep-last", "1")  # as the unit of 0.12.0 selects
    assert m.snapshots() == 3
    assert [(s["snapshots"], s["legacy"]) for s in m.offsite("list")["series"]] == [(3, 1)]
    assert m.offsite("forget", "--legacy") == {"removed": 1} and m.snapshots() == 2


@pytest.mark.slow
def test_the_same_node_with_a_new_backup_directory_begins_a_new_series(machine):
    m = machine
    old = m.copy()["snapshot"]
    shutil.rmtree(m.backups)
    m.backups.mkdir()
    m.copy(*EXPIRE_ALL, code=1)
    assert "there is no backup" in m.stderr and m.snapshots() == 1
    m.backup()
    assert m.copy(*EXPIRE_ALL)["removed"] == 0
    m.offsite("restore", "--to", m.folder / "restored", code=1)
    assert "--snapshot" in m.stderr
    m.offsite("restore", "--to", m.folder / "restored", "--snapshot", old)
    assert not list(m.folder.glob("restored/*/offsite-origin"))
    m.offsite("forget", "--series", old, code=1)
    assert m.offsite("forget", "--series", old, "--force") == {"removed": 1}
    assert m.snapshots() == 1


@pytest.mark.slow
def test_a_doubtful_backup_is_copied_but_prunes_nothing(machine):
    m, share = machine, machine.backups / machine.first["share"]

    def refusal():
        before = m.snapshots()
        assert m.copy(*EXPIRE_ALL, code=1)["removed"] == 0 and m.snapshots() == before + 1
        return m.stderr
    audit, run = next(share.glob("audits/*")), next(share.glob("runs/*"))
    intact = audit.read_text()
    audit.write_text(json.dumps(json.loads(intact) | {"damaged": ["bulk/00000001.bulk"]}))
    assert "is incomplete" in refusal() and m.server.admin.metrics()[METRIC] == 0
    assert m.offsite("list")["series"][0]["flaw"] == "incomplete"
    audit.write_text(intact)
    file = max(share.glob("files/*/*"), key=lambda f: f.stat().st_size)
    file.rename(m.folder / "aside")
    assert "missing or damaged" in refusal() and m.server.admin.metrics()[METRIC] == 0
    (m.folder / "aside").rename(file)
    run.write_text(json.dumps(json.loads(run.read_text()) | {"time": 86400}))
    for path in audit, run:
        path.rename(path.with_name("19700102T000000Z.json"))
    assert "last 24 hours" in refusal() and m.server.admin.metrics()[METRIC] == 86400
    assert "no new backup has been copied off site" in m.status()
    m.backups.rename(m.folder / "aside")
    m.backups.mkdir()
    m.install()
    (m.folder / "aside").rename(m.backups)
    assert "no backup of this server" in refusal() and m.server.admin.metrics()[METRIC] == 0


@pytest.mark.ci
@pytest.mark.parametrize("value, password", [("secret # ours", "secret # ours"),
                                             ('"secret" # ours', "secret#ours")])
def test_a_comment_does_not_become_a_new_password(tmp_path: Path, value: str, password: str,
                                                  capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "offsite.env"
    file.write_text("\ufeffRESTIC_REPOSITORY='%s/r #1'\r\nRESTIC_PASSWORD=%s\r\n"
                    % (tmp_path, value))
    refused = subprocess.run([ROOT + "/ops/offsite", "init", "--env", file], capture_output=True,
                             text=True)
    assert refused.returncode == 1 and "the comment after RESTIC_PASSWORD" in refused.stderr
    assert list(tmp_path.iterdir()) == [file]
    # An existing repository keeps its password.
    assert Restic(str(file)).env["RESTIC_PASSWORD"] == password
    assert capsys.readouterr().err.count("is part of its value") == 1
