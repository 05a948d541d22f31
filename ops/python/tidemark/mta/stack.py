"""stack.py: the optional parts around Postfix: rspamd, postsrsd 1.x and the domains' certificates.
server/keys/key_files.h describes the files that they read."""
from __future__ import annotations

import json
import pathlib

from tidemark.configuration import MTA_KEYS
from tidemark.messages import Trouble
from tidemark.mta.alignment import organizational_domain, public_suffixes
from tidemark.mta.postfix import address_of
from tidemark.mta.settings import Services, Settings

HEADER_MARGIN_BYTES = 1024 * 1024

MILTER = """
# rspamd filters all mail and signs that of users. Mail is deferred while it is down.
smtpd_milters = inet:127.0.0.1:11332
milter_default_action = tempfail
"""

# Postfix repeats the lookup in sender_canonical_maps until the address stays the same, and then
# turns to canonical_maps. mta.policy refuses SMTP clients that use the suffix themselves.
SRS = r"""
# postsrsd rewrites senders, so that forwarded mail passes SPF, but never for a forged sender.
# The tables keep a sender that rspamd has marked as checked, rewrite the others, keep the result,
# and replace what postsrsd has skipped in our own domains.
sender_canonical_maps = %(marked)s, %(forward)s, %(rewritten)s, %(hosted)s, %(own)s
sender_canonical_classes = envelope_sender
milter_macro_v = $mail_name $mail_version tidemark-srs
canonical_maps = regexp:{{/^(.+)\.checked\.tidemark\.invalid$$/ $$1}}
canonical_classes = envelope_sender
# Bounces and local deliveries get the original address back.
recipient_canonical_maps = %(reverse)s
recipient_canonical_classes = envelope_recipient
lmtp_generic_maps = %(reverse)s
"""
MARKED = r"regexp:{{/^(.+\.checked\.tidemark\.invalid)$$/ $$1}}"
UNPROVEN = "unproven@sender.invalid"
# postsrsd garbles quoted and overlong addresses, so it gets only those that match a pattern.
PLAIN = r'regexp:{{/^(%s[^]["\[:space:](),:;<>]{1,%d})$$/ $$1}}'
FORWARD, REVERSE = "tcp:127.0.0.1:10001", "tcp:127.0.0.1:10002"

SNI = """
# Tidemark keeps this table of the domains' certificates current. It needs the package postfix-cdb.
tls_server_sni_maps = cdb:%s/sni
"""

SIGNING = """\
# /etc/rspamd/local.d/dkim_signing.conf: sign only with the key that rspamd.local.lua selects.
sign_condition = "return function(task) return task:cache_get('tidemark_key') end";
"""

BAYES = """\
# /etc/rspamd/local.d/classifier-bayes.conf: the statistics need Redis. The same line in redis.conf
# would also enable greylisting.
servers = "127.0.0.1:6379";
"""

RULE = """\
-- /etc/rspamd/rspamd.local.lua for Tidemark.
local tidemark = {
  keys = %(keys)s, -- mta.keys
  host = %(host)s, port = %(port)d, -- mta.lookup
  nodes = { %(nodes)s }, -- the IP addresses from which Tidemark connects to Postfix
  checks_from = %(check-from)s, -- sending.check-from
  enforces_dmarc = %(enforce-dmarc)s, -- sending.enforce-dmarc
  forwarders = { %(forwarders)s }, -- sending.forwarders
  unproven = %(unproven)s,
}

%(rules)s"""
RULE_FILES = ("common.lua", "dkim.lua", "forgery.lua", "results.lua")

POSTSRSD = """\
# /etc/default/postsrsd for Tidemark. Install the secret, which is the same on all nodes, with:
#   install -m 600 %s/srs.secret /etc/postsrsd.secret
SRS_DOMAIN=%s
SRS_SECRET=/etc/postsrsd.secret
SRS_SEPARATOR==
SRS_HASHLENGTH=8
SRS_HASHMIN=8
SRS_LISTEN_ADDR=127.0.0.1
SRS_FORWARD_PORT=10001
SRS_REVERSE_PORT=10002
RUN_AS=postsrsd
CHROOT=/var/lib/postsrsd
"""


def key_directory(settings: Settings) -> str:
    if not settings.values.get("mta.keys"):
        raise Trouble("mta.keys is not set. Add `keys: %s` to the section `mta` of %s, and run "
                      "`ops/node restart`" % (MTA_KEYS, settings.path))
    return settings.values["mta.keys"]


def pipe(*tables: str) -> str:
    return "pipemap:{%s}" % ", ".join(tables)


def own_names(settings: Settings) -> str:
    """Returns a pattern for the hoster's names, such as those of the other nodes' MTAs. Their SPF
    records list this MTA too."""
    suffixes = public_suffixes()
    names = settings.mta_host(), settings.values["sending.spf-name"]
    domains = {organizational_domain(name.lower().rstrip("."), suffixes) for name in names if name}
    return "|".join(["$myhostname", *(d.replace(".", r"\.") for d in sorted(domains))])


def srs_settings(settings: Settings, services: Services) -> str:
    """postsrsd returns some addresses unchanged, so a result counts only if it can be reversed."""
    reverse = PLAIN % ("SRS[01]", 520), REVERSE
    return SRS % {"marked": MARKED, "forward": pipe(PLAIN % ("", 254), FORWARD, REVERSE, FORWARD),
                  "reverse": pipe(*reverse), "rewritten": pipe(*reverse, FORWARD),
                  "hosted": pipe("socketmap:%s:hosted" % address_of(services.lookup),
                                 "static:" + UNPROVEN),
                  "own": "regexp:{{/[@.](%s)$$/ %s}}" % (own_names(settings), UNPROVEN)}


def sni_settings(settings: Settings) -> str:
    return SNI % key_directory(settings)


def rspamd_rule(settings: Settings, services: Services) -> str:
    lookup = services.lookup
    host = lookup.host.strip("[]")
    nodes = [host] if services.is_remote else ["127.0.0.1", "::1"]
    return RULE % {
        "keys": json.dumps(key_directory(settings)), "port": lookup.port,
        "host": json.dumps(host or lookup.path, ensure_ascii=False),
        "nodes": ", ".join("[%s] = true" % json.dumps(node) for node in nodes),
        "unproven": json.dumps(UNPROVEN),
        "check-from": settings.values["sending.check-from"],
        "enforce-dmarc": settings.values["sending.enforce-dmarc"],
        "forwarders": settings.values["sending.forwarders"][1:-1],
        "rules": "\n".join(pathlib.Path(__file__).with_name(name).read_text(encoding="ascii")
                           for name in RULE_FILES)}


def rspamd_options(settings: Settings) -> str:
    return ("# /etc/rspamd/local.d/options.inc: accept every message that Tidemark accepts.\n"
            "max_message = %d;\n" % (settings.message_bytes() + HEADER_MARGIN_BYTES))


def postsrsd_defaults(settings: Settings, domain: str) -> str:
    return POSTSRSD % (key_directory(settings), domain)
