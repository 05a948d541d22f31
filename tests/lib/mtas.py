"""mtas.py: a real Postfix and a real Exim, configured by `tidemark mta`.

Their Debian packages conflict, so they are unpacked into build/ instead of being installed. They
listen only on loopback, and pass all mail for other hosts to a sink. Each runs in a mount
namespace that has its user and no name server beyond loopback."""
import contextlib
import fcntl
import glob
import os
import re
import shutil
import smtplib
import socket
import subprocess
import tempfile

import pytest

from lib.imapc import insecure_tls
from lib.mtac import TIMEOUT, tidemark
from lib.ports import free_ports
from lib.server import ROOT, certificates
from lib.smtp_relay import Relay
from lib.waiting import wait_until
from tidemark import programs

UID = 64123
STRANGER, USER = "127.0.0.2", "127.0.0.3"  # Only 127.0.0.1 may relay without a password.
UNPACK = """[ -n "$(apt_candidate "$1")" ] || apt_get update >&2 || exit
for name in $(apt-get -s install --no-install-recommends "$1" "${@:3}" |
        awk '/^Inst (lib|python3-|samba-)/ { print $2 }') "${@:3}" "$1"; do
    unpack_package "$name" "$2" >&2
done"""
ISOLATE = 'for f in "$0"/system/*; do mount --bind "$f" "/etc/${f##*/}" || exit; done; exec "$@"'


def unpacked(package, *others):
    """Returns one folder with the packages and with the libraries that this machine lacks."""
    folder = os.path.join(ROOT, "build", package)
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(folder, package + ".version")):
            programs.shell(UNPACK, package, folder, *others)
    return folder


def printed(*arguments):
    done = tidemark("mta", *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


def replaced(text, *pairs):
    for old, new in pairs:
        text, count = re.subn(old, new, text, flags=re.M)
        assert count > 0, old
    return text


def contents(path):
    with contextlib.suppress(FileNotFoundError), open(path, errors="replace") as f:
        return f.read()
    return ""


class Mta:
    """Subclasses define configure(), which returns the daemon's command, queued() and retry()."""

    def __init__(self, config, package, user):
        """`config` is Tidemark's configuration file."""
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
            pytest.skip("needs root and mount namespaces")
        self.root = unpacked(package)
        self.folder = tempfile.mkdtemp(prefix="tidemark-mta-")
        os.chmod(self.folder, 0o755)
        self.smtp, self.submission, self.submissions = free_ports(3)
        self.sink = Relay()
        self.sink.start()
        self.process = None
        self.libraries = ":".join(glob.glob(self.root + "/usr/lib/*/"))
        try:
            self.write_system_files(user)
            with open(self.path("log/stderr"), "w") as log:
                self.process = subprocess.Popen(self.isolated(*self.configure(config)), stdout=log,
                                                stderr=log, stdin=subprocess.DEVNULL)
            wait_until(self.is_listening)
        except BaseException:
            self.close()
            raise

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w") as f:
            f.write(text)
        os.chmod(self.path(name), 0o644)

    def make_folders(self, *names, owner=UID):
        for name in names:
            os.mkdir(self.path(name))
            os.chmod(self.path(name), 0o755)
            os.chown(self.path(name), owner, owner)

    def write_system_files(self, user):
        self.make_folders("system", "log")
        self.write("system/passwd", "root:x:0:0::/root:\nnobody:x:65534:65534::/:\n"
                   "%s:x:%d:%d::/:\n" % (user, UID, UID))
        self.write("system/group", "root:x:0:\nnogroup:x:65534:\n%s:x:%d:\npostdrop:x:%d:\n" %
                   (user, UID, UID + 1))
        self.write("system/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
        self.write("system/resolv.conf", "nameserver 127.0.0.1\n")

    def isolated(self, *command):
        return ["unshare", "--mount", "sh", "-c", ISOLATE, self.folder, "env",
                "LD_LIBRARY_PATH=" + self.libraries, *command]

    def log(self):
        return "".join(contents(path) for path in glob.glob(self.path("log/*")))

    def is_listening(self):
        assert self.process.poll() is None, self.log()
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.smtp)) == 0

    def connect(self, port=None, source=STRANGER):
        s = smtplib.SMTP("127.0.0.1", port or self.smtp, "client.example", TIMEOUT, (source, 0))
        s.ehlo()
        return s

    def connect_for_submission(self, source=USER):
        s = self.connect(self.submission, source)
        s.starttls(context=insecure_tls())
        s.ehlo()
        return s

    def rcpt(self, address, *mail_options):
        """Returns the code that a stranger gets."""
        with self.connect() as s:
            code, _ = s.mail("forged@victim.example", mail_options)
            return s.rcpt(address)[0] if code == 250 else code

    def send(self, recipients, message):
        with self.connect() as s:
            assert s.sendmail("forged@victim.example", recipients, message) == {}

    def drain(self):
        """Waits until every accepted message has been delivered or bounced."""
        wait_until(lambda: self.queued() == 0 or self.retry(), step=0.2)

    def close(self):
        if self.process is not None:
            self.process.terminate()
            self.process.wait(TIMEOUT)
        print(self.log()[-20000:])  # pytest shows it only after a failure
        self.sink.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


