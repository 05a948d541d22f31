"""projects.py: a copy of a Compose project, and the name server and mail server outside it."""
import contextlib
import email.utils
import imaplib
import pathlib
import re
import shutil
import smtplib
import textwrap
import types
import uuid

import yaml

from engine import HOST
from lib.imapc import insecure_tls
from lib.mail_stack import NameServer
from lib.server import ROOT
from lib.smtp_relay import Relay
from lib.waiting import wait_until

DOMAIN, ANN, PASSWORD = "example.org", "ann@example.org", "plum-tree-42x"
STRANGER = "joe@remote.example"
ONLINE_MODULES = ("asn", "fuzzy_check", "mid", "mime_types", "multimap", "phishing", "rbl",
                  "rspamd_update", "whitelist")
# The regular expressions and the real list of suffixes take long to compile.
RSPAMD_OPTIONS = """
disable_monitoring = true;
disable_hyperscan = true;
enable_test_patterns = true;
filters = "dkim";
url_tld = "/etc/rspamd/override.d/suffixes";
"""


def eventually(condition):
    """Returns the first true result. Ports may be closed meanwhile."""
    results = [None]

    def is_true():
        with contextlib.suppress(OSError):
            results[0] = condition()
        return results[0]
    wait_until(is_true, limit=300, step=1)
    return results[0]


def from_manual(text):
    """Returns the block of commands that contains the text."""
    page = pathlib.Path(ROOT, "docs/containers.md").read_text()
    block, = (b for b in re.findall(r"```sh\n(.*?) *```", page, re.S) if text in b)
    return textwrap.dedent(block)


def message(sender, recipient, subject):
    return ("From: %s\nTo: %s\nSubject: %s\nDate: %s\nMessage-ID: <%s@remote.example>\n\nHello\n" %
            (sender, recipient, subject, email.utils.formatdate(), subject))


def address_of(node):
    return "127.0.0.%d" % (node + 1)


def smtp(host, port=25):
    return smtplib.SMTP(host, port, "mx.remote.example", timeout=120)


class Internet(NameServer):
    def __init__(self):
        self.queries = set()
        super().__init__(HOST, 53)
        self.sink = Relay()
        self.sink.port = 2525
        self.sink.start(HOST)

    def resolve(self, request, handler):
        self.queries.add(str(request.q.qname).lower())
        return super().resolve(request, handler)

    def received(self):
        mail, = eventually(self.sink.take)
        return mail

    def close(self):
        self.sink.stop()
        super().close()
        own = r"(.*\.)?(example|(example\.)?org|arpa|podman|localhost|invalid|mail-nodes)\.|[^.]*\."
        assert [name for name in self.queries if not re.fullmatch(own, name)] == []


