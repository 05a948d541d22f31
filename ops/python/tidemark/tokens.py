"""The file admin-tokens of a data directory: a line for each token, with its name, what it may do
and its SHA-256 (server/admin/user.h)."""
import argparse
import hashlib
import os
import re
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from tidemark.configuration import DATA
from tidemark.messages import Trouble, read_secret_line, run
from tidemark.waiting import take_lock

CONFIG = "/etc/tidemark/tidemarkd.yaml"
NAME = re.compile(r"[A-Za-z0-9][\w.@-]{0,63}", re.A)
RIGHTS = re.compile(r"read|all|domain:[^\s:#/@]+")
MIN_CHARACTERS, MAX_CHARACTERS = 32, 255
LOCK_SECONDS = 30.0


def installed_data() -> str:
    """Where the service of this machine keeps its mail."""
    try:
        with open(CONFIG, encoding="utf-8") as f:
            said = DATA.search(f.read())
    except OSError as e:
        raise Trouble("cannot read the configuration of the installed service (%s); specify the "
                      "data directory with --data" % e.strerror) from e
    return said.group(1) if said else "/var/lib/tidemark"


def no_link(path: str, flags: int) -> int:
    """The directory belongs to the server's user, who may put links there: root follows none."""
    return os.open(path, flags | os.O_NOFOLLOW, 0o600)


@contextmanager
def alone(data: str) -> Iterator[None]:
    """No other command changes the file meanwhile. It is replaced, so the directory is locked."""
    folder = os.open(data, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if not take_lock(folder, LOCK_SECONDS):
            raise Trouble("another command is changing the tokens; try again")
        yield
    finally:
        os.close(folder)


class Tokens:
    def __init__(self, data: str) -> None:
        if not os.path.isdir(data):
            raise Trouble("there is no directory %s" % data)
        if os.path.lexists(os.path.join(data, "tidemarkd.yaml")):  # ops/run was given this one
            raise Trouble("this directory was created by ops/run; the data directory to pass with "
                          "--data is %s" % os.path.join(data, "mail"))
        self.data, self.path = data, os.path.join(data, "admin-tokens")
        self.lines: list[str] = []
        with suppress(FileNotFoundError), open(self.path, encoding="utf-8", opener=no_link) as f:
            self.lines = f.read().splitlines()

    def names(self) -> dict[str, str]:
        """name -> rights"""
        words = (line.split() for line in self.lines if not line.startswith("#"))
        return {w[0]: w[1] for w in words if len(w) == 3}

    def without(self, name: str) -> list[str]:
        return [line for line in self.lines if line.split()[:1] != [name]]

    def write(self, lines: list[str]) -> None:
        """It replaces the old one at once, and belongs to who has the data."""
        owner, new = os.stat(self.data), self.path + ".new"
        with suppress(FileNotFoundError):
            os.unlink(new)
        with open(new, "x", encoding="utf-8", opener=no_link) as f:
            if os.geteuid() == 0:
                os.fchown(f.fileno(), owner.st_uid, owner.st_gid)
            f.write("".join(line + "\n" for line in lines))
            f.flush()
            os.fsync(f.fileno())
        os.replace(new, self.path)


def given_token() -> str:
    token = read_secret_line("token").strip()
    if not re.fullmatch(r"[!-~]{%d,%d}" % (MIN_CHARACTERS, MAX_CHARACTERS), token):
        raise Trouble("the token must be %d to %d printable ASCII characters long and must not "
                      "contain spaces" % (MIN_CHARACTERS, MAX_CHARACTERS))
    return token


def refuse_known(tokens: Tokens, name: str) -> None:
    if name in tokens.names():
        raise Trouble("a token named %s already exists; remove it first" % name)


def add(data: str, name: str, rights: str, given: bool) -> None:
    if not NAME.fullmatch(name):
        raise Trouble("%r is not a valid token name; use at most 64 letters, digits and the "
                      "characters . _ - @, starting with a letter or digit" % name)
    if not RIGHTS.fullmatch(rights):
        raise Trouble("%r is not a valid value for RIGHTS; use read, all or domain:example.org" %
                      rights)
    refuse_known(Tokens(data), name)
    token = given_token() if given else secrets.token_urlsafe(32)
    digest = hashlib.sha256(token.encode()).hexdigest()
    with alone(data):
        tokens = Tokens(data)  # another command may have added one since
        refuse_known(tokens, name)
        tokens.write(tokens.lines + ["%s %s %s" % (name, rights, digest)])
    if not given:
        print(token)


def remove(data: str, name: str) -> None:
    if name not in Tokens(data).names():
        raise Trouble("there is no token named %s" % name)
    with alone(data):
        tokens = Tokens(data)
        tokens.write(tokens.without(name))


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(prog=os.environ.get("ME", "ops/token"), add_help=False,
                                allow_abbrev=False)
    verbs = p.add_subparsers(dest="verb", required=True)
    for verb in ("add", "list", "remove"):
        v = verbs.add_parser(verb, add_help=False, allow_abbrev=False)
        v.add_argument("--data")
        if verb != "list":
            v.add_argument("name", metavar="NAME")
        if verb == "add":
            v.add_argument("rights", metavar="RIGHTS")
            v.add_argument("--given", action="store_true")
    return p.parse_args()


def main() -> int:
    o = arguments()
    try:
        data = o.data or installed_data()
        if o.verb == "add":
            add(data, o.name, o.rights, o.given)
        elif o.verb == "remove":
            remove(data, o.name)
        else:
            for name, rights in sorted(Tokens(data).names().items()):
                print("%-20s %s" % (name, rights))
    except OSError as e:
        raise Trouble(str(e)) from e
    return 0


if __name__ == "__main__":
    run(main)
