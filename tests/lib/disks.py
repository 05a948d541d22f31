"""disks.py: disks in trouble, for the data of one node: a tmpfs that can be narrowed until it is
full, and file systems in a file that can hang or lose power."""
import contextlib
import fcntl
import os
import struct
import subprocess
import unittest

ROOMY = 8 << 30  # bytes; only what is used takes memory
IMAGE_BYTES = 2 << 30  # ... takes space
HANGS_AT_MOST = 120  # seconds
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2


def run(*command):
    """OSError if this machine does not let us."""
    r = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if r.returncode != 0:
        raise OSError(r.stdout.strip())


def end_below(folder):
    """Those that nobody ended."""
    with open("/proc/self/mounts") as f:
        places = [line.split()[1].replace("\\040", " ") for line in f]
    for where in places:
        if where.startswith(folder + "/"):
            subprocess.run(["fsfreeze", "-u", where], check=False, stderr=subprocess.DEVNULL)
            subprocess.run(["umount", "-l", where], check=False, stderr=subprocess.DEVNULL)


class SmallDisk:
    def __init__(self, where, size=ROOMY):
        """OSError if this machine does not let us mount."""
        self.where = where
        os.makedirs(where, exist_ok=True)
        self.mount("size=%d" % size)

    def mount(self, options):
        run("mount", "-t", "tmpfs", "-o", options, "none", self.where)

    def narrow(self, left):
        """So many bytes are left at most; to be called again, since files are removed as well. What
        is written meanwhile may make it fail: once more then."""
        for _ in range(20):
            st = os.statvfs(self.where)
            used = (st.f_blocks - st.f_bfree) * st.f_frsize
            size = min(st.f_blocks * st.f_frsize, used + left)
            try:
                self.mount("remount,size=%d" % size)
                return
            except OSError as e:
                why = e
        raise why

    def widen(self, size=ROOMY):
        self.mount("remount,size=%d" % size)

    def end(self):
        subprocess.run(["umount", "-l", self.where], check=True)


class ImageDisk:
    """An ext4 file system in a file next to its mount point."""
    OPTIONS = "loop"

    def __init__(self, where):
        """OSError if this machine does not let us mount."""
        self.where, self.file = where, where.rstrip("/") + ".disk"
        os.makedirs(where, exist_ok=True)
        with open(self.file, "wb") as f:
            f.truncate(IMAGE_BYTES)
        run("mkfs.ext4", "-q", self.file)
        self.mount()
        os.rmdir(os.path.join(self.where, "lost+found"))  # a new node wants an empty directory

    def mount(self):
        run("mount", "-o", self.OPTIONS, self.file, self.where)

    def end(self):
        subprocess.run(["umount", "-l", self.where], check=True)


class PowerDisk(ImageDisk):
    """A power cut discards everything that was not synced."""
    OPTIONS = "loop,commit=600"  # The journal is not committed by chance.

    def cut(self):
        """All further reads and writes fail, until power_on()."""
        fd = os.open(self.where, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # On any other file system, the ioctl would stop the machine's own disk.
            device = os.fstat(fd).st_dev
            with open("/sys/dev/block/%d:%d/loop/backing_file"
                      % (os.major(device), os.minor(device))) as f:
                if not os.path.samefile(f.read().rstrip("\n"), self.file):
                    raise AssertionError("%s is not on %s" % (self.where, self.file))
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(fd)

    def power_on(self):
        """Returns False if a process still uses the disk."""
        if subprocess.run(["umount", self.where], stderr=subprocess.DEVNULL).returncode != 0:
            return False
        # Another test's mount namespace may still hold the old loop device, and with it the stopped
        # file system. `mount -o loop` would reuse both.
        device = subprocess.check_output(["losetup", "--find", "--show", self.file], text=True)
        try:
            run("mount", "-o", self.OPTIONS.removeprefix("loop,"), device.strip(), self.where)
        finally:
            run("losetup", "--detach", device.strip())  # takes effect when it is unmounted
        return True


class HangingDisk(ImageDisk):
    """Whoever writes to it while it hangs waits, and cannot even be killed."""

    def hang(self):
        """Ends by itself, so that a test that is killed does not leave the machine with it."""
        thaw = 'sleep %d; fsfreeze -u "$0"' % HANGS_AT_MOST
        subprocess.run(["setsid", "-f", "sh", "-c", thaw, self.where], check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        run("fsfreeze", "-f", self.where)

    def go_on(self):
        run("fsfreeze", "-u", self.where)

    def end(self):
        subprocess.run(["fsfreeze", "-u", self.where], check=False, stderr=subprocess.DEVNULL)
        super().end()


@contextlib.contextmanager
def small_disk_for(server, size=ROOMY):
    """Mounts a SmallDisk as the server's data directory, or skips the test. Kills the server."""
    try:
        disk = SmallDisk(server.data, size)
    except OSError as e:
        raise unittest.SkipTest("cannot mount a tmpfs: %s" % e)
    try:
        yield disk
    finally:
        server.kill()
        disk.end()
