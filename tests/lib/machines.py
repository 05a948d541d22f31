"""machines.py: several machines on this one, for what is done to real machines: each has its own
address on a common network, its own disk (what is written to this system's is beside it), its own
processes, and its own systemd. Made of namespaces, so it takes root and a kernel that allows them.

Everything ends with this process, whatever ends it.
"""
import contextlib
import ctypes
import os
import signal
import subprocess
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
BOOT_LIMIT = 60.0
# A bridge without an address of its own takes the lowest of its ports. When that machine died, the
# others could not reach the test's clients until their ARP entries expired, a minute later.
SWITCH_MAC = "02:00:00:00:00:fe"
CLONE_NEWNET = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)


class NoMachines(Exception):
    """This system does not allow them; why."""


def run(*command, **kw):
    r = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, text=True, check=False, **kw)
    if r.returncode != 0:
        raise NoMachines("%s: %s" % (" ".join(command), r.stdout.strip()[-500:]))
    return r.stdout


def unshared(options, command, cgroup=None):
    """A process in new namespaces, which dies with this one. The pid of `command`."""
    def before():
        if cgroup:
            with open(os.path.join(cgroup, "cgroup.procs"), "w") as f:
                f.write("0")
    p = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", "--fork", "--kill-child"] +
                         options + command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                         stderr=subprocess.PIPE, preexec_fn=before)
    end = time.monotonic() + BOOT_LIMIT
    while time.monotonic() < end:
        if p.poll() is not None:
            raise NoMachines("unshare: %s" % p.stderr.read().decode().strip()[-500:])
        with open("/proc/%d/task/%d/children" % (p.pid, p.pid)) as f:
            children = f.read().split()
        if children:
            return p, int(children[0])
        time.sleep(0.02)
    raise NoMachines("unshare does not begin")


def cgroups():
    """Where cgroup2 is mounted."""
    with open("/proc/mounts") as f:
        for line in f:
            if line.split()[2] == "cgroup2":
                return line.split()[1]
    raise NoMachines("there is no cgroup2")


class Machine:
    def __init__(self, network, number, init, seen, disk):
        self.address = "10.0.0.%d" % number
        self.dir = tempfile.mkdtemp(prefix="tidemark-machine-")
        self.cgroup = None
        if init == "systemd":
            self.cgroup = os.path.join(cgroups(), os.path.basename(self.dir))
            os.mkdir(self.cgroup)
        self.unshare, self.pid = unshared(
            ["--mount", "--pid", "--net", "--uts", "--ipc"] + ["--cgroup"] * (init == "systemd"),
            [os.path.join(HERE, "boot_machine"), self.dir, disk, init, *seen], self.cgroup)
        self.plug_in(network, number)
        self.wait_booted(init)

    def plug_in(self, network, number):
        run("nsenter", "-t", str(network), "-n", "ip", "link", "add", "m%d" % number, "type",
            "veth", "peer", "name", "eth0", "netns", str(self.pid))
        run("nsenter", "-t", str(network), "-n", "ip", "link", "set", "m%d" % number, "master",
            "switch", "up")
        for command in (["link", "set", "lo", "up"], ["link", "set", "eth0", "up"],
                        ["addr", "add", self.address + "/24", "dev", "eth0"]):
            run("nsenter", "-t", str(self.pid), "-n", "ip", *command)

    def wait_booted(self, init):
        is_up = (["systemctl", "is-system-running"] if init == "systemd" else
                 ["test", "-e", "/run/is-up"])
        end = time.monotonic() + BOOT_LIMIT
        while True:
            r = self.try_run(is_up)
            if r.returncode == 0 or r.stdout.strip() in ("running", "degraded"):
                return
            if time.monotonic() > end or self.unshare.poll() is not None:
                raise NoMachines("a machine does not boot: " + r.stdout.strip()[-500:])
            time.sleep(0.1)

    def try_run(self, command, env=None, cwd="/", limit=600.0):
        """On this machine, as a login would; the output has both streams."""
        env = dict({"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                    "HOME": "/root", "LANG": "C.UTF-8"}, **(env or {}))
        return subprocess.run(["nsenter", "-t", str(self.pid), "-m", "-p", "-n", "-u", "-i",
                               "sh", "-c", 'cd "$0" && exec "$@"', cwd] + command, env=env,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=limit, check=False)

    def kill(self):
        """The plug is pulled."""
        if self.unshare.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
            self.unshare.wait()
        self.unshare.stderr.close()

    def end(self):
        self.kill()
        if self.cgroup:
            remove_cgroup(self.cgroup)
        os.rmdir(self.dir)


@contextlib.contextmanager
def network_of(pid):
    """Sockets that this thread makes meanwhile are in the network of that process."""
    with open("/proc/self/task/%d/ns/net" % libc.gettid()) as here, \
            open("/proc/%d/ns/net" % pid) as there:
        enter(there)
        try:
            yield
        finally:
            enter(here)


def enter(namespace):
    if libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def remove_cgroup(path):
    """From the leaves up; the last processes may still be on their way out."""
    for folder, _, _ in os.walk(path, topdown=False):
        for _ in range(100):
            try:
                os.rmdir(folder)
                break
            except OSError:
                time.sleep(0.05)


class Machines:
    """10.0.0.1, 10.0.0.2, ...; whoever uses them is at 10.0.0.254 (network_of(self.network)).
    The folders `seen` are on each as they are here, wherever that is. `disks` has the root
    directory of each machine's system, if that is not this one."""

    def __init__(self, count, init="systemd", seen=(), disks=None):
        if os.geteuid() != 0:
            raise NoMachines("only root can make machines")
        self.all = []
        self.switch, self.network = unshared(["--net"], ["sleep", "infinity"])
        try:
            for command in (["link", "add", "switch", "address", SWITCH_MAC, "type", "bridge"],
                            ["link", "set", "switch", "up"],
                            ["addr", "add", "10.0.0.254/24", "dev", "switch"]):
                run("nsenter", "-t", str(self.network), "-n", "ip", *command)
            for i in range(count):
                disk = disks[i] if disks else "/"
                self.all.append(Machine(self.network, i + 1, init, seen, disk))
        except BaseException:
            self.end()
            raise

    def __getitem__(self, number):
        return self.all[number - 1]

    def end(self):
        for m in self.all:
            m.end()
        self.switch.kill()
        self.switch.wait()
        self.switch.stderr.close()
