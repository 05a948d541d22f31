"""ops/import reads what a Dovecot's plugins and per-user settings have produced."""
import bz2
import gzip
import lzma
import os
import shutil

import pytest

from lib import dovecots
from lib.moves import Person, at, bring, contents, fill, unique_ids
from lib.server import Server
from tidemark.migrate.dovecot_version import is_2_4

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")]

MAIL = b"Subject: packed\r\n\r\n" + b"text\r\n" * 100
SLOW = pytest.mark.slow


@pytest.fixture(scope="module")
def dovecot():
    """The users in its passwd-file have their own settings."""
    d = dovecots.Dovecot(location="maildir:~/Maildir")
    users = os.path.join(d.dir, "users")
    with open(users, "w") as f:
        f.write("own-uidl::mail:mail::%s/mail/own-uidl::userdb_pop3_uidl_format=%s\n" %
                (d.dir, "%%{uidvalidity}-%%{uid}" if is_2_4() else "%%v-%%u"))
    userdb = ("userdb passwd-file {\n  passwd_file_path = %s\n}\n" if is_2_4() else
              "userdb {\n  driver = passwd-file\n  args = %s\n}\n") % users
    with open(d.config) as f:
        text = f.read()
    with open(d.config, "w") as f:
        f.write(text.replace("\nuserdb ", "\n" + userdb + "userdb ", 1))
    yield d.start()
    d.stop()


def place_with(dovecot, name, files):
    """Returns a directory of the mail user with these files."""
    root = os.path.join(dovecot.dir, "mail", name + "-files")
    for path, data in files.items():
        os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
        with open(os.path.join(root, path), "wb") as f:
            f.write(data)
    for folder, _, _ in os.walk(root):
        shutil.chown(folder, "mail", "mail")
    return root


def bodies(server, person, folder="INBOX"):
    return [body for _, _, body in contents(at(server, person))[folder].values()]


@pytest.mark.slow
@pytest.mark.parametrize("kind, method", [
    ("maildir", "lz4"), pytest.param("maildir", "zstd", marks=SLOW),
    pytest.param("maildir", "gz", marks=SLOW), pytest.param("maildir", "bz2", marks=SLOW),
    pytest.param("mdbox", "zstd", marks=SLOW), pytest.param("sdbox", "gz", marks=SLOW)])
def test_mail_that_dovecot_has_compressed(dovecot, server, kind, method):
    p = Person(server, "packed-%s-%s" % (kind, method))
    fill(at(dovecot, p), "INBOX", 2)
    place = "%s:%s/mail/%s-copy" % (kind, dovecot.dir, p.name)
    plugin, setting = (("mail_compress", "mail_compress_write_method") if is_2_4() else
                       ("zlib", "plugin/zlib_save"))
    dovecot.doveadm("-o", "mail_plugins=" + plugin, "-o", setting + "=" + method, "backup", "-u",
                    p.name, place)
    bring(dovecot, server, p.name, source=place)
    assert bodies(server, p) == bodies(dovecot, p)


@pytest.mark.slow
def test_files_without_sizes_in_their_names(dovecot, server):
    p = Person(server, "unsized")
    xz = MAIL if is_2_4() else lzma.compress(MAIL)  # Dovecot 2.4 no longer reads it
    packed = [gzip.compress(MAIL), bz2.compress(MAIL), xz, MAIL,
              b"CRYPTED\x03\x07\x02" + bytes(range(200))]
    root = place_with(dovecot, p.name, {"cur/100%d.x.host:2,S" % i: data
                                        for i, data in enumerate(packed)})
    _, said = bring(dovecot, server, p.name, source="maildir:" + root, code=1)
    assert bodies(server, p) == [MAIL] * 4
    assert said.count("compressed or encrypted") == 1


@SLOW
def test_a_truncated_file_is_named(dovecot, server):
    p = Person(server, "truncated")
    packed = gzip.compress(MAIL)
    root = place_with(dovecot, p.name, {"cur/100%d.x.host:2,S" % i: data for i, data in
                                        enumerate([packed, packed[:-12], packed])})
    _, said = bring(dovecot, server, p.name, source="maildir:" + root, code=1)
    assert "1001.x.host" in said


@SLOW
def test_a_directory_with_the_group_root(dovecot, server):
    p = Person(server, "group-root")
    root = place_with(dovecot, p.name, {"cur/1000.x.host:2,S": MAIL})
    shutil.chown(root, group="root")
    bring(dovecot, server, p.name, source="maildir:" + root)
    assert bodies(server, p) == [MAIL]


@SLOW
def test_a_compressed_mbox(dovecot, server):
    p = Person(server, "packed-mbox")
    text = b"From a@example.org Tue Mar  5 10:00:00 2019\n" + MAIL.replace(b"\r", b"") + b"\n"
    root = place_with(dovecot, p.name, {"inbox": b"", "Old.gz": gzip.compress(text)})
    shutil.chown(root + "/inbox", "mail", "mail")
    bring(dovecot, server, p.name, source="mbox:" + root)
    assert bodies(server, p, "Old.gz") == [MAIL]


@pytest.mark.slow
def test_a_uidl_format_of_one_user_and_default_folders(dovecot):
    s = Server(extra="accounts: {folders: [Sent, Drafts, Trash, Junk]}\n").start()
    try:
        p = Person(s, "own-uidl")
        fill(at(dovecot, p), "INBOX", 1)
        assert "1 of 1 account, 1 message," in bring(dovecot, s, p.name)[1]
        assert unique_ids(s, p) == unique_ids(dovecot, p) and unique_ids(s, p)[1].endswith("-1")
        bring(dovecot, s, p.name, more=["--check"])
        at(s, p).okay("SUBSCRIBE INBOX")
        assert "differ (run" in bring(dovecot, s, p.name, more=["--check"], code=1)[1]
    finally:
        assert s.stop() == 0
        s.remove()
