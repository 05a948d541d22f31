"""logins.py: logs in to a source IMAP server, with a password, as a master user, or with an OAuth
token."""
from __future__ import annotations

import argparse
import os
import re
import subprocess
from contextlib import suppress

from tidemark.imap import Imap, Refused, quote
from tidemark.lists import decode
from tidemark.messages import Trouble
from tidemark.migrate.accounts import Account
from tidemark.migrate.dovecot import place_of
from tidemark.migrate.here import connect
from tidemark.migrate.usage import Usage
from tidemark.migrate.session import GivenUp, is_temporary, is_throttling

OAUTH = ("XOAUTH2", "OAUTHBEARER")  # the first that the server offers is used
BEARER_TOKEN = re.compile(r"(?:Bearer +)?([\x21\x23-\x7a|~]+)", re.I)
JSON_TOKEN = re.compile(r'"access_?token"\s*:\s*"([^"]+)"', re.I)
COMMAND_SECONDS = 120


def uses_oauth(options: argparse.Namespace) -> bool:
    return bool(options.oauth_file or options.oauth_command)


def check_options(options: argparse.Namespace) -> None:
    if options.oauth_file and options.oauth_command:
        raise Usage("--oauth-file and --oauth-command cannot be used together")
    if uses_oauth(options) and options.master:
        raise Usage("--master cannot be used with an OAuth token")
    if options.auth and (options.auth.upper() in OAUTH) != uses_oauth(options):
        raise Usage("--auth %s %s --oauth-file or --oauth-command"
                    % (options.auth, "cannot be used with" if uses_oauth(options) else "needs"))


def token_in(data: bytes, origin: str) -> str:
    """Accepts the token alone, or the JSON of a token endpoint. Errors do not repeat the text."""
    try:
        text = "\n".join(decode(data, origin)).strip()
    except Trouble:
        text = ""
    found = JSON_TOKEN.search(text) or BEARER_TOKEN.fullmatch(text)
    if found is None:
        raise GivenUp("%s: expected an OAuth access token on one line, or JSON with access_token"
                      % origin)
    return found[1].replace("\\/", "/")


def identify(imap: Imap) -> bytes:
    """Sends ID (RFC 2971), without which some servers open no folder. Returns their response."""
    with suppress(Refused):
        if imap.can("ID"):
            return b" ".join(imap.ask('ID ("name" "tidemark import" "vendor" "Tidemark")'))
    return b""


class Logins:
    """`password` is that of the master user, or of all accounts that have none in the list."""

    def __init__(self, options: argparse.Namespace, password: str) -> None:
        self.options, self.password = options, password
        self.uses_authzid = options.auth == "plain" and options.separator is None

    def token(self, account: Account) -> str:
        """Reads the token for every login, because it may have been refreshed."""
        if self.options.oauth_file:
            path = place_of(self.options.oauth_file, account.there)
            try:
                with open(path, "rb") as f:
                    return token_in(f.read(), path)
            except OSError as e:
                raise GivenUp("cannot read the OAuth token in %s: %s" % (path, e.strerror)) from e
        try:
            done = subprocess.run(self.options.oauth_command, shell=True, check=True,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  env={**os.environ, "IMAP_USER": account.there},
                                  timeout=COMMAND_SECONDS)
        except subprocess.CalledProcessError as e:
            raise GivenUp("--oauth-command failed with exit code %d" % e.returncode) from e
        except subprocess.TimeoutExpired as e:
            raise GivenUp("--oauth-command did not end within %d seconds" % e.timeout) from e
        return token_in(done.stdout, "the output of --oauth-command")

    def is_master(self, account: Account) -> bool:
        return bool(self.options.master) and not account.password

    def credentials(self, account: Account, authzid: bool) -> tuple[str, str, str]:
        """Returns the authorization identity, the login name and the password."""
        if not self.is_master(account):
            return "", account.there, account.password or self.password
        if authzid:
            return account.there, self.options.master, self.password
        separator = "*" if self.options.separator is None else self.options.separator
        return "", account.there + separator + self.options.master, self.password

    def sasl(self, account: Account, offered: set[str]) -> tuple[str, str]:
        """Returns a mechanism and its message, for IMAP or ManageSieve."""
        if not uses_oauth(self.options) or account.password:
            return "PLAIN", "\0".join(self.credentials(account, self.uses_authzid))
        usual = next((m for m in OAUTH if m in offered), OAUTH[0])
        mechanism = (self.options.auth or usual).upper()
        user = "user=" + account.there
        if mechanism == "OAUTHBEARER":  # RFC 7628, 3.1
            user = "n,a=%s," % account.there.replace("=", "=3D").replace(",", "=2C")
        return mechanism, "%s\1auth=Bearer %s\1\1" % (user, self.token(account))

    def with_password(self, imap: Imap, account: Account, authzid: bool) -> None:
        words = self.credentials(account, authzid)
        if words[0] or self.options.auth == "plain" or (
                not self.options.auth and imap.can("LOGINDISABLED", "AUTH=PLAIN")):
            imap.authenticate("PLAIN", "\0".join(words).encode())
        else:
            imap.ask(b"LOGIN %s %s" % (quote(words[1]), quote(words[2])))

    def authenticate(self, imap: Imap, account: Account) -> None:
        if uses_oauth(self.options) and not account.password:
            mechanism, message = self.sasl(account, {c[5:] for c in imap.capabilities
                                                     if c.startswith("AUTH=")})
            imap.authenticate(mechanism, message.encode(), b"\1" * (mechanism == "OAUTHBEARER"))
            return
        authzid = self.uses_authzid
        try:
            self.with_password(imap, account, authzid)
        except Refused as e:
            # ACCOUNT*MASTER is tried first: a server that ignored the authorization identity would
            # return the master user's own mail.
            if (authzid or not self.is_master(account) or not imap.can("AUTH=PLAIN")
                    or self.options.auth or self.options.separator is not None
                    or is_temporary(e) or is_throttling(e)):
                raise
            self.with_password(imap, account, True)
            self.uses_authzid = True

    def log_in(self, account: Account) -> Imap:
        imap = connect(self.options.source, self.options.insecure)
        try:
            imap.learn()
            imap.greeting += identify(imap)
            self.authenticate(imap, account)
            imap.learn()
            imap.greeting += identify(imap)
        except BaseException:
            imap.close()
            raise
        return imap
