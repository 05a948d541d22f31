"""admission.py: tokens, with each of which one machine gets what every machine of the cluster has.

A token is HOST:PORT/SECRET.PIN. The machine that made it listens there (admit.py) for as long as
one of its tokens is valid; PIN is the hash of its public key.
"""
from __future__ import annotations

import hashlib
import http.client
import io
import os
import re
import secrets
import shutil
import socket
import ssl
import subprocess
import tarfile
import tempfile
import time
from dataclasses import dataclass

from tidemark import programs
from tidemark.certificates import pin_of
from tidemark.node import min_insync
from tidemark.node.shared_sections import SECTIONS_FILE, offer_sections
from tidemark.node.etcd_member import members_of
from tidemark.machine import ADMIT_PORT, Machine, give_to, make_folder, write
from tidemark.messages import Trouble, Usage
from tidemark.process import is_alive
from tidemark.node.services import Services
from tidemark.output import REPORTED, print_result
from tidemark.waiting import wait_for

STANDBY_TOKEN = re.compile(r"[^/\s]+:[0-9]+/[0-9a-f]{64}")
TOKEN = re.compile(r"([^/]+:[0-9]+)/([A-Za-z0-9_-]{22})\.([A-Za-z0-9_-]{43})")
VALID_SECONDS = 3600
OPEN_SECONDS, CLOSE_SECONDS = 20, 60
CALL_SECONDS = 30
BUNDLE_MAX_BYTES = 1 << 20
UNIT = "tidemark-admit"
LIMITS = ("ProtectSystem=strict", "ProtectHome=yes", "PrivateTmp=yes", "NoNewPrivileges=yes")


def url_safe(pin: str) -> str:
    return pin.translate(str.maketrans("+/", "-_")).rstrip("=")


# ---- where tokens are made

def files_of_cluster(machine: Machine) -> list[str]:
    """What every machine has."""
    return [machine.file("cluster"), machine.file("cluster.key"), machine.file("etcd-urls"),
            os.path.join(machine.tls, "ca.pem"), os.path.join(machine.tls, "ca.key"),
            machine.file(SECTIONS_FILE)]


def make_tokens(services: Services, count: int, files: list[str]) -> list[str]:
    """They open `files`."""
    machine = services.machine
    make_folder(machine.tokens, 0o700, "tidemark")
    urls = [m.client for m in members_of(machine) if m.client]
    if not urls:
        raise Trouble("cannot create a token, because etcd is not responding")
    write(machine.file("etcd-urls"), ",".join(urls) + "\n")
    offer_sections(machine)
    min_insync.publish(machine)
    place = "%s:%d" % (machine.address(), ADMIT_PORT)
    pin = url_safe(pin_of(machine.tls, "server"))
    made = []
    for _ in range(count):
        secret = secrets.token_urlsafe(16)
        name = hashlib.sha256(secret.encode()).hexdigest()
        write(os.path.join(machine.tokens, name), "%d\n" % (time.time() + VALID_SECONDS))
        made.append("%s/%s.%s" % (place, secret, pin))
    if not wait_for(OPEN_SECONDS, Door(services, files).is_open):
        raise Trouble("the service that admits other machines did not start listening on port %d" %
                      ADMIT_PORT)
    return made


def withdraw_tokens(machine: Machine) -> None:
    """All that were made here."""
    for name in os.listdir(machine.tokens) if os.path.isdir(machine.tokens) else []:
        os.remove(os.path.join(machine.tokens, name))


def close_door(machine: Machine) -> None:
    withdraw_tokens(machine)
    if not wait_for(CLOSE_SECONDS, lambda: not listens(machine.address())):
        raise Trouble("the service that admits other machines did not stop and is still listening "
                      "on port %d" % ADMIT_PORT)


def listens(host: str) -> bool:
    try:
        socket.create_connection((host.strip("[]"), ADMIT_PORT), 5).close()
        return True
    except OSError:
        return False


def print_tokens(tokens: list[str]) -> None:
    """Also those of a command that then waits for other machines."""
    print_result({"tokens": tokens}, REPORTED)


