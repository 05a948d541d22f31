"""mtac.py: clients of the three services for the MTA, and a server that offers them."""
import base64
import os
import socket
import subprocess

from lib.jmapc import serve
from lib.lmtpc import Lmtp
from lib.ports import free_ports
from lib.server import ROOT, binary

TIMEOUT = 120.0
SERVICES = ("sasl", "lookup", "policy")


def mta_section(ports, more=""):
    return "mta: {%s%s}\n" % (
        ", ".join('%s: "127.0.0.1:%d"' % (name, ports[name]) for name in SERVICES), more)


def serve_mta(lmtp="", auth="", mta="", extra=""):
    """Returns a server for example.org that has not been started. The arguments are additional
    options; "{folder}" in `mta` stands for the server's folder."""
    s = serve("partitions: 4\n" + extra)
    s.ports.update(zip(SERVICES, free_ports(3)))
    s.extra += mta_section(s.ports, mta.replace("{folder}", s.folder))
    s.write_config()
    edit_config(s.config, "\nlmtp: {", "\nlmtp: {domains: [example.org], " + lmtp)
    edit_config(s.config, "\nauth: {", "\nauth: {" + auth)
    return s


def edit_config(path, old, new):
    with open(path) as f:
        text = f.read()
    assert old in text
    with open(path, "w") as f:
        f.write(text.replace(old, new))


def tidemark(*arguments):
    return subprocess.run([os.path.join(ROOT, "ops", "tidemark"), *arguments], text=True,
                          capture_output=True, env=dict(os.environ, TIDEMARKD=binary()),
                          timeout=TIMEOUT)


def add_domain(admin, name, **settings):
    admin.checked("POST", "/domains", {"name": name, **settings})


def add_alias(admin, address, *targets):
    admin.checked("POST", "/aliases", {"name": address, "targets": targets})


def fill(server, name):
    """Delivers one message, which leaves about 300 bytes of the account's quota."""
    server.admin.checked("PUT", "/accounts/%s/quota" % name, {"storage": 10240})
    with Lmtp("127.0.0.1", server.ports["lmtp"]) as m:
        m.lhlo()
        _, (reply,) = m.deliver([name], b"\r\n" + (b"x" * 98 + b"\r\n") * 97)
        assert reply.code == 250


def b64(data):
    return base64.b64encode(data).decode()


class Connection:
    def __init__(self, to):
        """`to` is a port on loopback, the path of a Unix socket, or a connected socket."""
        if isinstance(to, int):
            to = socket.create_connection(("127.0.0.1", to), TIMEOUT)
        elif isinstance(to, str):
            path, to = to, socket.socket(socket.AF_UNIX)
            to.settimeout(TIMEOUT)
            to.connect(path)
        self.sock, self.file = to, to.makefile("rb")

    def is_closed(self):
        try:
            return self.file.read() == b""
        except ConnectionResetError:
            return True

    def close(self):
        self.file.close()
        self.sock.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Sasl(Connection):
    def __init__(self, to):
        super().__init__(to)
        self.id = 0
        self.sock.sendall(b"VERSION\t1\t0\nCPID\t1\n")
        self.greeting = [self.reply()]
        while self.greeting[-1] not in (["DONE"], [""]):
            self.greeting.append(self.reply())

    def reply(self):
        """Returns the fields of a line, or [""] if the server has closed the connection."""
        try:
            return self.file.readline().decode().rstrip("\n").split("\t")
        except ConnectionResetError:
            return [""]

    def request(self, *fields):
        self.sock.sendall(("\t".join(map(str, fields)) + "\n").encode())
        return self.reply()

    def authenticate(self, mechanism, initial, steps=(), address="127.0.0.1"):
        self.id += 1
        steps = list(steps)
        reply = self.request("AUTH", self.id, mechanism, "service=smtp", "rip=" + address,
                             "resp=" + b64(initial))
        while reply[0] == "CONT":
            reply = self.request("CONT", self.id, b64(steps.pop(0)(base64.b64decode(reply[2]))))
        return reply

    def plain(self, name, password, address="127.0.0.1"):
        return self.authenticate("PLAIN", ("\0%s\0%s" % (name, password)).encode(), (), address)


class Lookup(Connection):
    def reply(self):
        length = b"".join(iter(lambda: self.file.read(1) or b":", b":"))
        if not length:
            raise EOFError("the server closed the connection")
        text = self.file.read(int(length) + 1)
        assert text.endswith(b",")
        return text[:-1].decode()

    def get(self, table, key):
        text = ("%s %s" % (table, key)).encode()
        self.sock.sendall(b"%d:%s," % (len(text), text))
        return self.reply()


class Policy(Connection):
    def check(self, **attributes):
        lines = ["request=smtpd_access_policy", *("%s=%s" % one for one in attributes.items())]
        self.sock.sendall(("\n".join(lines) + "\n\n").encode())
        action = self.file.readline().decode()
        if not action:
            raise EOFError("the server closed the connection")
        assert action.startswith("action=") and self.file.readline() == b"\n"
        return action.removeprefix("action=").rstrip("\n")

    def may_send(self, login, sender):
        action = self.check(policy_context="sender", sasl_username=login, sender=sender)
        assert action == "DUNNO" or action.startswith("553 5.7.1 "), action
        return action == "DUNNO"
