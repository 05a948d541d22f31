"""machine_certificates.py: those of this machine, by which its node and its member of etcd know the
others. All are signed by the cluster's CA, which every machine has."""
from __future__ import annotations

import os
import shutil
import subprocess

from tidemark import certificates
from tidemark.machine import Machine, give_to
from tidemark.messages import say

RENEW_SECONDS = 365 * 86400  # before they end
FILES = [name + end for name in certificates.USAGES for end in (".key", ".pem")]


class MachineCertificates:
    def __init__(self, machine: Machine, address: str) -> None:
        """`address`: by which the others reach this machine."""
        self.machine, self.address = machine, address

    def hosts(self) -> list[str]:
        """From any of its addresses etcd may speak to its others."""
        said = subprocess.run(["hostname", "-I"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              text=True, check=False).stdout
        return [*certificates.LOOPBACK, self.address, *said.split()]

    def make(self, folder: str = "") -> None:
        """Those that are missing, signed by the CA that is there too: the cluster's, if nothing
        else is said."""
        folder = folder or self.machine.tls
        certificates.make_missing(folder, self.hosts())
        for file in os.listdir(folder):
            if file.endswith(".pem"):
                os.chmod(os.path.join(folder, file), 0o644)
        give_to("tidemark", os.path.join(folder, "client.key"))
        give_to("tidemark-etcd", os.path.join(folder, "server.key"))

    def replace(self, folder: str) -> None:
        """New ones, signed by the CA in `folder`, in place of those in use. They are read for each
        connection. The client's comes last: it says that this is done."""
        for file in FILES:
            if os.path.exists(os.path.join(folder, file)):
                os.remove(os.path.join(folder, file))
        self.make(folder)
        for file in FILES:
            os.replace(os.path.join(folder, file), os.path.join(self.machine.tls, file))

    def make_anew(self) -> None:
        """By the CA that the cluster has."""
        new = os.path.join(self.machine.tls, "new")
        shutil.rmtree(new, ignore_errors=True)
        os.mkdir(new, 0o700)
        for file in ("ca.pem", "ca.key"):
            shutil.copy(os.path.join(self.machine.tls, file), new)
        self.replace(new)
        shutil.rmtree(new)

    def renew(self) -> None:
        """In time."""
        if self.machine.has("lock-out"):  # which replaces them itself
            return
        if any(certificates.expires_within(self.machine.tls, name, RENEW_SECONDS)
               for name in certificates.USAGES):
            say("this machine's etcd certificates expire within a year; renewing them")
            self.make_anew()
