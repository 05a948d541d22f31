"""The program of ops/token. Tokens are stored in the cluster, through the admin API, or in the file
admin-tokens of a data directory (server/admin/user.h)."""
import hashlib
import os
import re
import secrets
import time
import urllib.parse
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from tidemark import options
from tidemark.admin import Admin, Json, NoAnswer, Refused, path_part, usual
from tidemark.cli.parser import Given
from tidemark.configuration import DATA
from tidemark.messages import Trouble, Usage, print_json, read_secret_line, say
from tidemark.output import print_sentence, wants_text
from tidemark.terminal import clean, time_text
from tidemark.waiting import take_lock

CONFIG = "/etc/tidemark/tidemarkd.yaml"
NAME = re.compile(r"[A-Za-z0-9][\w.@-]{0,63}", re.A)
RIGHTS = re.compile(r"read|all|domain:[^\s:#/@]+")
MIN_CHARACTERS, MAX_CHARACTERS = 32, 255
LOCK_SECONDS = 30.0
CREATED = "#created"  # begins the line before that of a domain's token
NOT_FOUND = 404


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
        return [line for line in self.lines
                if line.split()[:1] != [name] and line.split()[:2] != [CREATED, name]]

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


def check(name: str, rights: str) -> None:
    if not NAME.fullmatch(name):
        raise Trouble("%r is not a valid token name; use at most 64 letters, digits and the "
                      "characters . _ - @, starting with a letter or digit" % name)
    if not RIGHTS.fullmatch(rights):
        raise Trouble("%r is not a valid value for RIGHTS; use read, all or domain:example.org" %
                      rights)


def add(data: str, name: str, rights: str, given: bool) -> str:
    check(name, rights)
    refuse_known(Tokens(data), name)
    token = given_token() if given else secrets.token_urlsafe(32)
    digest = hashlib.sha256(token.encode()).hexdigest()
    lines = ["%s %s %s" % (name, rights, digest)]
    if rights.startswith("domain:"):
        lines.insert(0, "%s %s %d" % (CREATED, name, time.time() * 1000))
    with alone(data):
        tokens = Tokens(data)  # another command may have added one since
        refuse_known(tokens, name)
        tokens.write(tokens.lines + lines)
    return token


def remove(data: str, name: str) -> None:
    if name not in Tokens(data).names():
        raise Trouble("there is no token named %s" % name)
    with alone(data):
        tokens = Tokens(data)
        tokens.write(tokens.without(name))


class Stores:
    """The places where a command looks for tokens. With --data it is only that directory's file,
    with --admin only the cluster, and otherwise the cluster and the installed service's file."""

    def __init__(self, o: Given) -> None:
        self.admin = None if o.data else Admin(o.admin or usual(), o.token)
        self.data: str = o.data or ("" if o.admin or not os.path.exists(CONFIG)
                                    else installed_data())

    def in_file(self) -> dict[str, str]:
        return Tokens(self.data).names() if self.data else {}

    def ask(self, method: str, path: str, body: Json | None = None) -> Json | None:
        """Returns None if the cluster does not store tokens yet, or if the service is not running
        and its file can be used instead."""
        if self.admin is None:
            return None
        try:
            return self.admin.ask(method, path, body)
        except NoAnswer as e:
            if not self.data:
                raise Trouble("%s; for a server that is not running, specify the data directory "
                              "with --data" % e) from e
            say("the service is not running; using only the token file of this machine")
        except Refused as e:
            if not self.data or not (e.status == NOT_FOUND or "finalized" in str(e)):
                raise
        return None

    def add(self, name: str, rights: str, given: bool) -> Json:
        check(name, rights)
        if self.data:
            refuse_known(Tokens(self.data), name)
        stored = None if given else self.ask("POST", "/tokens", {"name": name, "rights": rights})
        if stored is not None:
            return {"stored": "cluster", "token": stored["token"]}
        token = add(self.data or installed_data(), name, rights, given)
        if self.admin is not None and not given:
            say("this token is valid only on this machine")
        return {"stored": "file", "token": None if given else token}

    def remove(self, name: str) -> None:
        is_in_file = name in self.in_file()
        if is_in_file:
            remove(self.data, name)
        if self.ask("DELETE", "/tokens/" + path_part(name)) is None and not is_in_file:
            raise Trouble("there is no token named %s" % name)

    def tokens(self, domain: str | None) -> list[Json]:
        query = "?" + urllib.parse.urlencode({"domain": domain}) if domain else ""
        stored = (self.ask("GET", "/tokens" + query) or {}).get("tokens", [])
        found = [{"name": name, "rights": rights, "stored": "file"}
                 for name, rights in self.in_file().items()
                 if not domain or rights.lower() == "domain:" + domain.lower()]
        found += [{**token, "stored": "cluster"} for token in stored]
        return sorted(found, key=lambda token: (token["name"], token["rights"]))


def add_token(stores: Stores, given: Given) -> None:
    added = stores.add(given.name, given.rights, given.given)
    if given.json:
        print_json({"name": given.name, "rights": given.rights, **added})
    elif added["token"]:
        print_sentence("Created the token %s. It is shown only this once:" % given.name)
        print(added["token"])
    else:
        print_sentence("Added the token %s." % given.name)


def origin_and_use(token: Json) -> str:
    if token["stored"] == "file":
        return "in this machine's file"
    if not token.get("created_by") and not token.get("last_used"):
        return "no creator or use is recorded"
    return "created by %s, last used %s" % (
        clean(token["created_by"] or "an unknown user"),
        time_text(token["last_used"]) if token["last_used"] else "never")


def list_tokens(stores: Stores, given: Given) -> None:
    tokens = stores.tokens(given.domain)
    if given.json:
        print_json({"tokens": tokens})
    elif wants_text():
        if not tokens:
            print_sentence("There are no tokens.")
        for token in tokens:
            print("%-20s %-24s %s" % (token["name"], token["rights"], origin_and_use(token)))
    else:  # Scripts rely on two columns.
        for token in tokens:
            print("%(name)-20s %(rights)s" % token)


def delete_token(stores: Stores, given: Given) -> None:
    stores.remove(given.name)
    if given.json:
        print_json({"name": given.name, "done": "deleted"})
    else:
        print_sentence("Deleted the token %s." % given.name)


def call(verb: Callable[[Stores, Given], None], given: Given) -> None:
    if given.admin:
        options.admin("--admin", given.admin)
        if given.data or given.given:
            raise Usage("--data and --given use a token file, so they do not work with --admin")
    try:
        verb(Stores(given), given)
    except OSError as e:
        raise Trouble(str(e)) from e
