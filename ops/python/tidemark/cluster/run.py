"""run.py: ops/run: one node on this machine, with everything embedded, for trying out. In the
directory that it is given are tidemarkd.yaml, tidemarkd.log, tidemarkd.pid while it runs, and the
mail."""
from __future__ import annotations

import os
import shlex
import signal
import subprocess
import sys
from dataclasses import dataclass, field
from typing import NoReturn, Optional

from tidemark import certificates, programs
from tidemark.admin import Admin
from tidemark.cli.common import TRIAL_DIRECTORY
from tidemark.cli.parser import Given
from tidemark.cluster import console
from tidemark.cluster.cold_trial import cold_section, configure_cold
from tidemark.cluster.configuration import PUSH, alone, new_jmap_options
from tidemark.configuration import WITHOUT_SCRAM, Configuration, split_off
from tidemark.first_accounts import DEMO, Account, default_accounts, put_account
from tidemark.messages import Trouble, command_of, complain, say
from tidemark.output import REPORTED, print_result
from tidemark.process import Process, is_used, show_end
from tidemark.waiting import wait_for

READY_SECONDS = 60
MANAGESIEVE = 14190
SERVICES = ("imap", "imaps", "lmtp", "admin")
MTA_SERVICES = ("sasl", "lookup", "policy")


@dataclass
class Said:
    data: str = TRIAL_DIRECTORY
    ports: dict[str, int] = field(default_factory=lambda: dict(zip(SERVICES, (1143, 1993, 1024,
                                                                              1080))))
    managesieve: int = 0  # 0: where it is free
    accounts: list[Account] = field(default_factory=list)
    detach: bool = False
    restored: bool = False
    cold: str = ""


def said_of(given: Given) -> Said:
    said = given.fill(Said())
    said.ports.update((s, getattr(given, s)) for s in (*SERVICES, "jmap", "console")
                      if s in given.passed)
    if given.mta:
        said.ports.update(zip(MTA_SERVICES, range(given.mta, 65536)))
    return said


class Server:
    def __init__(self, said: Said, binary: str = "") -> None:
        self.said, self.binary, self.data = said, binary, os.path.realpath(said.data)
        self.config, self.log = self.file("tidemarkd.yaml"), self.file("tidemarkd.log")
        self.process = Process(self.file("tidemarkd.pid"), self.config)
        self.admin = Admin(self.at("admin"))
        self.child: Optional[subprocess.Popen[bytes]] = None

    def file(self, name: str) -> str:
        return os.path.join(self.data, name)

    def at(self, service: str) -> str:
        return "127.0.0.1:%d" % self.said.ports[service]

    def refuse_double_start(self) -> None:
        pid = self.process.pid()
        if pid:
            raise Trouble("a server is already running in %s (pid %d); stop it with: %s" %
                          (self.data, pid, self.stop_command()))
        ports = [*self.said.ports.values(), *filter(None, [self.said.managesieve])]
        for number in ports:
            if is_used(number):
                raise Trouble("port %d is in use; choose another port (see --help)" % number)
        if len(set(ports)) < len(ports):
            raise Trouble("each service must have a different port")

    def stop_command(self) -> str:
        """To be pasted into a shell."""
        return "%s --data %s" % (command_of("stop"), shlex.quote(self.data))

    # ---- its start ----

    def jmap_options(self) -> list[str]:
        """A server that has served JMAP without one of these options continues to do so. The
        section `push` stays as the user has edited it."""
        before = Configuration(self.config, self.binary)
        if "jmap" not in self.said.ports:
            return []
        known = new_jmap_options(self.binary)
        push = split_off("push", before.text())[0].rstrip() if PUSH in known else ""
        options = [o for o in known if not before.has("jmap") or o in before.text()]
        return [*options, push] if push else options

    def has_scram(self) -> bool:
        """A server that has offered SCRAM continues to do so."""
        before = Configuration(self.config, self.binary)
        return before.exists() and WITHOUT_SCRAM not in before.text()

    def write_config(self) -> None:
        configure_cold(self.data, self.said.cold, self.file("mail"))
        config = alone(self.file("mail"), self.data, "127.0.0.1", self.said.ports,
                       self.jmap_options(), self.has_scram())
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(config + self.sieve_config() + self.mta_config() + cold_section(self.data))
        console.configure(self.config, self.binary, self.said.ports.pop("console", 0))
        if address := console.address_in(self.config):
            self.said.ports["console"] = int(address.rpartition(":")[2])

    def mta_config(self) -> str:
        services = ['%s: "%s"' % (s, self.at(s)) for s in MTA_SERVICES if s in self.said.ports]
        return "mta: {%s}\n" % ", ".join(services) if services else ""

    def sieve_config(self) -> str:
        """Filters for incoming mail, if the program that runs them is there."""
        at = os.path.dirname(self.binary)
        if not any(os.access(os.path.join(at, name), os.X_OK) for name in (
                "tidemark-sieve", "../lib/tidemark/tidemark-sieve")):
            say("Sieve filtering is disabled, because %s does not contain tidemark-sieve; install "
                "dovecot-dev and dovecot-sieve, then rebuild" % at)
            self.said.managesieve = 0
            return ""
        if not self.said.managesieve and not is_used(MANAGESIEVE):
            self.said.managesieve = MANAGESIEVE
        if self.said.managesieve:
            self.said.ports["managesieve"] = self.said.managesieve
            return 'sieve: {enabled: true}\nmanagesieve: {listen: "%s"}\n' % self.at("managesieve")
        return "sieve: {enabled: true}\n"

    def start(self) -> None:
        command = [self.binary, "--config", self.config]
        with open(self.log, "ab") as log:
            if self.said.restored and subprocess.run([*command, "--restored"],
                                                     stdout=log).returncode != 0:
                raise Trouble("cannot use the backup in %s; see the error above" %
                              self.file("mail"))
            self.child = self.process.start(command, log)
        wait_for(READY_SECONDS, lambda: self.has_ended() or self.admin.is_ready())
        if self.has_ended() or not self.admin.is_ready():
            self.end()
            show_end(self.log)
            raise Trouble("the server did not start; its log is %s" % self.log)

    def has_ended(self) -> bool:
        return self.child is None or self.child.poll() is not None

    def end(self) -> int:
        """Its exit code."""
        assert self.child is not None
        self.child.terminate()
        code = self.child.wait()
        self.process.forget()
        return code

    def make_accounts(self) -> None:
        """Without them the server is of no use as it is."""
        self.said.accounts = self.said.accounts or default_accounts(self.admin)
        for one in self.said.accounts:
            try:
                put_account(self.admin, one)
            except Trouble as e:
                complain(str(e))
                self.end()
                raise Trouble("the account %s could not be created" % one[0]) from e

    def stay(self) -> NoReturn:
        """In the foreground: Ctrl-C and SIGTERM stop the server; its end is ours."""
        assert self.child is not None
        child = self.child
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda *_: child.terminate())
        code = child.wait()
        self.process.forget()
        sys.exit(code if code >= 0 else 128 - code)


