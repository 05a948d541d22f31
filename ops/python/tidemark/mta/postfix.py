"""postfix.py: the settings for Postfix 3.7 and later. Each setting of main.cf is one line, so that
the output can be passed to `postconf -e`."""
from __future__ import annotations

import shutil
import subprocess

from tidemark.messages import say
from tidemark.mta.settings import Endpoint, Services, Settings

QUEUE_DIRECTORY = "/var/spool/postfix/"
FORWARD_PORT = 7154
FORWARD_ROUTE = "inline:{forward.tidemark.invalid=forward-smtp:[127.0.0.1]:%d}" % FORWARD_PORT

MAIN = r"""# Postfix's main.cf for Tidemark. `tidemark mta postfix --master` prints the rest.

# Tidemark knows the domains, accounts and aliases. A hosted domain must not be in mydestination.
mydestination = $myhostname, localhost.$mydomain, localhost
virtual_mailbox_domains = socketmap:%(lookup)s:domains
virtual_mailbox_maps = socketmap:%(lookup)s:mailboxes
virtual_alias_maps = socketmap:%(lookup)s:destinations
virtual_alias_domains =
virtual_transport = lmtp:%(lmtp)s
lmtp_send_xforward_command = yes
# Tidemark recognizes a retried delivery by its queue id, which must therefore never be reused.
enable_long_queue_ids = yes
message_size_limit = %(size)d
mailbox_size_limit = 0

# An alias forwards once to each outside target, through services in master.cf that count the copy.
transport_maps = %(transports)s
enable_original_recipient = no
duplicate_filter_limit = 0

# Signatures must survive delivery and forwarding, so only users' own headers are completed.
local_header_rewrite_clients = permit_sasl_authenticated
lmtp_line_length_limit = 0

# A bare newline must not end a message, or its text could smuggle in another one.
smtpd_forbid_bare_newline = yes

# Refuse a message during the SMTP session, because a later bounce may go to a forged sender.
smtpd_relay_restrictions = permit_mynetworks, reject_unauth_destination
smtpd_recipient_restrictions = %(check_recipient)s
smtpd_end_of_data_restrictions = %(check_recipient)s
smtpd_reject_unlisted_recipient = yes
smtpd_discard_ehlo_keywords = silent-discard, dsn
# If an accepted message does not fit into a mailbox, it waits in the queue.
lmtp_delivery_status_filter = regexp:{{/^5\.2\.2 (.*)/ 4.2.2 $$1}}

# Only the submission services enable SASL, because smtpd exits if it cannot reach the SASL server.
# Postfix then pauses the service, by default for a minute.
service_throttle_time = 2s
smtpd_sasl_auth_enable = no
smtpd_sasl_type = dovecot
smtpd_sasl_path = %(sasl)s
smtpd_tls_security_level = may
smtp_tls_security_level = may
"""

SERVICE = """\
%(name)s inet n - y - - smtpd
  -o syslog_name=postfix/%(name)s
  -o %(tls)s
  -o smtpd_sasl_auth_enable=yes
  -o cleanup_service_name=submission-cleanup
  -o smtpd_discard_ehlo_keywords=
  -o smtpd_relay_restrictions=permit_sasl_authenticated,reject
  -o { smtpd_sender_restrictions = %(check_submitter)s }
  -o { smtpd_end_of_data_restrictions = %(check_submitter)s,
       %(check_recipient)s }
"""

CLEANUP = """\
# These services check the sender, so SRS does not rewrite it.
submission-cleanup unix n - y - 0 cleanup
  -o sender_canonical_maps=
"""

# The message has already been filtered and rewritten, so no setting of main.cf may do that again.
FORWARDS = """\
# Postfix passes the outside copies of aliases to itself. Beyond a sending limit, they stay queued.
forward-smtp unix - - y - - smtp
  -o syslog_name=postfix/forward -o smtp_bind_address=127.0.0.1 -o smtp_fallback_relay=
  -o smtp_tls_security_level=none -o smtp_tls_wrappermode=no -o smtp_tls_policy_maps=
  -o smtp_sasl_auth_enable=no -o smtp_generic_maps= -o smtp_header_checks= -o smtp_body_checks=
127.0.0.1:%(port)d inet n - y - - smtpd
  -o syslog_name=postfix/forward -o cleanup_service_name=forward-cleanup
  -o mynetworks=127.0.0.1 -o smtpd_relay_restrictions=permit_mynetworks,defer
  -o { smtpd_recipient_restrictions = %(count_forward)s }
  -o smtpd_client_restrictions= -o smtpd_helo_restrictions= -o smtpd_sender_restrictions=
  -o smtpd_data_restrictions= -o smtpd_end_of_data_restrictions= -o smtpd_tls_security_level=none
  -o smtpd_reject_unlisted_recipient=no -o smtpd_reject_unlisted_sender=no
  -o smtpd_soft_error_limit=1000 -o smtpd_hard_error_limit=1000 -o smtpd_discard_ehlo_keywords=
  -o smtpd_milters= -o content_filter= -o receive_override_options=no_header_body_checks
  -o message_size_limit=0
forward-cleanup unix n - y - 0 cleanup
  -o virtual_alias_maps=socketmap:%(lookup)s:targets
  -o sender_canonical_maps= -o canonical_maps= -o message_size_limit=0
  -o always_bcc= -o sender_bcc_maps= -o recipient_bcc_maps=
"""


def address_of(endpoint: Endpoint) -> str:
    if endpoint.host:
        return "inet:%s:%d" % (endpoint.host, endpoint.port)
    if not endpoint.path.startswith(QUEUE_DIRECTORY):
        say("warning: Postfix cannot reach %s from its chroot; use TCP, or a socket below %s" %
            (endpoint.path, QUEUE_DIRECTORY))
    return "unix:" + endpoint.path.removeprefix(QUEUE_DIRECTORY)


def policy_check(services: Services, context: str) -> str:
    return "check_policy_service { %s, policy_context=%s }" % (address_of(services.policy), context)


def transport_maps(services: Services) -> str:
    """Keeps the tables that the Postfix on this machine already has."""
    tables = ""
    if not services.is_remote and shutil.which("postconf"):
        tables = subprocess.run(["postconf", "-h", "transport_maps"], capture_output=True,
                                text=True, check=False).stdout.strip()
    return tables if FORWARD_ROUTE in tables else (FORWARD_ROUTE + " " + tables).strip()


def main_cf(settings: Settings, services: Services) -> str:
    text = MAIN % {"lookup": address_of(services.lookup), "lmtp": address_of(services.lmtp),
                   "check_recipient": policy_check(services, "destinations"),
                   "transports": transport_maps(services), "size": settings.message_bytes(),
                   "sasl": address_of(services.sasl).removeprefix("unix:")}
    if settings.certificate() and not services.is_remote:
        text += "smtpd_tls_cert_file = %s\nsmtpd_tls_key_file = %s\n" % settings.certificate()
    return text


def master_cf(services: Services) -> str:
    submission = "".join(
        SERVICE % {"name": name, "tls": tls,
                   "check_submitter": policy_check(services, "submission"),
                   "check_recipient": policy_check(services, "destinations")}
        for name, tls in (("submission", "smtpd_tls_security_level=encrypt"),
                          ("submissions", "smtpd_tls_wrappermode=yes")))
    return ("# Mail submission for Tidemark's users, on the ports 587 and 465.\n" + submission +
            CLEANUP + FORWARDS % {"port": FORWARD_PORT, "lookup": address_of(services.lookup),
                                  "count_forward": policy_check(services, "forward")})
