"""mail_stack.py: Postfix with rspamd and postsrsd, as `tidemark mta` configures them, and a name
server on loopback against which independent verifiers check the mail.

rspamd loads no module that has remote maps or queries block lists, and uses only that server."""
import contextlib
import glob
import os
import shutil
import socket
import subprocess

import dkim
import dns.resolver
import dnslib
import dnslib.server
import spf

from lib.mtac import TIMEOUT
from lib.mtas import STRANGER, UID, Postfix, contents, printed, replaced, unpacked
from lib.ports import free_ports
from lib.waiting import wait_until

RSPAMD_ID = UID + 2
RSPAMD_MODULES = ("dkim", "dkim_signing", "dmarc", "spf", "settings")
RSPAMD_OPTIONS = """\
filters = "dkim";
url_tld = "$CONFDIR/suffixes";
disable_hyperscan = true;
disable_monitoring = true;
dns { nameserver = ["127.0.0.1:%d"]; }
"""


class NameServer:
    def __init__(self, host="127.0.0.1", port=0):
        self.records = []
        self.failing = set()  # names that get SERVFAIL
        self.server = dnslib.server.DNSServer(self, host, port,
                                              logger=dnslib.server.DNSLogger("error"))
        self.port = self.server.server.server_address[1]
        self.server.start_thread()
        self.resolver = dns.resolver.Resolver(configure=False)
        self.resolver.port = self.port
        self.resolver.nameservers = [host]
        self.resolver.lifetime = TIMEOUT

    def close(self):
        self.server.stop()
        self.server.server.server_close()

    def publish(self, zone):
        self.records += [r for r in dnslib.RR.fromZone(zone) if r not in self.records]

    def resolve(self, request, _):
        reply = request.reply()
        if str(request.q.qname).rstrip(".") in self.failing:
            reply.header.rcode = dnslib.RCODE.SERVFAIL
            return reply
        reply.add_answer(*(r for r in self.records
                           if (r.rname, r.rtype) == (request.q.qname, request.q.qtype)))
        return reply

    def text(self, name, timeout=None):
        return b"".join(self.resolver.resolve(name.decode(), "TXT")[0].strings)

    def signer(self, mail):
        """Returns the domain and selector of the mail's signature, which must be valid, or None."""
        if b"dkim-signature" not in mail.data.lower():
            return None
        verifier = dkim.DKIM(mail.data)
        assert verifier.verify(dnsfunc=self.text)
        return verifier.domain.decode(), verifier.selector.decode()

    def spf(self, sender, helo="mx.hoster.example"):
        assert spf.DNSLookup is spf.DNSLookup_dnspython
        dns.resolver.default_resolver = self.resolver
        return spf.check2("127.0.0.1", sender, helo, querytime=TIMEOUT)[0]


def make_key_directory(path):
    """As `node init` and the manual set it up."""
    os.makedirs(path, exist_ok=True)
    if os.geteuid() == 0:
        os.chown(path, 0, RSPAMD_ID)
    os.chmod(path, 0o2750)