# ---- what is said ----

def explain(server: Server) -> str:
    ports, (user, password) = server.said.ports, (server.said.accounts or [("NAME", "")])[0]
    is_demo = (user, password) == DEMO
    lines = [
        "Tidemark is running (pid %d, mail in %s, log in %s)." % (
            server.process.pid(), server.data, server.log), "",
        "Mail client settings: IMAP server 127.0.0.1, port %d (STARTTLS or plain) or %d (TLS," %
        (ports["imap"], ports["imaps"]),
        "self-signed certificate), user %s.%s" %
        (user, " The password is demo; use this account only for evaluation." if is_demo else ""),
        "From the command line:",
        "  send   swaks --protocol LMTP --server %s --to %s@localhost" % (server.at("lmtp"), user),
        "  read   curl -u %s 'imap://%s/INBOX;MAILINDEX=1'" % (
            "demo:demo" if is_demo else user, server.at("imap")),
        "  talk   nc -C 127.0.0.1 %d" % ports["imap"]]
    if "jmap" in ports:
        lines.append("  jmap   curl -u %s http://%s/.well-known/jmap" % (
            "demo:demo" if is_demo else user, server.at("jmap")))
    if "managesieve" in ports:
        lines.append("  filter %s put --sieve %s --admin %s %s NAME <FILE" % (
            command_of("sieve"), server.at("managesieve"), server.at("admin"), user))
    if "console" in ports:
        lines += console.sign_in_lines(server.at("console"), server.file("mail/admin-token"))
    return "\n".join([*lines, "Stop it with: " + server.stop_command()])


def main(given: Given) -> int:
    said = said_of(given)
    os.umask(0o077)
    try:
        os.makedirs(said.data, exist_ok=True)
    except OSError:
        raise Trouble("cannot create the directory %s" % said.data) from None
    Server(said).refuse_double_start()
    server = Server(said, programs.tidemarkd())
    certificates.make_for_localhost(server.data)
    server.write_config()
    server.start()
    server.make_accounts()
    print(explain(server), file=sys.stderr if given.json else sys.stdout, flush=True)
    print_result({"pid": server.process.pid(), **{s: server.at(s) for s in server.said.ports},
                  "data": server.data}, REPORTED)
    if not said.detach:
        server.stay()
    return 0