class Project:
    def __init__(self, engine, internet, root, name):
        self.engine, self.internet, self.root, self.name = engine, internet, root, name
        self.folder = root / "ops/containers" / name
        self.subjects = []
        shutil.copytree(ROOT + "/ops/containers", self.folder.parent,
                        ignore=shutil.ignore_patterns(".env", "compose.override.yaml"))
        self.services = list(yaml.safe_load((self.folder / "compose.yaml").read_text())["services"])
        self.nodes = [s for s in self.services if s.startswith("mail")]
        self.set(POSTFIX_SETTINGS="relayhost=[%s]:%d" % (HOST, internet.sink.port))
        rspamd = root / "rspamd"
        rspamd.mkdir()
        (rspamd / "options.inc").write_text(RSPAMD_OPTIONS)
        (rspamd / "suffixes").write_text("example\norg\n")
        for module in ONLINE_MODULES:
            (rspamd / (module + ".conf")).write_text("enabled = false;\n")
        self.mounts = {}
        for service in self.services:
            if service.startswith("mta"):
                self.mount(service, "%s:/etc/rspamd/override.d:ro" % rspamd)

    def mount(self, service, volume):
        """podman-compose reads this file in addition to the operator's compose.override.yaml."""
        self.mounts[service] = {"volumes": [volume]}
        (self.folder / "compose.override.yml").write_text(yaml.dump({"services": self.mounts}))

    def set(self, **variables):
        with open(self.folder / ".env", "a") as f:
            f.writelines("%s=%s\n" % pair for pair in variables.items())

    def shell(self, commands, **options):
        return self.engine.run("bash", "-ec", commands, cwd=self.folder, **options).stdout

    def container(self, service):
        return "%s_%s_1" % (self.name, service)

    def inspect(self, service, template):
        return self.engine.podman("inspect", "--format", template, self.container(service))

    def log(self, service):
        return self.shell("podman logs %s 2>&1" % self.container(service))

    def ip(self, service):
        return self.inspect(service, "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}")

    def execute(self, service, command, **options):
        return self.engine.run("podman", "exec", "-i", self.container(service), "bash", "-c",
                               command, **options)

    def tidemark(self, words, **options):
        return self.execute(self.nodes[0], "tidemark " + words, **options).stdout

    def wait_healthy(self, *services):
        for service in services or self.services:
            eventually(lambda: self.engine.is_healthy(self.container(service)))
        for node in self.nodes:
            eventually(lambda: self.execute(node, "tidemark status", check=False).returncode == 0)

    def up(self, *services):
        self.shell("podman-compose up -d " + " ".join(services))
        self.wait_healthy(*services)

    def kill(self, *services):
        """The containers stay down."""
        self.engine.podman("rm", "--force", "--time", "0", *map(self.container, services))

    def back_up(self):
        """A scheduled backup may be running."""
        eventually(lambda: self.execute(self.nodes[0], "tidemark backup",
                                        check=False).returncode == 0)

    def add_ann(self):
        self.tidemark("domain add " + DOMAIN)
        self.tidemark("account add " + ANN, stdin=PASSWORD + "\n")

    def publish_dns(self):
        self.internet.publish(self.tidemark("domain dns " + DOMAIN))
        for node in self.nodes:
            eventually(lambda: DOMAIN in self.execute(node, "ls $TIDEMARKD_MTA_KEYS").stdout)

    def find(self, subject, node=0, folder="INBOX"):
        with imaplib.IMAP4_SSL(address_of(node), ssl_context=insecure_tls(), timeout=120) as c:
            c.login(ANN, PASSWORD)
            c.select(folder)
            return [types.SimpleNamespace(data=c.fetch(number, "BODY[]")[1][0][1])
                    for number in c.search(None, "SUBJECT", subject)[1][0].split()]

    def receive(self, node=0, sender=STRANGER):
        """Delivers through port 25, and retries like a mail server. Returns the stored message."""
        subject = uuid.uuid4().hex

        def is_accepted():
            with smtp(address_of(node)) as c:
                for step in (lambda: c.ehlo("author-checked.remote.example"),
                             lambda: c.mail(sender), lambda: c.rcpt(ANN),
                             lambda: c.data(message(sender, ANN, subject))):
                    code, text = step()
                    assert code < 500, text
                    if code >= 400:
                        return False
            return True
        eventually(is_accepted)
        self.subjects.append(subject)
        return eventually(lambda: self.find(subject, node))[0]

    def check_mailbox(self, node=0):
        assert [len(self.find(s, node)) for s in self.subjects] == [1] * len(self.subjects)

    def check_submission(self, node=0):
        with smtp(address_of(node), 587) as c:
            c.starttls(context=insecure_tls())
            c.login(ANN, PASSWORD)
            c.sendmail(ANN, STRANGER, message(ANN, STRANGER, uuid.uuid4().hex))
        assert self.internet.signer(self.internet.received())[0] == DOMAIN

    def check_relay(self, node=0):
        """The node itself sends a signed message."""
        self.tidemark("account vacation %s --message Away" % ANN)
        self.receive(node, "%s@remote.example" % uuid.uuid4().hex)
        assert self.internet.signer(self.internet.received())[0] == DOMAIN
        self.tidemark("account vacation %s --off" % ANN)
