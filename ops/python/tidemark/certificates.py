"""certificates.py: a CA and what it signs, by openssl: with them nodes and etcd know each other.

A folder holds ca.pem and ca.key, and server.pem and client.pem with their keys.
"""
from __future__ import annotations

import base64
import datetime
import hashlib
import os
import re
import subprocess
import tempfile
from collections.abc import Iterable

from tidemark.messages import Trouble

CA_NAME = "Tidemark etcd CA"  # of two that are trusted at once each needs its own
CA_DAYS, DAYS = 3650, 825
LOOPBACK = ("127.0.0.1", "localhost")
# The gateway of a member of etcd dials the member itself, so servers are clients as well.
USAGES = {"server": "serverAuth,clientAuth", "client": "clientAuth"}
CONFIG = """[ca]
default_ca = this
[this]
database = %s/issued
new_certs_dir = %s
rand_serial = yes
default_md = sha256
policy = names
[names]
commonName = supplied
"""


def openssl(folder: str, *arguments: str) -> bool:
    try:
        return subprocess.run(["openssl", *arguments], cwd=folder, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              umask=0o077).returncode == 0
    except OSError as e:
        raise Trouble("cannot run openssl in %s: %s" % (folder, e.strerror)) from e


def sign(folder: str, name: str, subject: str, extensions: str, *options: str) -> bool:
    """NAME.pem and .key; `options` of openssl ca say who signs it. It is valid since yesterday,
    which openssl req and x509 can't say: a machine whose clock is slow refuses what is new."""
    yesterday = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=1)
    with tempfile.TemporaryDirectory() as tmp:
        for file, text in (("issued", ""), ("extensions", extensions + "\n"),
                           ("config", CONFIG % (tmp, tmp))):
            with open(os.path.join(tmp, file), "w", encoding="utf-8") as f:
                f.write(text)
        return openssl(folder, "req", "-newkey", "ec", "-pkeyopt",
                       "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", name + ".key",
                       "-out", tmp + "/request", "-subj", "/CN=" + subject) and \
            openssl(folder, "ca", "-batch", "-notext", "-config", tmp + "/config", "-extfile",
                    tmp + "/extensions", "-startdate", yesterday.strftime("%Y%m%d%H%M%SZ"),
                    "-in", tmp + "/request", "-out", name + ".pem", *options)


def is_there(folder: str, name: str) -> bool:
    path = os.path.join(folder, name + ".pem")
    return os.path.exists(path) and os.path.getsize(path) > 0


def make_ca(folder: str, name: str = CA_NAME) -> None:
    """If it is missing."""
    os.makedirs(folder, exist_ok=True)
    extensions = ("basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign\n"
                  "subjectKeyIdentifier=hash")
    if not is_there(folder, "ca") and not sign(folder, "ca", name, extensions, "-selfsign",
                                               "-keyfile", "ca.key", "-days", str(CA_DAYS)):
        raise Trouble("openssl could not create a CA in " + folder)


def make_for_localhost(folder: str) -> None:
    """cert.pem and key.pem, signed by itself, if they are missing."""
    if is_there(folder, "cert") and os.path.exists(os.path.join(folder, "key.pem")):
        return
    if not openssl(folder, "req", "-x509", "-newkey", "ec", "-pkeyopt",
                   "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", "key.pem", "-out",
                   "cert.pem", "-days", str(DAYS), "-subj", "/CN=localhost", "-addext",
                   "subjectAltName=DNS:localhost,IP:127.0.0.1"):
        raise Trouble("openssl could not create a self-signed certificate in " + folder)


def alternative_name(host: str) -> str:
    """An address (IPv6 in brackets or not), or a name."""
    host = host.strip("[]")
    return ("IP:" if ":" in host or re.fullmatch("[0-9.]+", host) else "DNS:") + host


def make_certificate(folder: str, name: str, hosts: Iterable[str], *options: str) -> None:
    """`name`: server or client, signed by the CA of the folder. `options` of openssl ca, such as
    -days N or -enddate YYYYMMDDHHMMSSZ."""
    extensions = "extendedKeyUsage=%s\nsubjectAltName=%s" % (
        USAGES[name], ",".join(map(alternative_name, hosts)))
    if not sign(folder, name, name, extensions, "-cert", "ca.pem", "-keyfile", "ca.key",
                *(options or ("-days", str(DAYS)))):
        raise Trouble("openssl could not create the certificate %s in %s" % (name, folder))


def make_missing(folder: str, hosts: Iterable[str] = LOOPBACK) -> None:
    """All that a cluster needs."""
    make_ca(folder)
    for name in USAGES:
        if not is_there(folder, name):
            make_certificate(folder, name, hosts)


def expires_within(folder: str, name: str, seconds: int) -> bool:
    return not openssl(folder, "x509", "-in", name + ".pem", "-noout", "-checkend", str(seconds))


def is_signed_by(ca: str, certificate: str) -> bool:
    """Both are files."""
    return openssl(os.path.dirname(ca), "verify", "-CAfile", os.path.abspath(ca),
                   os.path.abspath(certificate))


def pin_of(folder: str, name: str) -> str:
    """The hash of its public key, as curl --pinnedpubkey takes it."""
    key = subprocess.run(["openssl", "x509", "-in", name + ".pem", "-noout", "-pubkey"],
                         cwd=folder, stdout=subprocess.PIPE, check=True).stdout
    der = subprocess.run(["openssl", "pkey", "-pubin", "-outform", "der"], input=key,
                         stdout=subprocess.PIPE, check=True).stdout
    return base64.b64encode(hashlib.sha256(der).digest()).decode()
