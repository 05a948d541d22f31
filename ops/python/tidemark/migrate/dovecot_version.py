"""dovecot_version.py: the settings and options that differ between Dovecot 2.3 and 2.4."""
from __future__ import annotations

import functools
import re
import shutil
import subprocess

from tidemark.imap import Refused

HEAD_2_4 = "dovecot_config_version = 2.4.0\ndovecot_storage_version = 2.4.0\n"
# The options of a 2.3 mail location, and the settings that replace them in 2.4.
LOCATION_OPTIONS = {
    "ALT": "mail_alt_path", "CONTROL": "mail_control_path", "DIRNAME": "mailbox_directory_name",
    "INBOX": "mail_inbox_path", "INDEX": "mail_index_path", "INDEXCACHE": "mail_cache_path",
    "INDEXPVT": "mail_index_private_path", "ITERINDEX": "mailbox_list_iter_from_index_dir",
    "LAYOUT": "mailbox_list_layout", "LISTINDEX": "mailbox_list_index_prefix",
    "MAILBOXDIR": "mailbox_root_directory_name", "SUBSCRIPTIONS": "mailbox_subscriptions_filename",
    "UTF-8": "mailbox_list_utf8", "VOLATILEDIR": "mail_volatile_path",
}


@functools.cache
def is_2_4() -> bool:
    """Returns whether the installed Dovecot is 2.4 or newer; false if none is installed."""
    program = shutil.which("dovecot") or "/usr/sbin/dovecot"  # not in every user's PATH
    try:
        printed = subprocess.run([program, "--version"], capture_output=True, text=True,
                                 stdin=subprocess.DEVNULL, check=False).stdout
    except OSError:
        return False
    found = re.match(r"(\d+)\.(\d+)", printed)
    return found is not None and (int(found[1]), int(found[2])) >= (2, 4)


def config_head() -> str:
    """Returns the lines with which a configuration file must begin."""
    return HEAD_2_4 if is_2_4() else ""


def location_settings(location: str) -> list[tuple[str, str]]:
    """Translates a mail location, FORMAT:PATH[:OPTION[=VALUE]]..., into settings."""
    if not is_2_4():
        return [("mail_location", location)]
    driver, path, *options = location.split(":")
    settings = [("mail_driver", driver), ("mail_path", path)]
    for name, has_value, value in (option.partition("=") for option in options):
        if name not in LOCATION_OPTIONS:
            raise Refused(location, "the option %s is not supported with Dovecot 2.4" % name)
        settings.append((LOCATION_OPTIONS[name], value if has_value else "yes"))
    return settings


def location_lines(location: str) -> str:
    return "".join('%s = "%s"\n' % (name, re.sub(r'["\\]', r"\\\g<0>", value))
                   for name, value in location_settings(location))


def user_from_environment() -> list[str]:
    """Returns the options with which a mail command of doveadm acts for $USER."""
    return ["--no-userdb-lookup"] if is_2_4() else []


def pop3_filter() -> str:
    """Returns the filter of doveconf that selects the settings for POP3."""
    return "protocol=pop3" if is_2_4() else "service=pop3"


def default_uidl_format() -> str:
    return "%{uid | hex(8)}%{uidvalidity | hex(8)}" if is_2_4() else "%08Xu%08Xv"


def uid_variables() -> str:
    """Returns the part of a pop3_uidl_format that expands to ":UID:UIDVALIDITY"."""
    return ":%{uid}:%{uidvalidity}" if is_2_4() else ":%u:%v"
