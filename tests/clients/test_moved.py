"""People come from a Dovecot with the prefix "INBOX." and dots, as most control panels set it up:
their programs load nothing again, and make no folders."""
import os
import shutil

import pytest

from lib import dovecots
from lib.imapc import Client
from lib.moves import Program, bring, export, fill
from programs import need, run
from sync_configs import MBSYNC_CONFIG, OFFLINEIMAP_CONFIG

pytestmark = pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")

FOLDERS = ("INBOX.Sent", "INBOX.Lists.2020.Old", "INBOX.Entw&APw-rfe", "INBOX.INBOX.x",
           "INBOX.Tom &- Jerry")


@pytest.fixture(scope="module")
def dovecot():
    d = dovecots.Dovecot(location="maildir:~/Maildir", separator=".", prefix="INBOX.").start()
    yield d
    d.stop()


def at(where, name):
    c = Client(where.host, getattr(where, "port", None) or where.ports["imap"])
    c.login(name, "pass")
    return c


def mbsync(folder, where, name):
    (folder / "mail").mkdir(exist_ok=True)
    (folder / "rc").write_text(MBSYNC_CONFIG.format(
        host=where.host, port=getattr(where, "port", None) or where.ports["imap"], user=name,
        password="pass", folder=folder))
    run("mbsync", "-c", folder / "rc", "all")


def offlineimap(folder, where, name):
    (folder / "rc").write_text(OFFLINEIMAP_CONFIG.format(
        host=where.host, port=getattr(where, "port", None) or where.ports["imap"], user=name,
        password="pass", folder=folder))
    run("offlineimap", "-c", folder / "rc", "-o", timeout=300)


def mails_of(folder):
    """Each file and folder below; a mail that is loaded again is another file."""
    found = {}
    for place, folders, files in os.walk(folder / "mail"):
        found[place] = sorted(folders)
        found.update((os.path.join(place, f), os.stat(os.path.join(place, f)).st_ino)
                     for f in files if os.path.basename(place) in ("cur", "new"))
    return found


@pytest.mark.parametrize("program", [mbsync, pytest.param(offlineimap, marks=pytest.mark.slow)])
def test_programs_go_on(dovecot, server, tmp_path, program):
    need(program.__name__)
    name = "panel-" + program.__name__
    server.admin.add(name, "pass")
    there = at(dovecot, name)
    for folder in FOLDERS:
        there.okay('CREATE "%s"' % folder)
        there.okay('SUBSCRIBE "%s"' % folder)
        fill(there, '"%s"' % folder, 3)
    fill(there, "INBOX", 5)
    model = Program()
    model.synchronise(at(dovecot, name))
    program(tmp_path, dovecot, name)
    before = mails_of(tmp_path)
    assert sum(isinstance(v, int) for v in before.values()) > 3 * len(FOLDERS)

    _, said = bring(dovecot, server, name)
    assert "1 account now uses the source server's folder naming style (INBOX.Lists.Old)" in said
    bring(dovecot, server, name, more=["--check"])
    here = at(server, name)
    assert model.synchronise(here) == (0, 0, 0)
    assert sorted(r.raw for r in here.okay('LSUB "" *').untagged) \
        == sorted(r.raw for r in there.okay('LSUB "" *').untagged)
    assert here.okay("NAMESPACE").one("NAMESPACE").values[0] \
        == there.okay("NAMESPACE").one("NAMESPACE").values[0]
    program(tmp_path, server, name)
    assert mails_of(tmp_path) == before
    assert Program.names(here) == Program.names(there)


def test_and_back(dovecot, server):
    server.admin.add("panel-back", "pass")
    server.admin.checked("PUT", "/accounts/panel-back/names", {"names": "INBOX."})
    here = at(server, "panel-back")
    for folder in FOLDERS:
        here.okay('CREATE "%s"' % folder)
        fill(here, '"%s"' % folder, 2)
    model = Program()
    model.synchronise(here)
    home = os.path.join(dovecot.dir, "mail", "panel-back")
    os.mkdir(home)
    shutil.chown(home, "mail", "mail")
    export(server, "maildir:%s/mail/%%u/Maildir" % dovecot.dir, "panel-back")
    there = at(dovecot, "panel-back")
    assert model.synchronise(there)[:2] == (0, 0)
    assert Program.names(there) == Program.names(here)
