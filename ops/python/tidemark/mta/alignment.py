"""alignment.py: finds the domain for which an SPF pass of the SRS domain satisfies DMARC."""
from __future__ import annotations

import contextlib
import json

from tidemark.admin import Admin, AdminError, path_part
from tidemark.mta.settings import Settings

SUFFIX_LISTS = ("/usr/share/publicsuffix/public_suffix_list.dat",
                "/usr/share/rspamd/effective_tld_names.dat")
LOOPBACK = ("127.0.0.1", "[::1]")
ASK_SECONDS = 3


def public_suffixes() -> set[str]:
    """Without a list, only top-level domains count as public."""
    for path in SUFFIX_LISTS:
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as f:
            return {line.strip() for line in f}
    return set()


def organizational_domain(name: str, suffixes: set[str]) -> str:
    """RFC 7489, section 3.2."""
    while name.count(".") > 1:
        parent = name.partition(".")[2]
        if parent in suffixes or "*." + parent.partition(".")[2] in suffixes:
            break
        name = parent
    return name


def has_accounts(settings: Settings, domain: str) -> bool:
    """Asks the configuration's node. Returns False if it does not answer."""
    addresses = [settings.values["admin.socket"],
                 *("%s:%d" % at for at in settings.listeners("admin.listen") if at[0] in LOOPBACK)]
    for at in filter(None, addresses):
        with contextlib.suppress(AdminError):
            found = Admin(at, seconds=ASK_SECONDS).get("/domains/" + path_part(domain))
            return bool(found["accounts"])
    return False


def aligned_domain(settings: Settings, srs_domain: str) -> str:
    """Returns an empty string if the domain is registered by itself, and has no other use here."""
    suffixes = public_suffixes()
    own = [settings.mta_host(), settings.public_host(),
           settings.values["lmtp.postmaster"].rpartition("@")[2],
           *(name for name in json.loads(settings.values["lmtp.domains"]) if name != srs_domain)]
    domain = organizational_domain(srs_domain, suffixes)
    is_used = any(organizational_domain(name.lower().rstrip("."), suffixes) == domain
                  for name in own)
    return domain if is_used or domain != srs_domain or has_accounts(settings, domain) else ""