class Door:
    """admit.py, which ends by itself when no token is left."""

    def __init__(self, services: Services, files: list[str]) -> None:
        self.services, self.machine, self.files = services, services.machine, files
        self.host = self.machine.address()
        self.pid = 0

    def is_open(self) -> bool:
        """It is opened, if it is not."""
        if listens(self.host):
            return True
        self.open()
        return False

    def open(self) -> None:
        if not self.services.has_systemd:
            if not is_alive(self.pid):
                self.pid = self.services.start_process("admit", self.command())
        elif not self.services.runs(UNIT):
            options = [x for o in LIMITS for x in ("-p", o)]
            subprocess.run(["systemd-run", "--quiet", "--collect", "--unit", UNIT, *options, "-p",
                            "ReadWritePaths=" + self.machine.tokens, *self.command()], check=False)

    def command(self) -> list[str]:
        listen = self.host if re.fullmatch(r"[0-9.]+|\[.*\]", self.host) else "0.0.0.0"
        return ["/usr/bin/python3", self.program(), "--listen", "%s:%d" % (listen, ADMIT_PORT),
                "--certificate", os.path.join(self.machine.tls, "server.pem"),
                "--key", os.path.join(self.machine.tls, "server.key"),
                "--tokens", self.machine.tokens, "--user", "tidemark", *self.files]

    def program(self) -> str:
        """In a checkout a copy: that service does not see everybody's home."""
        program = os.path.join(os.path.dirname(os.path.dirname(__file__)), "admit.py")
        if programs.is_installed():
            return program
        os.makedirs(self.machine.library, exist_ok=True)
        return str(shutil.copy(program, self.machine.library))


# ---- where one is used

@dataclass
class Token:
    place: str
    secret: str
    pin: str


def read_token(text: str, verb: str) -> Token:
    if STANDBY_TOKEN.fullmatch(text):
        raise Usage("%s: this token is for `ops/node join --standby`" % verb)
    found = TOKEN.fullmatch(text)
    if found is None:
        raise Usage("%s: '%s' is not a valid token" % (verb, text))
    return Token(*found.groups())


def fetch(token: Token) -> bytes:
    """What it opens; the secret is told to no other machine than the one that made it."""
    server = http.client.HTTPSConnection(token.place, timeout=CALL_SECONDS,
                                         context=ssl._create_unverified_context())
    try:
        server.connect()
        if url_safe(pin_of_peer(server.sock)) != token.pin:
            raise Trouble("cannot redeem the token at %s: the server's public key does not match "
                          "the token" % token.place)
        server.request("POST", "/join", token.secret)
        answer = server.getresponse()
        said = answer.read(BUNDLE_MAX_BYTES)
    except (OSError, http.client.HTTPException) as e:
        raise Trouble("cannot redeem the token at %s: the connection failed: %s" % (
            token.place, getattr(e, "strerror", None) or e)) from e
    finally:
        server.close()
    if answer.status != 200:
        raise Trouble("cannot redeem the token at %s: %s" % (
            token.place, said.decode(errors="replace").partition("\n")[0]))
    return said


def pin_of_peer(sock: ssl.SSLSocket) -> str:
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "peer.pem"), "w", encoding="ascii") as f:
            f.write(ssl.DER_cert_to_PEM_cert(sock.getpeercert(True) or b""))
        return pin_of(folder, "peer")


def fetch_files(machine: Machine, token: Token, names: list[str], verb: str,
                parent: str = "") -> str:
    """Returns a new folder with these files from the machine that made the token. It is in
    `parent`, by default in /etc/tidemark."""
    said = fetch(token)
    folder = tempfile.mkdtemp(prefix="join.", dir=parent or machine.conf)
    try:
        with tarfile.open(fileobj=io.BytesIO(said)) as tar:
            for name in names:
                is_omitted = name == SECTIONS_FILE and name not in tar.getnames()  # before 0.12.0
                data = io.BytesIO() if is_omitted else tar.extractfile(name)
                if data is None:
                    raise KeyError(name)
                write(os.path.join(folder, name), data.read().decode(), 0o600)
        if "cluster.key" in names:
            give_to("tidemark", os.path.join(folder, "cluster.key"))
    except (tarfile.TarError, KeyError, ValueError) as e:
        shutil.rmtree(folder)
        raise Trouble("the token from %s was not issued for the %s command" %
                      (token.place, verb)) from e
    return folder
