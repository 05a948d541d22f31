"""configuration.py: what a node on this machine is started with: everything embedded, on loopback
or at `host`. It is spelt so that every version knows it, but for JMAP."""
from __future__ import annotations

import functools
import os
import re
import subprocess

from tidemark.configuration import WITHOUT_SCRAM, quoted, section_of
from tidemark.machine import read

WORKAROUNDS = "client-workarounds: true"
WORKAROUNDS_PROTOCOL = 7  # of the first release that has this option
PUSH = "push: {enabled: true}"
PUSH_PROTOCOL = 8  # likewise


@functools.cache
def protocol_of(binary: str) -> int:
    version = subprocess.run([binary, "--version"], capture_output=True, text=True, check=False)
    protocol = re.search(r"protocol (\d+)", version.stdout)
    return int(protocol.group(1)) if protocol else 0


def new_jmap_options(binary: str) -> list[str]:
    """Returns those of WORKAROUNDS and PUSH that the program knows."""
    since = {WORKAROUNDS: WORKAROUNDS_PROTOCOL, PUSH: PUSH_PROTOCOL}
    return [option for option, protocol in since.items() if protocol_of(binary) >= protocol]


def with_push_of(peers: list[str], jmap: list[str]) -> list[str]:
    """Replaces PUSH among the options with the `push` section that the configuration files of the
    other nodes have, because the operator may have added, edited or removed it."""
    sections = [section_of("push", text).rstrip() for text in map(read, peers) if text]
    if not sections:
        return jmap
    return [option for option in jmap if option != PUSH] + list(filter(None, sections))[:1]


def alone(data: str, tls: str, host: str, ports: dict[str, int], jmap: list[str],
          has_scram: bool = True) -> str:
    """`tls`: the folder with cert.pem and key.pem. `ports`: by service. `jmap`: some of
    new_jmap_options(), and perhaps a section `push` that replaces PUSH. Each line of NODE_OPTIONS
    in the environment adds or replaces a section."""
    lines = ["data: " + quoted(data)]
    lines += ['%s: {listen: "%s:%d"}' % (service, host, ports[service])
              for service in ("imap", "imaps", "lmtp", "admin")]
    if "jmap" in ports:
        secure = ', tls: "%s:%d"' % (host, ports["jmaps"]) if "jmaps" in ports else ""
        more = secure + (", " + WORKAROUNDS if WORKAROUNDS in jmap else "")
        lines.append('jmap: {listen: "%s:%d"%s}' % (host, ports["jmap"], more))
    lines += [option for option in jmap if option.startswith("push:")]
    lines += ["tls: {certificates: [{certificate: %s, key: %s}]}" % (
        quoted(tls + "/cert.pem"), quoted(tls + "/key.pem")),
        "auth: {plaintext_on_loopback: true%s}" % ("" if has_scram else ", " + WITHOUT_SCRAM),
        *os.environ.get("NODE_OPTIONS", "").splitlines()]
    return "\n".join({line.partition(":")[0]: line for line in lines}.values()) + "\n"


def in_cluster(folder: str, etcd: list[str], host: str, ports: dict[str, int]) -> str:
    """The section that makes it a node of the cluster in `folder`. MIN_INSYNC, ZONE and
    CLUSTER_OPTIONS, more lines, may be in the environment."""
    control = ports["control"]
    options = {
        "etcd": quoted(etcd), "etcd-ca": quoted(folder + "/etcd/ca.pem"),
        "etcd-cert": quoted(folder + "/etcd/client.pem"),
        "etcd-key": quoted(folder + "/etcd/client.key"), "key": quoted(folder + "/key"),
        "bind": quoted(host), "advertise": quoted(host), "control-port": control,
        "bulk-port": control + 1, "heartbeat-port": control + 2,
        "min-insync": os.environ.get("MIN_INSYNC") or 2}
    if os.environ.get("ZONE"):
        options["zone"] = quoted(os.environ["ZONE"])
    more = os.environ.get("CLUSTER_OPTIONS", "").splitlines()
    return "\n".join(["cluster:", *("  %s: %s" % o for o in options.items()),
                      *("  " + line for line in more)]) + "\n"
