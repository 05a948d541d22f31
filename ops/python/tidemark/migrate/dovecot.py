"""dovecot.py: mail that Dovecot keeps on this machine, in whatever format: Dovecot's own programs
serve one account on a pipe, without a password. Either the Dovecot that runs here says where an
account's mail is, or it is named (maildir:/backup/%u), and nothing has to run."""
from __future__ import annotations

import functools
import glob
import json
import os
import pwd
import re
import subprocess
import tempfile
from collections.abc import Iterator
from typing import IO, Any

from tidemark.migrate import dovecot_version
from tidemark.migrate.imap_mailbox import ImapMailbox
from tidemark.migrate.imap_store import ImapStore
from tidemark.migrate.mail import Folder, Message
from tidemark.migrate.scripts import NOTHING, Scripts, home_of, is_gone_from_home, of_home
from tidemark.migrate.session import Session
from tidemark.migrate.survey import Survey
from tidemark.imap import Imap, Lost, ProcessStream, Refused

FORMATS = ("maildir", "mdbox", "sdbox", "mbox", "dbox")
DOVEADM_NOT_FOUND = 68  # an exit code
NOGROUP = 65534
CONFIG = """
protocols = imap pop3
base_dir = %s
log_path = /dev/stderr
%sfirst_valid_uid = 1
first_valid_gid = 1
namespace inbox {
  inbox = yes
  separator = /
}
"""
# Dovecot 2.4 has renamed the plugin that decompresses mail.
CONFIG += "mail_plugins = %s\n" % (
    "mail_compress" if glob.glob("/usr/lib*/dovecot/**/*_mail_compress_plugin.so", recursive=True)
    else "zlib")
# The first bytes of gzip, bzip2, xz, zstd, both framings of LZ4, and Dovecot's mail_crypt.
ENCODED = re.compile(rb"\x1f\x8b|BZh[1-9]1AY&SY|\xfd7zXZ|\x28\xb5\x2f\xfd|Dovecot-LZ4\r"
                     rb"|\x04\x22\x4d\x18|CRYPTED\x03\x07")
NOT_DECODED = ("the file is compressed or encrypted, and Dovecot did not decode it; import with "
               "--from dovecot from a configuration that has the necessary plugin and keys")


