"""settings.py: reads the options that are in effect from the server's configuration."""
from __future__ import annotations

import ipaddress
import json
import re
import subprocess
from typing import NamedTuple

from tidemark import programs
from tidemark.configuration import MTA_LINE
from tidemark.messages import Trouble
from tidemark.option_variables import server_environment
from tidemark.sizes import parse_size


def printed_by_server(path: str, *options: str) -> str:
    """Returns what tidemarkd prints for a configuration file. No server has to be running."""
    with open(path, "rb"):
        pass  # A missing file is reported before a checkout starts to build the server.
    done = subprocess.run([programs.tidemarkd(), "--config", path, *options],
                          capture_output=True, text=True, check=False, env=server_environment())
    if done.returncode != 0 and "tidemarkd: unknown option" in done.stderr:
        raise Trouble("%s is older than this command; upgrade or rebuild it" % done.args[0])
    if done.returncode != 0:
        raise Trouble(done.stderr.strip() or "cannot read " + path)
    return done.stdout


class Settings:
    def __init__(self, path: str) -> None:
        printed = printed_by_server(path, "--print-config")
        self.path = path
        self.values: dict[str, str] = dict(re.findall(r"^([a-z0-9.-]+)=(.*)", printed, re.M))

    def listeners(self, option: str) -> list[tuple[str, int]]:
        """Returns hosts and ports. An IPv6 address is in brackets."""
        parts = (address.rpartition(":") for address in json.loads(self.values[option]))
        return [(host, int(port)) for host, _, port in parts]

    def public_host(self) -> str:
        return self.values["about.hostname"] or self.values["hostname"]

    def mta_host(self) -> str:
        return self.values["mta.hostname"] or self.public_host()

    def message_bytes(self) -> int:
        size = parse_size(self.values["limits.message-size"], 1)
        assert size is not None
        return size

    def certificate(self) -> tuple[str, ...]:
        """Returns the files of the first certificate and of its key, or nothing."""
        found = re.search(r'certificate: "(.*?)", key: "(.*?)"', self.values["tls.certificates"])
        return found.groups() if found else ()


class Endpoint(NamedTuple):
    """A TCP address or, if `host` is empty, a Unix socket."""
    host: str
    port: int
    path: str


class Services(NamedTuple):
    lmtp: Endpoint
    sasl: Endpoint
    lookup: Endpoint
    policy: Endpoint
    is_remote: bool


def endpoint_of(settings: Settings, listen: str, socket: str, remote_host: str) -> Endpoint:
    """Prefers TCP, which also works from inside Postfix's chroot."""
    path = "" if remote_host else settings.values[socket]
    for host, port in settings.listeners(listen):
        address = ipaddress.ip_address("::" if host == "*" else host.strip("[]"))
        if remote_host and not address.is_loopback:
            return Endpoint(remote_host, port, "")
        if not remote_host:
            return Endpoint("127.0.0.1" if address.is_unspecified else host, port, path)
    if path:
        return Endpoint("", 0, path)
    if remote_host:
        raise Trouble("%s in %s has no address that another machine can reach" %
                      (listen, settings.path))
    if listen.startswith("lmtp"):
        raise Trouble("LMTP is off; set lmtp.listen in %s" % settings.path)
    raise Trouble("%s is off. Add this line to %s, and run `ops/node restart`:\n%s" %
                  (listen, settings.path, MTA_LINE))


def services_of(settings: Settings, remote_host: str) -> Services:
    sasl, lookup, policy = (endpoint_of(settings, option, option + "-socket", remote_host)
                            for option in ("mta.sasl", "mta.lookup", "mta.policy"))
    if remote_host and settings.values["mta.networks"] == "[]":
        raise Trouble("add the MTA's address to mta.networks in %s" % settings.path)
    return Services(endpoint_of(settings, "lmtp.listen", "lmtp.socket", remote_host), sasl, lookup,
                    policy, bool(remote_host))
