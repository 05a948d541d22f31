"""programs.py: where Tidemark's programs are: beside ops/ of an installed copy; in a checkout,
where they are built. How they get there is the matter of lib.sh."""
from __future__ import annotations

import functools
import os
import subprocess
import sys

from tidemark.messages import Trouble, me

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))


def is_installed() -> bool:
    return os.path.exists(os.path.join(ROOT, "tidemarkd"))


def shell(script: str, *arguments: str) -> str:
    """What a function of lib.sh prints; it has said itself what is wrong."""
    called = os.environ.get("TIDEMARK_CALLED", "")
    name = "ops/" + me().removeprefix(called).strip() if called else me()
    command = 'cd "$0" && . ops/lib.sh && ' + script
    done = subprocess.run(["bash", "-c", command, ROOT, *arguments], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True, env={**os.environ, "ME": name})
    if done.returncode != 0:
        sys.exit(done.returncode)
    return done.stdout.strip()


def release() -> str:
    """The server's program, as it is installed or built here."""
    return os.path.join(ROOT, "" if is_installed() else "build/release", "tidemarkd")


def existing(program: str) -> str:
    if not os.access(program, os.X_OK):
        raise Trouble("%s does not exist" % program)
    return program


def unbuilt_tidemarkd() -> str:
    """Returns the path of the server's program, which need not exist."""
    return os.environ.get("TIDEMARKD") or release()


def built_tidemarkd() -> str:
    """Returns the same path. In a checkout the program is built, unless TIDEMARKD names one."""
    if not os.environ.get("TIDEMARKD"):
        shell("need_programs tidemarkd")
    return unbuilt_tidemarkd()


def tidemarkd() -> str:
    return existing(built_tidemarkd())


@functools.lru_cache(maxsize=None)
def etcd(name: str) -> str:
    """etcd or etcdctl. It is downloaded if it is missing."""
    return shell('etcd_binary "$1"', name)


def current_etcd() -> str:
    """Returns the path of etcd, which is downloaded again if apt now offers another version.
    Returns an empty string if it cannot be downloaded."""
    return shell("refresh_etcd; (etcd_binary etcdctl >/dev/null && etcd_binary etcd) || true")
