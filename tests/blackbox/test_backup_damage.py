"""Backups verify the data that they copy, and never replace an intact copy by a damaged one."""
import glob
import os
import pathlib
import random

import pytest

from lib.backups import mails
from lib.imapc import Lit
from lib.mails import simple_mail
from tidemark.backup.vault import Vault

pytestmark = pytest.mark.tidemark_only

BULK, BLOB, TABLE = "bulk/*.bulk", "state/*.blob", "state/*.sst"
DAMAGES_A_BODY = pytest.mark.local_bodies("damages the file that holds a body")
PATTERNS = [*(pytest.param(pattern, marks=DAMAGES_A_BODY) for pattern in (BULK, BLOB)), TABLE]


@pytest.fixture
def site(place):
    """Has a small and a large message in its files. Nothing repairs or reads them."""
    with place.client() as c:
        for size in (4000, 150000):
            body = random.Random(size).randbytes(size).hex()
            c.okay("APPEND INBOX ", Lit(simple_mail(subject=str(size), body=body + "\r\n")))
        place.expected = mails(c)
    place.vault, vault = place.server.path("first"), place.vault
    place.ops("backup")  # makes RocksDB write its files
    place.vault = vault
    return place


def largest(site, pattern):
    """Among tables it takes one of the family "message", which an idle server does not read."""
    paths = glob.glob(os.path.join(site.server.data, pattern))
    if pattern == TABLE:
        paths = [path for path in paths if b"message" in pathlib.Path(path).read_bytes()]
    return max(paths, key=os.path.getsize)


def flip(path, offset=100, silently=True):
    """A failing disk does not change the modification time."""
    st = os.stat(path)
    with open(path, "r+b") as f:
        f.seek(offset)
        byte = f.read(1)[0]
        f.seek(offset)
        f.write(bytes([byte ^ 4]))
    if silently:
        os.utime(path, ns=(st.st_atime_ns, st.st_mtime_ns))


def stored(site, path):
    """Returns the path of a file's copy in the newest backup."""
    share, = Vault(site.vault).shares()
    return share.file_path(share.newest().files[os.path.relpath(path, site.server.data)].file)


def restored_mail(site):
    data = site.server.path("restored")
    site.ops("restore", "--to", data)
    other = site.started_with(data)
    try:
        with site.client(other) as c:
            return mails(c)
    finally:
        other.kill()
        other.remove()


@pytest.mark.slow
@pytest.mark.parametrize("pattern", PATTERNS)
def test_damage_on_the_server_is_reported_until_it_is_repaired(site, pattern):
    path = largest(site, pattern)
    name = os.path.relpath(path, site.server.data)
    flip(path)
    text, result = site.ops("backup", code=1)
    assert result["damaged"] == [name] and name in text
    text, result = site.ops("backup", "--check", code=1)
    assert result["problems"] == 1 and "%s was damaged on the server" % name in text
    text, result = site.ops("backup", "--keep", "0.000001", code=1)
    assert result["removed"] == 0
    flip(path)
    assert site.ops("backup", "--keep", "0.000001")[1]["removed"] == 2
    assert site.ops("backup", "--check")[1]["problems"] == 0
    assert restored_mail(site) == site.expected


@pytest.mark.slow
@pytest.mark.parametrize("pattern", PATTERNS)
def test_an_intact_copy_outlives_damage_on_the_server(site, pattern):
    site.ops("backup")
    flip(largest(site, pattern), silently=False)
    text, result = site.ops("backup", "--keep", "0.000001")
    assert result["removed"] == 1
    assert ("the previous backup supplied" in text) == (pattern != BULK)  # It is not read again.
    assert site.ops("backup", "--check")[1]["problems"] == 0
    assert restored_mail(site) == site.expected


@pytest.mark.slow
@DAMAGES_A_BODY
def test_a_damaged_backup_file_is_not_overwritten_by_other_damage(site):
    site.ops("backup")
    path = largest(site, BULK)
    copy = stored(site, path)
    flip(copy, 200000)
    flip(path)
    with open(copy, "rb") as f:
        before = f.read()
    site.ops("backup", "--check", code=1)
    site.ops("backup", code=1)
    with open(copy, "rb") as f:
        assert f.read() == before