class Stack(Postfix):
    def __init__(self, config, keys, srs_domain, names):
        """`keys` is mta.keys, and `names` a NameServer."""
        self.keys, self.srs_domain, self.names = keys, srs_domain, names
        self.milter, self.scanner, self.forward, self.reverse = free_ports(4)
        self.daemons = []
        super().__init__(config, "smtpd_authorized_xclient_hosts = %s\n" % STRANGER)

    def settings(self, config):
        self.start_rspamd(config)
        self.start_postsrsd(config)
        cdb = unpacked("postfix-cdb")
        self.libraries = ":".join([self.libraries, *glob.glob(cdb + "/usr/lib/*/")])
        self.write("etc/dynamicmaps.cf",
                   "cdb %s/usr/lib/postfix/postfix-cdb.so dict_cdb_open mkmap_cdb_open\n" % cdb)
        return replaced(printed("postfix", "--rspamd", "--srs", "--sni", "--config", config),
                        (r"(?<=milters = inet:127.0.0.1:)11332", str(self.milter)),
                        (r"(?<=tcp:127.0.0.1:)10001", str(self.forward)),
                        (r"(?<=tcp:127.0.0.1:)10002", str(self.reverse)))

    def start_daemon(self, *command):
        with open(self.path("log/daemons"), "a") as log:
            self.daemons.append(subprocess.Popen(self.isolated(*command), stdout=log, stderr=log,
                                                 stdin=subprocess.DEVNULL))

    def start_rspamd(self, config):
        root = unpacked("rspamd")
        for name, line in ("passwd", "_rspamd:x:{0}:{0}::/:\n"), ("group", "_rspamd:x:{0}:\n"):
            self.write("system/" + name,
                       contents(self.path("system/" + name)) + line.format(RSPAMD_ID))
        self.make_folders("rspamd-data", owner=RSPAMD_ID)
        conf, share, data = (self.path("rspamd" + end) for end in ("", "-share", "-data"))
        shutil.copytree(root + "/etc/rspamd", conf)
        shutil.copytree(root + "/usr/share/rspamd", share, symlinks=True,
                        ignore=shutil.ignore_patterns("www"))
        for path in glob.glob(conf + "/modules.d/*") + glob.glob(share + "/plugins/*"):
            if os.path.basename(path).split(".")[0] not in RSPAMD_MODULES:
                os.remove(path)
        os.makedirs(conf + "/local.d", exist_ok=True)
        for name, text in {
                "dkim_signing.conf": printed("rspamd", "--config", config),
                "options.inc": printed("rspamd", "--options", "--config", config) +
                RSPAMD_OPTIONS % self.names.port,
                "logging.inc": 'type = "console";\n',
                # The signing rule must hold even if the filter lets a forgery pass.
                "actions.conf": "reject = 150;\n",
                "worker-controller.inc": "enabled = false;\n",
                "worker-normal.inc": 'count = 1;\nbind_socket = "127.0.0.1:%d";\n' % self.scanner,
                "worker-proxy.inc": 'bind_socket = "127.0.0.1:%d";\n' % self.milter,
        }.items():
            self.write("rspamd/local.d/" + name, text)
        self.write("rspamd/worker-proxy.inc", replaced(
            contents(conf + "/worker-proxy.inc"), ('"localhost"', '"127.0.0.1:%d"' % self.scanner)))
        self.write("rspamd/rspamd.local.lua", printed("rspamd", "--lua", "--config", config))
        self.write("rspamd/suffixes", "example\n")  # The real list takes long to compile.
        places = dict(CONFDIR=conf, LOCAL_CONFDIR=conf, DBDIR=data, RUNDIR=data, LOGDIR=data,
                      SHAREDIR=share, PLUGINSDIR=share + "/plugins", RULESDIR=share + "/rules",
                      LUALIBDIR=share + "/lualib")
        self.write("rspamd/rspamd.conf.local",
                   'lang_detection { languages = "%s/languages"; languages_enable = ["en"]; }'
                   % share)
        self.start_daemon("LD_LIBRARY_PATH=" + ":".join(glob.glob(root + "/usr/lib/*/")),
                          root + "/usr/bin/rspamd", "-f", "-u", "_rspamd", "-g", "_rspamd", "-c",
                          conf + "/rspamd.conf", *("--var=%s=%s" % one for one in places.items()))

    def start_postsrsd(self, config):
        """Runs the launcher of Debian's systemd unit."""
        root = unpacked("postsrsd")
        wait_until(lambda: os.path.exists(self.keys + "/srs.secret"))
        self.write("postsrsd", replaced(
            printed("postsrsd", self.srs_domain, "--config", config),
            ("=10001$", "=%d" % self.forward), ("=10002$", "=%d" % self.reverse),
            ("=/etc/postsrsd.secret", "=%s/srs.secret" % self.keys), ("=postsrsd", "=nobody"),
            ("/var/lib/postsrsd", self.folder)))
        self.start_daemon("sh", "-c", replaced(
            contents(root + "/usr/share/postsrsd/postsrsd-systemd-launcher"),
            ("/etc/default/postsrsd", self.path("postsrsd")), ("/usr/sbin/", root + "/usr/sbin/")))

    def is_listening(self):
        assert all(daemon.poll() is None for daemon in self.daemons), self.log()
        with contextlib.suppress(ConnectionRefusedError):
            for port in self.forward, self.reverse, self.milter, self.scanner:
                socket.create_connection(("127.0.0.1", port), TIMEOUT).close()
            return super().is_listening()
        return False

    def connect_from(self, address):
        """rspamd checks neither SPF nor DMARC for loopback, so the client claims an address."""
        c = self.connect()
        assert c.docmd("XCLIENT", "ADDR=" + address)[0] == 220
        c.ehlo()
        return c

    def sent(self):
        """Returns the one message that has left since the last call."""
        wait_until(lambda: self.sink.mails)
        self.drain()
        mail, = self.sink.take()
        return mail

    def close(self):
        for daemon in self.daemons:
            daemon.terminate()
        for daemon in self.daemons:
            daemon.wait(TIMEOUT)
        super().close()
