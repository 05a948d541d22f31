"""slapd.py: Debian's OpenLDAP server on a local address, and a Tidemark that uses LDAP servers."""
import glob
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from typing import Any, Optional, Sequence, Union

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.mtas import contents, unpacked
from lib.ports import free_ports
from lib.server import Server, certificates, issue
from lib.waiting import wait_until

BASE = "dc=example,dc=org"
SERVICE = "cn=tidemark," + BASE
EXTRA_ATTRIBUTES = ("mailQuota", "userAccountControl", "accountExpires", "nsAccountLock",
                    "proxyAddresses")
# bind_anon_dn makes a bind with an empty password succeed, as it does in Active Directory.
CONFIG = """
include {root}/etc/ldap/schema/core.schema
include {root}/etc/ldap/schema/cosine.schema
include {root}/etc/ldap/schema/nis.schema
include {root}/etc/ldap/schema/inetorgperson.schema
{attributes}
modulepath {root}/usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
allow bind_anon_dn
threads 4
{tls}
database mdb
dbnosync
suffix {base}
rootdn cn=admin,{base}
rootpw admin
directory {folder}
overlay ppolicy
access to attrs=userPassword by anonymous auth
access to * by dn.exact={service} read by anonymous auth
"""
Values = Union[str, Sequence[str]]


def ldif(attributes: dict[str, Values]) -> str:
    return "".join("%s: %s\n" % (name, value) for name, values in attributes.items()
                   for value in ([values] if isinstance(values, str) else values))


def user_dn(uid: str) -> str:
    return "uid=%s,%s" % (uid, BASE)


def accepts_connections(host: str, port: int) -> bool:
    with socket.socket() as s:
        return s.connect_ex((host, port)) == 0


