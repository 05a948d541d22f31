"""jmap.py: whether and how a new node serves JMAP: on a port of its own with TLS, or on loopback
behind a web server."""
from __future__ import annotations

import errno
import socket
import sys

from tidemark.configuration import Configuration
from tidemark.messages import Trouble, Usage, say
from tidemark.node.node import Said

PAGE = "docs/jmap-and-push.md"
PORTS = {"https": 443, "proxy": 8080}
WAYS = (*PORTS, "off")
QUESTION = """\
Do you want to serve JMAP, which some webmail and mobile clients use?
  https   serve JMAP on port 443, with the same certificates as IMAP
  proxy   serve JMAP on 127.0.0.1:8080, behind a reverse proxy such as nginx or Caddy
  off     do not serve JMAP (you can enable it later)
"""


def ask() -> str:
    print(QUESTION, end="", file=sys.stderr)
    while True:
        print("JMAP [off]: ", end="", file=sys.stderr, flush=True)
        answer = sys.stdin.readline().strip().lower() or "off"
        if answer in WAYS:
            return answer


def is_taken(host: str, port: int) -> bool:
    """`host`: empty for all addresses."""
    both = not host and socket.has_dualstack_ipv6()
    try:
        socket.create_server((host, port), family=socket.AF_INET6 if both else socket.AF_INET,
                             dualstack_ipv6=both).close()
    except OSError as e:
        return e.errno == errno.EADDRINUSE
    return False


def choose(config: Configuration, said: Said) -> None:
    """Before anything is changed. Afterwards said.jmap_lines is what the configuration gets."""
    if said.jmap_port and said.jmap not in PORTS:
        raise Usage("--jmap-port needs --jmap https or --jmap proxy")
    if config.has("jmap"):
        if said.jmap:
            say("ignoring --jmap, because JMAP is already configured in %s" % config.path)
        return
    if not said.jmap and not config.exists() and sys.stdin.isatty() and sys.stderr.isatty():
        said.jmap = ask()
    if said.jmap not in PORTS:
        return
    port = said.jmap_port or PORTS[said.jmap]
    if said.jmap == "https" and is_taken("", port):
        raise Trouble("port %d is in use by another program. If that program is a web server, run "
                      "JMAP behind it with --jmap proxy. Otherwise choose another port with "
                      "--jmap-port" % port)
    if said.jmap == "proxy" and is_taken("127.0.0.1", port):
        raise Trouble("port %d is in use by another program; choose another port with --jmap-port" %
                      port)
    address = ('tls: "*:%d"' if said.jmap == "https" else 'listen: "127.0.0.1:%d"') % port
    said.jmap_lines = "jmap: {%s, client-workarounds: true}\n" % address
    if said.verb != "join" and not config.has("push"):  # a joining node gets the cluster's
        said.jmap_lines += "push: {enabled: true}\n"


def configure(config: Configuration, said: Said) -> bool:
    """False: the configuration stays as it is."""
    if not said.jmap_lines or config.has("jmap"):
        return False
    config.add(said.jmap_lines)
    return True


def explained(config: Configuration, host: str, manual: str) -> str:
    """For a column of text that begins at 17."""
    port, behind = config.listens("jmap", "tls").rpartition(":")[2], config.listens("jmap")
    if port:
        return "https://%s%s/.well-known/jmap" % (host, "" if port == "443" else ":" + port)
    if behind:
        return "at http://%s, for your reverse proxy;\n%17ssee %s" % (behind, "", manual)
    return "off; see %s" % manual
