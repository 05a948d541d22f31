"""radosgw.py: a real S3 server for tests marked `slow`: Debian's Ceph, with one monitor, one
in-memory OSD and radosgw. The packages are unpacked into build/, and everything listens only on
loopback."""
import fcntl
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import uuid
import xml.etree.ElementTree as ET

from lib.ports import free_ports
from lib.s3_signing import ACCESS_KEY, SECRET_KEY, signed_request, write_credentials
from lib.server import ROOT
from lib.waiting import wait_until
from tidemark import programs

START_LIMIT = 600
UNPACK = """[ -n "$(apt_candidate radosgw)" ] || apt_get update >&2 || exit
mkdir -p "$1/debs" && cd "$1/debs" || exit
apt-get download radosgw ceph-mon ceph-osd $(apt-get -s install --no-install-recommends radosgw \\
    ceph-mon ceph-osd | awk '/^Inst (lib|python3-|ceph)/ { print $2 }') >&2 || exit
for deb in *.deb; do dpkg-deb -x "$deb" .. || exit; done
cd .. && rm -r debs && touch complete"""
CONFIG = """[global]
fsid = {fsid}
mon host = v2:127.0.0.1:{mon}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
ms mon client mode = crc
auth cluster required = none
auth service required = none
auth client required = none
run dir = {folder}
crash dir = {folder}
log file = {folder}/$name.log
admin socket =
mon cluster log file = {folder}/cluster.log
keyring = {folder}/keyring
erasure code dir = {ceph}/erasure-code
plugin dir = {ceph}
osd class dir = {classes}
mon data = {folder}/mon
mon data avail crit = 0
osd data = {folder}/osd
osd objectstore = memstore
memstore device bytes = 2147483648
osd crush chooseleaf type = 0
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
paxos propose interval = 0.05
rgw data = {folder}
rgw frontends = beast endpoint=127.0.0.1:{port}
rgw thread pool size = 64
"""


def unpacked():
    folder = os.path.join(ROOT, "build", "radosgw")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(folder, "complete")):
            programs.shell(UNPACK, folder)
    return folder


class Radosgw:
    """A context manager. The bucket `mail` exists, and `store` is its entry for cold.stores."""

    def __enter__(self):
        self.root = unpacked()
        self.folder = tempfile.mkdtemp(prefix="tidemark-radosgw-")
        self.mon_port, self.port = free_ports(2)
        self.processes = {}
        self.url = "http://127.0.0.1:%d/mail" % self.port
        self.store = {"url": self.url, "credentials": write_credentials(self.folder)}
        try:
            self.create()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for name in list(self.processes):
            self.kill(name)
        shutil.rmtree(self.folder, ignore_errors=True)

    def command(self, program, *args):
        libraries = glob.glob(self.root + "/usr/lib/*-linux-*/") + [self.root + "/usr/lib/"]
        libraries += [d + "ceph" for d in libraries] + glob.glob(self.root + "/lib/*-linux-*/")
        env = {"PATH": self.root + "/usr/bin:/usr/bin:/bin", "CEPH_CONF": self.folder + "/conf",
               "LD_LIBRARY_PATH": ":".join(libraries),
               "PYTHONPATH": self.root + "/usr/lib/python3/dist-packages"}
        return {"args": [program, *args], "env": env, "stdin": subprocess.DEVNULL}

    def run(self, *args):
        done = subprocess.run(**self.command(*args), capture_output=True, timeout=START_LIMIT)
        assert done.returncode == 0, (args, done.stderr)

    def spawn(self, program, *args):
        with open("%s/%s.out" % (self.folder, program), "a") as log:
            self.processes[program] = subprocess.Popen(**self.command(program, "-f", *args),
                                                       stdout=log, stderr=log)

    def kill(self, program):
        process = self.processes.pop(program)
        process.kill()
        process.wait()

    def find(self, name):
        return next(found for root in (self.root, "")
                    for found in glob.glob(root + "/usr/lib/*-linux-*/" + name))

    def create(self):
        fsid, osd, monmap = str(uuid.uuid4()), str(uuid.uuid4()), self.folder + "/monmap"
        with open(self.folder + "/conf", "w") as f:
            f.write(CONFIG.format(fsid=fsid, folder=self.folder, mon=self.mon_port, port=self.port,
                                  ceph=os.path.dirname(self.find("ceph/erasure-code")),
                                  classes=self.find("rados-classes")))
        open(self.folder + "/keyring", "w").close()
        os.mkdir(self.folder + "/osd")
        address = "v2:127.0.0.1:%d" % self.mon_port
        self.run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", "[%s]" % address, monmap)
        self.run("ceph-mon", "-i", "a", "--mkfs", "--monmap", monmap)
        self.spawn("ceph-mon", "-i", "a", "--public-addr", address)
        self.run("ceph", "osd", "new", osd)
        self.run("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", osd)
        self.spawn("ceph-osd", "-i", "0")
        self.run("radosgw-admin", "user", "create", "--uid=tidemark", "--display-name=Tidemark",
                 "--access-key=" + ACCESS_KEY, "--secret-key=" + SECRET_KEY)
        self.start()
        assert self.request("PUT", "/mail")[0] == 200

    def request(self, method, target, body=b""):
        return signed_request(self.port, method, target, body)

    def gateway_log(self):
        paths = [self.folder + "/radosgw.out", *glob.glob(self.folder + "/client*.log")]
        return "".join(pathlib.Path(path).read_text(errors="replace")[-2000:] for path in paths)

    def answers(self):
        assert self.processes["radosgw"].poll() is None, self.gateway_log()
        try:
            return self.request("GET", "/")[0] == 200
        except OSError:
            return False

    def start(self):
        self.spawn("radosgw")
        wait_until(self.answers, START_LIMIT)

    def stop(self):
        """Kills the gateway, so that connections are refused until start(). No object is lost."""
        self.kill("radosgw")

    def freeze(self, frozen=True):
        self.processes["radosgw"].send_signal(signal.SIGSTOP if frozen else signal.SIGCONT)

    def sizes(self):
        """Returns the size of each object by its name, for at most 1,000 objects."""
        status, body = self.request("GET", "/mail?list-type=2")
        assert status == 200, body
        return {c.findtext("{*}Key"): int(c.findtext("{*}Size"))
                for c in ET.fromstring(body).findall("{*}Contents")}
