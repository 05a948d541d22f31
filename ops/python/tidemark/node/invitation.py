"""invitation.py: what a token opens, on the machine where it was typed."""
from __future__ import annotations

import json
import os
import shutil

from tidemark.node.admission import fetch_files, read_token
from tidemark.node.shared_sections import SECTIONS_FILE
from tidemark.etcd import Etcd, Silent
from tidemark.machine import Machine, read
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import read_secret, warn_secret_shown
from tidemark.node.node import Said

FILES = ["cluster", "cluster.key", "etcd-urls", "ca.pem", "ca.key", SECTIONS_FILE]


class Invitation:
    """It is asked for, and used, when it is needed first: the token opens them once."""

    def __init__(self, machine: Machine, said: Said) -> None:
        self.machine, self.said = machine, said
        self.folder = ""

    def read(self) -> None:
        if self.said.token:
            warn_secret_shown("the token")
        else:
            self.said.token = read_secret("token")

    def open(self) -> None:
        if not self.folder:
            token = read_token(self.said.token, self.said.verb)
            self.folder = fetch_files(self.machine, token, FILES, self.said.verb)

    def take(self) -> None:
        """They are this machine's."""
        self.open()
        for name in ("ca.pem", "ca.key"):
            os.replace(os.path.join(self.folder, name), os.path.join(self.machine.tls, name))
        # Once "cluster" is in place, no token is needed.
        for name in (SECTIONS_FILE, "cluster.key", "etcd-urls", "cluster"):
            os.replace(os.path.join(self.folder, name), self.machine.file(name))
        self.refuse()

    def refuse(self) -> None:
        if self.folder:
            shutil.rmtree(self.folder)
            self.folder = ""

    def has_no(self, node: int) -> bool:
        """That cluster is the one of this machine's node, and has removed it. After `recover` or
        `lock-out` this machine cannot ask etcd itself any more."""
        self.read()
        self.open()
        uuid = read(os.path.join(self.folder, "cluster"))
        if uuid != self.machine.uuid():
            return False
        MachineCertificates(self.machine, self.said.advertise).make(self.folder)
        try:
            urls = read(os.path.join(self.folder, "etcd-urls")).split(",")
            row = Etcd(urls, self.folder).get("/tidemark/%s/node/%d" % (uuid, node))
            return row is None or json.loads(row).get("state") == "removed"
        except (Silent, ValueError):
            return False
