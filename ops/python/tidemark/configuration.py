"""configuration.py: /etc/tidemark/tidemarkd.yaml. It is the administrator's: what stands there
stays, except where etcd is."""
from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import tempfile
from typing import Any, Iterable

from tidemark.connection_limit import connection_limit

LMTP_DEFAULTS = "detail-folders: false, announce-dsn: true"
MTA_LINE = 'mta: {sasl: "127.0.0.1:7151", lookup: "127.0.0.1:7152", policy: "127.0.0.1:7153"}'
MTA_KEYS = "/var/lib/tidemark-mta"
# Some clients choose SCRAM and never fall back, although it cannot verify every kind of password.
WITHOUT_SCRAM = "mechanisms: [PLAIN, LOGIN, EXTERNAL, XOAUTH2, OAUTHBEARER]"
BEGIN = """# Created by "tidemark node". To list all options, run: tidemarkd --print-config
data: %s
#tls: {certificates: [{certificate: FILE, key: FILE}]}
accounts: {folders: [Sent, Drafts, Trash, Junk]}
auth: {min-password-length: 8, reject-weak-passwords: true, notify-owner: true,
       """ + WITHOUT_SCRAM + """}
# Per account: commands per second, bytes per day. Per IMAP command: its length.
# The number of connections was derived from this machine's memory and file limit.
limits: {commands: 2000, traffic: 200G, command-length: 2M, idle-notice: 2m, connections: %d}
memory: {pages: auto, block-cache: auto, open-files: auto}
scrub: {cpu-percent: auto}
search: {cache: auto, open-files: auto, compaction-threads: auto}
# Forwarding and vacation replies need Sieve and the relay, which is your MTA.
sieve: {enabled: true}
sending: {relay: "smtp://127.0.0.1:25", limit-smtp: true, check-from: true, enforce-dmarc: true,
          domain-mails-per-hour: 2000, domain-mails-per-day: 12000}
quota-warnings: {percent: [80, 95]}
users: {follow-userdb: true} # applies only with ldap or dovecot-userdb-socket
"""
DATA = re.compile(r"^data: *[\"']?(/[^\"'#\n]*[^\"'#\s])", re.M)
ETCD = re.compile(r"^  etcd: .*", re.M)
ETCD_LIST = re.compile(r"^  etcd: \[(.*)\]", re.M)
ADVERTISE = re.compile(r"^  advertise: *\"?([^\"\n]*)\"? *$", re.M)
MIN_INSYNC_LINE = re.compile(r"^(  min[-_]insync: *)\S+", re.M)
MIN_INSYNC = 2
CONTROL_PORT = 7143  # bulk and heartbeats have the next two


def split_off(section: str, text: str) -> tuple[str, str]:
    """Returns the section, which ends where the next one begins, and the rest of the text."""
    own: list[str] = []
    rest: list[str] = []
    inside = False
    for line in text.splitlines(keepends=True):
        if line[0] not in " \t#\n}]":
            inside = line.startswith(section + ":")
        (own if inside else rest).append(line)
    return "".join(own), "".join(rest)


def without(section: str, text: str) -> str:
    return split_off(section, text)[1]


def section_of(name: str, text: str) -> str:
    """Returns the lines of a top-level section, or an empty string."""
    found = re.search(r"^%s:.*(\n([ \t#}].*)?$)*" % name, text, re.M)
    return found.group().rstrip() + "\n" if found else ""


def quoted(text: Any) -> str:
    return json.dumps(text, ensure_ascii=False)