@functools.cache
def uidl_format(*config: str) -> str:
    """Returns the format of the accounts for which the userdb sets none."""
    out = subprocess.run(["doveconf", *config, "-f", dovecot_version.pop3_filter(), "-h",
                          "pop3_uidl_format"],
                         check=False, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
    return out.decode().strip() or dovecot_version.default_uidl_format()


class Programs:
    """Dovecot's, for one account. `whose`: options that name it; `options`: of subprocess."""

    def __init__(self, user: str, config: str, whose: list[str]) -> None:
        self.user, self.whose = user, whose
        self.config = ["-c", config] if config else []
        self.doveadm = ["doveadm", *self.config]
        self.options: dict[str, Any] = {}

    def command(self, program: str) -> list[str]:
        return [*self.doveadm, "exec", program, *self.whose]

    def output(self, command: list[str], text: str = "", log: int = subprocess.DEVNULL) -> str:
        out: bytes = subprocess.run(command, input=text.encode(), check=False,
                                    stdout=subprocess.PIPE, stderr=log, **self.options).stdout
        return out.decode("utf-8", "replace")

    # ---- POP3 ----

    def uidl_format(self) -> str:
        return uidl_format(*self.config)

    def uidls(self, uidvalidity: int) -> tuple[dict[int, str], set[str]]:
        """What POP3 clients see, by UID; and those that are kept with a message, whose UID they do
        not tell. POP3 may show fewer messages than IMAP, so each is asked to name its own."""
        with tempfile.TemporaryFile() as log:
            out = self.output([*self.command("pop3"), "-o", "pop3_uidl_format=" +
                               self.uidl_format() + dovecot_version.uid_variables()],
                              "UIDL\r\nQUIT\r\n", log.fileno())
            if out and "\r\n.\r\n" not in out:  # else POP3 is not installed
                raise Refused("Dovecot's POP3", "[UNAVAILABLE] the UIDL command failed: " +
                              (said(log) or out.strip()))
        found, kept = {}, set()
        for uidl in re.findall(r"^\d+ (\S+)\r$", out, re.M):
            m = re.fullmatch(r"(.+):(\d+):%d" % uidvalidity, uidl)
            if m:
                found[int(m.group(2))] = m.group(1)
            else:
                kept.add(uidl)
        return found, kept

    def kept_uidls(self) -> dict[int, str]:
        rows = json.loads(self.output([*self.doveadm, "-f", "json", "fetch",
                                       *(self.whose or dovecot_version.user_from_environment()),
                                       "uid pop3.uidl", "mailbox", "INBOX"]) or "[]")
        return {int(row["uid"]): str(row["pop3.uidl"]) for row in rows}


class Running(Programs):
    """The Dovecot of this machine knows its accounts. `config`: its file, if not the usual one."""

    def __init__(self, user: str, config: str) -> None:
        super().__init__(user, config, ["-u", user])

    def ask(self, *command: str) -> str:
        """What doveadm says; nothing, if it does not know the command: then there is no Sieve. Else
        Refused, or what is here would count as gone there."""
        done = subprocess.run([*self.doveadm, *command], check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE)
        if done.returncode not in (0, os.EX_USAGE):
            why = done.stderr.decode("utf-8", "replace").strip().splitlines()
            raise Refused("doveadm " + " ".join(command),
                          why[-1] if why else "the command failed without an error message")
        return "" if done.returncode else done.stdout.decode("utf-8", "surrogateescape")

    def uidl_format(self) -> str:
        own = self.ask("user", "-x", dovecot_version.pop3_filter(), "-f", "pop3_uidl_format",
                       "--", self.user)
        return own.strip() or super().uidl_format()

    def scripts(self) -> Scripts:
        """Dovecot knows where they are. One that was never managed is a file in the home."""
        found = Scripts()
        for row in json.loads(self.ask("-f", "json", "sieve", "list", "-u", self.user) or "[]"):
            name = row["script"]
            text = self.ask("-f", "json", "sieve", "get", "-u", self.user, "--", name)
            found.texts[name] = json.loads(text)[0]["sieve script"].encode(
                "utf-8", "surrogateescape") or NOTHING
            if row["active"]:
                found.active = name
        home = self.ask("user", "-f", "home", "--", self.user).strip()
        if home and not found.active:
            alone = of_home(home)
            found.texts.update(alone.texts)
            found.active = alone.active
        return found

    def lacks_script(self, name: str) -> bool:
        """Without its Sieve plugin, doveadm lists no scripts, and fails here with EX_USAGE."""
        return subprocess.run([*self.doveadm, "sieve", "get", "-u", self.user, "--", name],
                              check=False, capture_output=True).returncode == DOVEADM_NOT_FOUND

    def close(self) -> None:
        pass


def place_of(place: str, user: str) -> str:
    """Where this account's mail is."""
    name, _, domain = user.partition("@")
    return place.replace("%u", user).replace("%n", name).replace("%d", domain)


def group_of(directory: os.stat_result) -> int:
    """Dovecot does not run with the group root, which "chown USER" leaves in place."""
    try:
        return directory.st_gid or pwd.getpwuid(directory.st_uid).pw_gid
    except KeyError:
        return NOGROUP


class Files(Programs):
    """Mail at a place, where %u, %n and %d are the account, its name and its domain. It is read as
    the one who owns it: Dovecot writes indexes beside it."""

    def __init__(self, user: str, place: str) -> None:
        place = place_of(place, user)
        root = self.root = place.split(":")[1]
        self.has_dots = place.startswith("maildir:") and ":LAYOUT=" not in place  # between levels
        try:
            owner = os.stat(root)
        except OSError as e:
            raise Refused(root, str(e.strerror)) from e
        if owner.st_uid == 0:
            raise Refused(root, "the directory belongs to root, and Dovecot does not read mail as "
                                "root; chown it to the mail user")
        self.folder = tempfile.TemporaryDirectory(prefix="tidemark-import-")
        os.chmod(self.folder.name, 0o755)
        config = os.path.join(self.folder.name, "dovecot.conf")
        with open(config, "w", encoding="utf-8") as f:
            f.write(dovecot_version.config_head() +
                    CONFIG % (self.folder.name, dovecot_version.location_lines(place)))
        os.chmod(config, 0o644)  # whatever the umask is
        super().__init__(user, config, [])
        self.options = {"env": {**os.environ, "USER": user, "HOME": root}}
        if os.getuid() != owner.st_uid:
            self.options.update(user=owner.st_uid, group=group_of(owner), extra_groups=[])

    def scripts(self) -> Scripts:
        return of_home(home_of(self.root))

    def lacks_script(self, name: str) -> bool:
        return is_gone_from_home(home_of(self.root), name)

    def close(self) -> None:
        self.folder.cleanup()


def said(log: IO[bytes]) -> str:
    """The last error in it."""
    log.seek(0)
    errors: list[str] = re.findall(r"(?:Fatal|Error): (.*)", log.read().decode("utf-8", "replace"))
    return errors[-1] if errors else ""


def log_in(programs: Running | Files, log: IO[bytes]) -> Imap:
    """What the program says on stderr goes to `log`."""
    try:
        imap = Imap(ProcessStream(programs.command("imap"), log.fileno(), programs.options),
                    "Dovecot")
        imap.learn()
        return imap
    except Lost as e:
        raise Refused("Dovecot cannot open the account %s" % programs.user,
                      said(log) or str(e)) from e


class DovecotMailbox(ImapMailbox):
    def __init__(self, store: DovecotStore, folder: Folder) -> None:
        super().__init__(store.session, folder, store.reported.get(folder.raw),
                         lambda: store.status(folder))
        self.programs, self.log = store.programs, store.log

    def explain(self, why: Refused | Lost) -> str:
        return (said(self.log) if isinstance(why, Lost) else "") or str(why)

    def read(self, uids: list[int]) -> Iterator[Message]:
        for message in super().read(uids):
            if ENCODED.match(message.body):
                self.faults[message.uid] = NOT_DECODED
            else:
                yield message

    def uidls(self) -> dict[int, str]:
        """As POP3 clients see them. Without Dovecot's POP3 there are no such clients."""
        found, kept = self.programs.uidls(self.state.uidvalidity)
        if kept:  # of another server, or from a header
            found.update((uid, uidl) for uid, uidl in self.programs.kept_uidls().items()
                         if uidl in kept)
            kept -= set(found.values())
        if kept:
            found.update((uid, uidl) for uid, uidl in self.headers("X-UIDL").items()
                         if uidl in kept)
        return {uid: uidl for uid, uidl in found.items()
                if uidl != "%08x%08x" % (uid, self.state.uidvalidity)}


class DovecotStore(ImapStore):
    def __init__(self, programs: Running | Files) -> None:
        self.programs = programs
        self.log = tempfile.TemporaryFile()
        super().__init__(Session(lambda: log_in(programs, self.log)))
        if isinstance(programs, Files) and programs.has_dots:
            self.delimiter = "."  # for scripts
        if isinstance(programs, Files):
            self.style = None  # nobody knows what programs saw

    def open(self, folder: Folder) -> DovecotMailbox:
        return DovecotMailbox(self, folder)

    def close(self) -> None:
        super().close()
        self.programs.close()
        self.log.close()


def is_here(source: str) -> bool:
    """Else it is another server."""
    return source.partition(":")[0] in ("dovecot", *FORMATS)


def survey_of(source: str, users: list[str]) -> Survey | None:
    """None: there is no Dovecot here that runs."""
    kind, _, config = source.partition(":")
    return Survey(Running("", config).doveadm, users) if kind == "dovecot" else None


def store_of(source: str, user: str) -> DovecotStore | None:
    """`source`: "dovecot", "dovecot:FILE", "maildir:/path/%u"; NULL: it is another server."""
    kind, _, rest = source.partition(":")
    if kind == "dovecot":
        return DovecotStore(Running(user, rest))
    if kind in FORMATS:
        return DovecotStore(Files(user, source))
    return None
