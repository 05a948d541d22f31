"""The option `encryption`, and what the status reports about unencrypted disks."""
import fcntl
import os
import struct
import subprocess
import tempfile
import types

import pytest

from lib import imapc
from lib.mails import simple_mail
from lib.server import ROOT, Server, binary
from tidemark import encryption, troubles

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def plain():
    """A directory that is unencrypted on every machine."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        yield folder


def server_in(data, mode):
    s = Server(extra="encryption: %s\npartitions: 1\n" % mode)
    s.data = data
    s.write_config()
    return s


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, **options)


def status_of(s):
    return run(ROOT + "/ops/status", "--admin", "127.0.0.1:%d" % s.ports["admin"]).stderr


def test_required_refuses_an_unencrypted_directory(plain):
    s = server_in(plain + "/data", "required")
    os.rmdir(s.data)
    checked, started = run(*s.command(), "--check"), run(*s.command())
    s.remove()
    assert checked.returncode == 1 and ":1: encryption: %s is neither" % s.data in checked.stderr
    assert started.returncode == 1 and "not encrypted" in started.stderr
    assert os.listdir(plain) == []


def test_the_other_places_of_a_machine(plain):
    def machine(mode):
        return types.SimpleNamespace(program=binary(), conf=plain, etcd_data=plain + "/missing",
                                     mta_keys=plain,
                                     config=types.SimpleNamespace(value=lambda _: mode))
    (warning,) = troubles.encryption_of(encryption.local_encryption(machine("required")))
    assert warning.what.count("keys (%s)" % plain) == 2 and "etcd" not in warning.what
    assert encryption.local_encryption(machine("external")).unencrypted == []
    swaps = "Filename Type\n/dev/zram0 partition\n/my\\040swap file\n"
    assert encryption.swap_files(swaps) == ["/my swap"]


@pytest.mark.slow
@pytest.mark.parametrize("mode, state, line", [("none", 0, "the data is not encrypted"),
                                               ("external", 1, "the data is encrypted")])
def test_the_metric_and_the_status(plain, mode, state, line):
    s = server_in(plain, mode).start()
    try:
        assert s.admin.metrics()["tidemark_disk_encrypted"] == state and line in status_of(s)
    finally:
        s.remove()


def encrypt_directory(path):
    """Sets an fscrypt policy. The key belongs to the file system, and ends with its mount."""
    add_key, set_policy = 0xC0506617, 0x800C6613  # FS_IOC_ADD_ENCRYPTION_KEY and ..._POLICY
    key = bytearray(struct.pack("=I36xI36x", 2, 64) + os.urandom(64))
    fd = os.open(path, os.O_RDONLY)
    try:
        fcntl.ioctl(fd, add_key, key)
        fcntl.ioctl(fd, set_policy, struct.pack("4B4x", 2, 1, 4, 0) + bytes(key[8:24]))
    except OSError as e:
        pytest.skip("the kernel offers no fscrypt: %s" % e)
    finally:
        os.close(fd)


@pytest.mark.slow
def test_fscrypt(tmp_path, plain):
    image, disk = tmp_path / "image", tmp_path / "disk"
    disk.mkdir()
    with open(image, "wb") as f:
        f.truncate(1 << 30)
    if (os.geteuid() != 0 or run("mkfs.ext4", "-q", "-O", "encrypt", image).returncode
            or run("mount", "-o", "loop", image, disk).returncode):
        pytest.skip("an ext4 image cannot be mounted here")
    s = server_in(str(disk / "data"), "required")
    try:
        (disk / "other").write_text("public notice")
        assert run(*s.command(), "--check").returncode == 1
        encrypt_directory(s.data)
        assert run(*s.command(), "--check").returncode == 0
        s.start()
        assert s.admin.metrics()["tidemark_disk_encrypted"] == 1
        s.admin.add("joe", "pw")
        with imapc.Client(s.host, s.ports["imap"]) as c:
            c.login("joe", "pw")
            c.okay("APPEND INBOX ", imapc.Lit(simple_mail(body="confidential\r\n" * 20000)))
        assert s.stop() == 0
        assert run(binary(), "--encryption-of", s.data).stdout == "fscrypt\n"
        run("mount", "--bind", plain, s.data + "/bulk", check=True)
        assert s.data + "/bulk is neither" in run(*s.command(), "--check").stderr
    finally:
        s.remove()
        run("umount", "--recursive", disk, check=True)
    found = run("grep", "-aoFe", "confidential", "-e", "public notice", image).stdout
    assert set(found.splitlines()) == {"public notice"}