class Configuration:
    def __init__(self, path: str, program: str) -> None:
        """`program`: tidemarkd, which knows what is in effect."""
        self.path, self.program = path, program

    def exists(self) -> bool:
        return os.path.exists(self.path) and os.path.getsize(self.path) > 0

    def text(self) -> str:
        try:
            with open(self.path, encoding="utf-8") as f:
                return f.read()
        except FileNotFoundError:
            return ""

    def replace(self, text: str) -> None:
        """At once; its owner and mode stay. It may be a link."""
        path = os.path.realpath(self.path)
        new = path + ".new"
        if os.path.exists(path):
            shutil.copy2(path, new)
            shutil.chown(new, os.stat(path).st_uid, os.stat(path).st_gid)
        with open(new, "w", encoding="utf-8") as f:
            f.write(text)
        os.replace(new, path)

    # ---- what it says ----

    def has(self, section: str) -> bool:
        return re.search("^%s:" % section, self.text(), re.M) is not None

    def data(self) -> str:
        """Where the mail is; empty: it does not say."""
        found = DATA.search(self.text())
        return found.group(1) if found else ""

    def advertise(self) -> str:
        found = ADVERTISE.search(self.text())
        return found.group(1).strip() if found else ""

    def etcd_urls(self) -> list[str]:
        found = ETCD_LIST.search(self.text())
        urls = [u.strip(" \"'") for u in found.group(1).split(",")] if found else []
        return [u for u in urls if u]

    def values(self) -> dict[str, str]:
        """Returns all options as they are in effect, or none if the file is invalid."""
        said = subprocess.run([self.program, "--config", self.path, "--print-config"],
                              stdout=subprocess.PIPE, text=True, check=False).stdout
        lines = (line.partition("=") for line in said.splitlines())
        return {name: value for name, _, value in lines}

    def value(self, option: str) -> str:
        return self.values().get(option, "")

    def is_valid(self, text: str) -> bool:
        """Returns true if the program accepts the text in place of the file."""
        with tempfile.NamedTemporaryFile(dir=os.path.dirname(self.path), buffering=0) as trial:
            trial.write(text.encode())
            return bool(Configuration(trial.name, self.program).values())

    def installation_record(self) -> str:
        return self.value("installation-record") if self.has("installation[-_]record") else ""

    def listens(self, service: str, option: str = "listen") -> str:
        """HOST:PORT, the first one; empty if there is none."""
        found = re.match(r'\["([^"]*)"', self.value(service + "." + option))
        return found.group(1) if found else ""

    # ---- what is written into it ----

    def begin(self, data: str, keys: str = MTA_KEYS, record: str = "") -> None:
        if not os.path.exists(self.path):
            mta = "%s, keys: %s}" % (MTA_LINE.removesuffix("}"), quoted(keys))
            self.replace(BEGIN % (quoted(data), connection_limit()) +
                         "lmtp: {%s}\n%s\n" % (LMTP_DEFAULTS, mta) +
                         ("installation-record: %s\n" % quoted(record) if record else ""))

    def add(self, lines: str) -> None:
        text = self.text()
        self.replace(text + "\n" * (not text.endswith("\n")) + lines)

    def add_domains(self, domains: list[str]) -> None:
        """Whose mail it is, if the domains are known: with several, joe is not joe of any."""
        if not domains:
            return
        listed = "domains: " + quoted(domains) + ", recipients: whole-address" * (len(domains) > 1)
        generated = "\nlmtp: {%s}\n" % LMTP_DEFAULTS
        if not self.has("lmtp"):
            self.add("lmtp: {%s}\n" % listed)
        elif generated in self.text():
            self.replace(self.text().replace(generated,
                                             "\nlmtp: {%s, %s}\n" % (listed, LMTP_DEFAULTS)))
            if not self.has("about"):
                self.add("about: {hostname: %s}\n" % quoted("mail." + domains[0]))

    def add_cluster(self, advertise: str, etcd: Iterable[str], zone: str = "") -> None:
        """It becomes a node of a cluster. (For ops/cluster: cluster/configuration.py.)"""
        if self.has("cluster"):
            return
        conf = os.path.dirname(self.path)
        is_address = re.fullmatch(r"[0-9.]+|\[.*\]", advertise)
        options = [("etcd", list(etcd)), ("etcd-ca", conf + "/etcd/ca.pem"),
                   ("etcd-cert", conf + "/etcd/client.pem"),
                   ("etcd-key", conf + "/etcd/client.key"), ("key", conf + "/cluster.key"),
                   ("bind", advertise if is_address else "*"), ("advertise", advertise),
                   ("control-port", CONTROL_PORT), ("bulk-port", CONTROL_PORT + 1),
                   ("heartbeat-port", CONTROL_PORT + 2),
                   ("min-insync", MIN_INSYNC), ("snapshot-bandwidth", "auto")]
        if zone:
            options.append(("zone", zone))
        self.add("cluster:\n" + "".join("  %s: %s\n" % (k, quoted(v)) for k, v in options))

    def set_etcd_urls(self, urls: Iterable[str]) -> None:
        line = "  etcd: " + quoted(list(urls))
        text = self.text()
        changed = ETCD.sub(lambda _: line, text)
        if changed != text:
            self.replace(changed)

    def set_min_insync(self, count: int) -> None:
        text, found = MIN_INSYNC_LINE.subn(r"\g<1>%d" % count, self.text())
        self.replace(text if found else ETCD.sub(r"  min-insync: %d\n\g<0>" % count, text))

    def leave_cluster(self, keep: bool) -> None:
        """It is put aside; `keep`: what does not belong to the cluster goes on."""
        if not os.path.exists(self.path):
            return
        if keep:
            shutil.copy2(self.path, self.path + ".removed")
            self.replace(without("cluster", self.text()))
        else:
            os.replace(self.path, self.path + ".removed")