POSTFIX_MAIN = """\
compatibility_level = 3.6
queue_directory = {folder}/spool
data_directory = {folder}/data
meta_directory = {folder}/etc
daemon_directory = {root}/usr/lib/postfix/sbin
import_environment = MAIL_CONFIG TZ LANG=C LD_LIBRARY_PATH
maillog_file = {folder}/log/mail.log
maillog_file_prefixes = {folder}
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
myhostname = mx.hoster.example
mynetworks = 127.0.0.1/32
relayhost = [127.0.0.1]:{sink}
smtp_dns_support_level = disabled
smtpd_peername_lookup = no
alias_maps =
minimal_backoff_time = 1s
maximal_backoff_time = 1s
queue_run_delay = 1s
in_flow_delay = 0
smtpd_policy_service_retry_delay = 1s
"""
POSTFIX_QUEUES = ("incoming", "active", "deferred")


class Postfix(Mta):
    master_edits = ()  # for replaced()

    def __init__(self, config, more=""):
        self.more = more
        self.forward_service, = free_ports(1)
        super().__init__(config, "postfix", "postfix")

    def settings(self, config):
        return printed("postfix", "--config", config)

    def configure(self, config):
        self.make_folders("etc", "spool", "spool/pid", owner=0)
        self.make_folders("data", *("spool/" + name for name in (
            *POSTFIX_QUEUES, "bounce", "corrupt", "defer", "flush", "hold", "maildrop", "private",
            "public", "trace")))
        self.write("etc/main.cf", POSTFIX_MAIN.format(folder=self.folder, root=self.root,
                                                      sink=self.sink.port)
                   + self.settings(config).replace("]:7154}", "]:%d}" % self.forward_service)
                   + self.more)
        self.write("etc/master.cf", replaced(
            contents(self.root + "/usr/share/postfix/master.cf.dist")
            + printed("postfix", "--master", "--config", config).replace(
                ":7154 inet", ":%d inet" % self.forward_service),
            (r"^(pickup .*) 60 ", r"\1 1 "),
            (r"^(qmgr .*) 300 ", r"\1 1 "),
            *((r"^%s +inet" % name, "127.0.0.1:%d inet" % getattr(self, name))
              for name in ("smtp", "submission", "submissions")), *self.master_edits))
        # Postfix delays its start while main.cf looks as if it were still being written.
        os.utime(self.path("etc/main.cf"), (0, 0))
        return [self.root + "/usr/lib/postfix/sbin/master", "-c", self.path("etc"), "-s"]

    def is_listening(self):
        """The master opens its ports one after another, and then logs its start."""
        assert self.process.poll() is None, self.log()
        return "daemon started -- version" in self.log()

    def queued(self):
        """Messages move between the queues, so each queue is listed twice."""
        return len({name for queue in POSTFIX_QUEUES * 2
                    for _, _, names in os.walk(self.path("spool/" + queue)) for name in names})

    def retry(self):
        """Postfix retries deferred messages every second. If a retry finds one still locked, it
        moves to `incoming` and is postponed for a minute."""
        for path in glob.glob(self.path("spool/incoming/*")):
            with contextlib.suppress(FileNotFoundError):
                os.utime(path)

    def requeue(self):
        """Passes the queued messages through the address maps again."""
        subprocess.run(self.isolated(self.root + "/usr/sbin/postsuper", "-c", self.path("etc"),
                                     "-r", "ALL"), check=True, timeout=TIMEOUT)


EXIM_MAIN = """\
spool_directory = {folder}/spool
log_file_path = {folder}/log/%slog
pid_file_path = {folder}/spool/pid
exim_path = {folder}/exim
deliver_drop_privilege
local_interfaces = 127.0.0.1
disable_ipv6
"""


class Exim(Mta):
    def __init__(self, config, build="light"):
        super().__init__(config, "exim4-daemon-" + build, "Debian-exim")

    def configure(self, config):
        self.make_folders("spool", "lib")
        # Exim runs itself again as its own user, who may be unable to read the checkout.
        shutil.copyfile(self.root + "/usr/sbin/exim4", self.path("exim"))
        os.chmod(self.path("exim"), 0o755)
        for library in glob.glob(self.root + "/usr/lib/**/lib*.so*", recursive=True):
            shutil.copy(library, self.path("lib"))
        self.libraries = self.path("lib")
        for ours, theirs in ("pem", "crt"), ("key", "key"):
            self.write("exim." + theirs, contents(certificates() + "/localhost." + ours))
        self.write("exim.conf", EXIM_MAIN.format(folder=self.folder) + replaced(
            printed("exim", "--config", config),
            ("25 : 465 : 587", "%d : %d : %d" % (self.smtp, self.submissions, self.submission)),
            ("= 465$", "= %d" % self.submissions), (r"\{25\}", "{%d}" % self.smtp),
            ("/etc/exim4", self.folder), ("^keep_environment =", r"\g<0> LD_LIBRARY_PATH"),
            ("driver = dnslookup", "driver = manualroute\n  self = send\n"
             "  route_list = * 127.0.0.1::%d" % self.sink.port),
            ("^  ignore_target_hosts .*", "")))
        return [self.path("exim"), "-C", self.path("exim.conf"), "-bdf"]

    def queued(self):
        return len(glob.glob(self.path("spool/input/*-H")))

    def retry(self):
        subprocess.run(self.isolated(self.path("exim"), "-C", self.path("exim.conf"), "-qf"),
                       check=True, timeout=TIMEOUT)