class Slapd:
    """`names` are the certificate's alternative names; None means that the server has no TLS."""

    def __init__(self, names: Optional[str] = "IP:127.0.0.1", host: str = "127.0.0.1") -> None:
        self.host = host
        self.root = unpacked("slapd", "ldap-utils")
        self.folder = tempfile.mkdtemp(prefix="tidemark-slapd-")
        self.port, tls_port = free_ports(2)
        self.url = "ldap://%s:%d" % (host, self.port)
        self.tls_url = "ldaps://%s:%d" % (host, tls_port)
        self.urls = self.url + (" " + self.tls_url if names else "")
        self.env = dict(os.environ, LD_LIBRARY_PATH=":".join(glob.glob(self.root + "/usr/lib/*/")))
        tls = ""
        if names:
            shutil.copytree(certificates(), self.folder, dirs_exist_ok=True)
            issue(self.folder, "127.0.0.1", "subjectAltName=" + names)
            tls = "TLSCertificateFile {0}.pem\nTLSCertificateKeyFile {0}.key".format(
                self.folder + "/127.0.0.1")
        attributes = "\n".join(
            "attributetype ( 1.3.6.1.4.1.32473.%d NAME '%s' SUP name )" % pair
            for pair in enumerate(EXTRA_ATTRIBUTES, 1))
        with open(self.folder + "/slapd.conf", "w") as f:
            f.write(CONFIG.format(root=self.root, folder=self.folder, base=BASE, service=SERVICE,
                                  attributes=attributes, tls=tls))
        self.start()
        self.add(BASE, objectClass=["dcObject", "organization"], o="Example")
        self.add(SERVICE, objectClass="person", sn="Service", userPassword="service")

    def start(self) -> None:
        with open(self.folder + "/log", "a") as log:
            self.process = subprocess.Popen(
                [self.root + "/usr/sbin/slapd", "-d", "stats", "-f", self.folder + "/slapd.conf",
                 "-h", self.urls], env=self.env, stdout=log, stderr=log)
        wait_until(lambda: self.process.poll() is not None
                   or accepts_connections(self.host, self.port))
        assert self.process.poll() is None, self.log()

    def log(self) -> str:
        return str(contents(self.folder + "/log"))

    def clients_log(self) -> list[str]:
        """Returns the lines without a node's own searches: its probe, witnesses and samples."""
        return [line for line in self.log().splitlines()
                if not re.search(r'tidemark-probe|filter="\(\|\((entryUUID=|[|&]\()', line)]

    def freeze(self) -> None:
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def thaw(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def has_unread_request(self) -> bool:
        """Returns whether data waits on a connection to the port without implicit TLS."""
        rows = [line.split() for line in contents("/proc/net/tcp").splitlines()[1:]]
        return any(row[1] == "0100007F:%04X" % self.port and row[3] == "01"
                   and int(row[4].split(":")[1], 16) > 0 for row in rows)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def remove(self) -> None:
        self.kill()
        shutil.rmtree(self.folder)

    def change(self, dn: str, kind: str, text: str = "") -> None:
        done = subprocess.run(
            [self.root + "/usr/bin/ldapmodify", "-x", "-H", self.url, "-D", "cn=admin," + BASE,
             "-w", "admin"], input="dn: %s\nchangetype: %s\n%s" % (dn, kind, text),
            env=self.env, text=True, capture_output=True)
        assert done.returncode == 0, done.stderr

    def add(self, dn: str, **attributes: Values) -> None:
        self.change(dn, "add", ldif(attributes))

    def replace(self, dn: str, name: str, values: Values) -> None:
        self.change(dn, "modify", "replace: %s\n%s" % (name, ldif({name: values})))

    def add_user(self, uid: str, **more: Values) -> str:
        """Adds UID@example.org with the password "pw", and returns its DN."""
        usual: dict[str, Values] = {"objectClass": ["inetOrgPerson", "extensibleObject"], "sn": uid,
                                    "cn": uid, "mail": uid + "@example.org", "userPassword": "pw"}
        self.add(user_dn(uid), **{**usual, **more})
        return user_dn(uid)


class LdapSite:
    """A running Tidemark. The arguments extend its sections `users` and `ldap`."""

    def __init__(self, servers: list[str], users: Optional[dict[str, Any]] = None,
                 secret: str = "service", env: Optional[dict[str, str]] = None,
                 program: Optional[str] = None, **ldap: Any) -> None:
        # LDAPTLS_REQCERT must have no effect.
        self.server = s = Server(env={"LDAPTLS_REQCERT": "never", **(env or {})})
        s.program = program
        with open(s.path("ldap.secret"), "w") as f:
            f.write(secret + "\n")
        s.extra = "partitions: 4\nusers: %s\nldap: %s\n" % (
            json.dumps({"create-accounts": True, "follow-userdb": True, "cache": "0s",
                        **(users or {})}),
            json.dumps({name: value for name, value in {
                "servers": servers, "ca": s.path("ca.pem"), "base": BASE, "bind_dn": SERVICE,
                "password-file": s.path("ldap.secret"), **ldap}.items() if value is not None}))
        s.env["TIDEMARKD_AUTH_FAILURE_DELAY"] = s.env["TIDEMARKD_AUTH_FAILURE_DELAY_MAX"] = "0"
        s.start()

    def __enter__(self) -> "LdapSite":
        return self

    def __exit__(self, *_: object) -> None:
        try:
            assert self.server.stop() == 0, self.server.log_tail()
        finally:
            self.server.remove()

    def connect(self) -> Any:
        return imapc.Client(self.server.host, self.server.ports["imap"], timeout=120)

    def log_in(self, name: str, password: str = "pw") -> str:
        """Returns OK, or the response code of the refusal."""
        with self.connect() as c:
            result = c.cmd("LOGIN ", imapc.Lit(name.encode()), " ", imapc.Lit(password.encode()))
            return "OK" if result.ok else str(result.code)

    def deliver(self, name: str, mail: bytes = simple_mail()) -> int:
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            (rcpt,), replies = m.deliver([name], mail)
            return int(replies[0].code if rcpt.code == 250 else rcpt.code)

    def accounts(self) -> dict[str, Any]:
        return {a["name"]: a for a in self.server.admin.list()}

    def app_password(self, name: str) -> str:
        return str(self.server.admin.checked("POST", "/accounts/%s/app-passwords" % name,
                                             {"name": "phone"})["password"])
