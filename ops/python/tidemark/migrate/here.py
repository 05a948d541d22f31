"""here.py: what ops/import and ops/export share: options and connections."""
from __future__ import annotations

import argparse
import functools
import os
import re
import socket
import ssl
import sys
from collections.abc import Callable

from tidemark.migrate.accounts import Account, BadList, read_list
from tidemark.migrate.admin import Admin
from tidemark.migrate.managesieve import ManageSieve
from tidemark.migrate.tidemark import MECHANISM, Tidemark
from tidemark.migrate.usage import Usage
from tidemark import admin
from tidemark.account_names import normal_name
from tidemark.cli.common import IMAP_DEFAULT
from tidemark.imap import Imap, Lost, Refused, SocketStream, Unreachable
from tidemark.list_rules import Rules
from tidemark.messages import Trouble
from tidemark.stopping import Stopped, stop
from tidemark.terminal import clean
from tidemark.tls import verifying_context

CONNECT_SECONDS = 30.0
PROBE_SECONDS = 5.0
SIEVE_PORT = 4190
SIEVE_CONNECT_SECONDS = 10.0
ANSWER_SECONDS = 600.0


# ---- connections ----

def split_address(text: str, port: int) -> tuple[str, int]:
    host, colon, number = text.rpartition(":")
    if not colon or "]" in number:
        host, number = text, str(port)
    if not re.fullmatch("[0-9]{1,5}", number) or not 0 < int(number) < 65536:
        raise Usage("'%s' is not HOST:PORT" % text)
    return host.strip("[]"), int(number)


def sieve_beside(address: str) -> str:
    """The usual port of the host that has IMAP there."""
    return "[%s]" % split_address(address.rpartition("/")[2], 143)[0]


def is_loopback(host: str) -> bool:
    return host in ("localhost", "::1") or re.fullmatch(r"127(\.[0-9]+){3}", host) is not None


@functools.cache  # to read all authorities takes 20 ms of a core
def tls_for(host: str, insecure: bool) -> ssl.SSLContext:
    tls = verifying_context()
    if insecure or is_loopback(host):
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    return tls


def connect_sieve(address: str, insecure: bool) -> ManageSieve:
    """HOST[:PORT]: by STARTTLS, without TLS only on this machine."""
    host, port = split_address(address, SIEVE_PORT)
    what = "ManageSieve at %s:%d" % (host, port)
    try:
        stream = SocketStream(host, port, None, SIEVE_CONNECT_SECONDS)
        sieve = ManageSieve(stream, what)
        if not is_loopback(host):
            sieve.start_tls(stream, tls_for(host, insecure))
        stream.socket.settimeout(ANSWER_SECONDS)
    except ssl.SSLError as e:
        raise Refused(what, str(e)) from e
    except OSError as e:
        raise Unreachable("%s: %s" % (what, e.strerror or e)) from e
    return sieve


def connect(address: str, insecure: bool) -> Imap:
    """imaps://HOST[:PORT], or HOST[:PORT]: by STARTTLS, without TLS only on this machine."""
    at_once = address.startswith("imaps://")
    host, port = split_address(address.removeprefix("imaps://").removeprefix("imap://"),
                               993 if at_once else 143)
    tls = tls_for(host, insecure)
    try:
        stream = SocketStream(host, port, tls if at_once else None, CONNECT_SECONDS)
        imap = Imap(stream, "%s:%d" % (host, port))
        if not at_once and not is_loopback(host):
            imap.learn()
            if not imap.can("STARTTLS"):
                raise Refused(imap.what, "the server does not offer STARTTLS; try imaps://%s"
                                         % host)
            imap.start_tls(stream, tls)
        stream.socket.settimeout(ANSWER_SECONDS)
    except ssl.SSLError as e:
        raise Refused("%s:%d" % (host, port), str(e)) from e
    except OSError as e:
        raise Unreachable("%s:%d: %s" % (host, port, e.strerror or e)) from e
    return imap


def imap_address(listener: admin.Json | None, admin_at: str) -> str:
    """Returns the value of --server for the node's IMAP listener. Earlier releases report none."""
    if listener is None:
        return IMAP_DEFAULT
    host = listener["address"]
    if host in ("0.0.0.0", "::") and admin_at.startswith("/"):
        host = "::1" if host == "::" else "127.0.0.1"
    elif host in ("0.0.0.0", "::"):
        host = split_address(admin.address_of(admin_at).removeprefix(admin.TLS), 1080)[0]
    return "%s%s:%d" % ("imaps://" * listener["tls"], "[%s]" % host if ":" in host else host,
                        listener["port"])


def is_listening(address: str) -> bool:
    try:
        socket.create_connection(split_address(address.removeprefix("imaps://"), 143),
                                 PROBE_SECONDS).close()
    except OSError:
        return False
    return True


class Here:
    """Tidemark, whose admin port opens each account."""

    def __init__(self, options: argparse.Namespace) -> None:
        if not options.admin.startswith("/"):
            split_address(admin.address_of(options.admin).removeprefix(admin.TLS), 1080)
        self.admin = Admin(options.admin, options.token or "")
        self.options, self.insecure = options, options.insecure

    @functools.cached_property
    def server(self) -> str:
        """The IMAP address. Without --server, it is that of the node behind --admin."""
        given: str = self.options.server
        if given != IMAP_DEFAULT or "server" in getattr(self.options, "passed", ()):
            return given
        listener = self.admin.get("/status").get("imap")
        is_usual = listener and listener["port"] == 143 and self.options.admin == admin.usual()
        own = given if is_usual else imap_address(listener, self.options.admin)
        # A container's port may be reachable only through its mapping to the default.
        return given if own != given and not is_listening(own) and is_listening(given) else own

    def account(self, name: str) -> Tidemark:
        return Tidemark(connect(self.server, self.insecure), name, self.admin.import_secret(name))

    def scripts(self, name: str) -> ManageSieve:
        """Refused, if it does not listen."""
        where = self.options.sieve or sieve_beside(self.server)  # only ops/import has the option
        try:
            sieve = connect_sieve(where, self.insecure)
        except Lost as e:
            raise Refused(str(e), "check that managesieve.listen is set in Tidemark's "
                                  "configuration") from e
        if not sieve.capabilities.get("IMPLEMENTATION", "").startswith("Tidemark"):
            sieve.close()  # most likely the Dovecot beside it
            raise Refused(sieve.what, "this server is not Tidemark; use --sieve to specify "
                                      "Tidemark's ManageSieve address (managesieve.listen)")
        sieve.log_in(MECHANISM, "%s\0%s" % (name, self.admin.import_secret(name)))
        return sieve


# ---- options ----

def accounts_of(options: argparse.Namespace, rules: Rules | None = None) -> list[Account]:
    accounts = [Account(name) for name in options.names]
    if options.list:
        accounts += read_list(options.list, rules)
    if not accounts:
        raise Usage("no accounts specified; pass account names or --list FILE")
    return list({normal_name(a.name): a for a in accounts}.values())  # each once


def main(run: Callable[[], int]) -> int:
    prog = os.environ["ME"]  # as it was called
    try:
        return run()
    except (Usage, BadList, Trouble, Lost, Refused, OSError) as e:
        print(clean("%s: %s" % (prog, e), keep="\n\t"), file=sys.stderr)
        return 2
    except Stopped:
        return stop.exit_code()
    except KeyboardInterrupt:  # before there were threads
        print("\n%s: interrupted" % prog, file=sys.stderr)
        return 130
