"""postfix.py: the settings for Postfix 3.7 and later. Each setting of main.cf is one line, so that
the output can be passed to `postconf -e`."""
from __future__ import annotations

from tidemark.messages import say
from tidemark.mta.settings import Endpoint, Services, Settings

QUEUE_DIRECTORY = "/var/spool/postfix/"

MAIN = r"""# Postfix's main.cf for Tidemark. `tidemark mta postfix --master` prints the rest.

# Tidemark knows the domains, accounts and aliases. A hosted domain must not be in mydestination.
mydestination = $myhostname, localhost.$mydomain, localhost
virtual_mailbox_domains = socketmap:%(lookup)s:domains
virtual_mailbox_maps = socketmap:%(lookup)s:mailboxes
virtual_alias_maps = socketmap:%(lookup)s:recipients
virtual_alias_domains =
virtual_transport = lmtp:%(lmtp)s
lmtp_send_xforward_command = yes
message_size_limit = %(size)d
mailbox_size_limit = 0

# Signatures must survive delivery and forwarding, so only users' own headers are completed.
local_header_rewrite_clients = permit_sasl_authenticated
lmtp_line_length_limit = 0

# A bare newline must not end a message, or its text could smuggle in another one.
smtpd_forbid_bare_newline = yes

# Refuse a message during the SMTP session, because a later bounce may go to a forged sender.
smtpd_relay_restrictions = permit_mynetworks, reject_unauth_destination
smtpd_recipient_restrictions = check_policy_service %(policy)s
smtpd_end_of_data_restrictions = check_policy_service %(policy)s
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
       check_policy_service %(policy)s }
"""

CLEANUP = """\
# These services check the sender, so SRS does not rewrite it.
submission-cleanup unix n - y - 0 cleanup
  -o sender_canonical_maps=
"""


def address_of(endpoint: Endpoint) -> str:
    if endpoint.host:
        return "inet:%s:%d" % (endpoint.host, endpoint.port)
    if not endpoint.path.startswith(QUEUE_DIRECTORY):
        say("warning: Postfix cannot reach %s from its chroot; use TCP, or a socket below %s" %
            (endpoint.path, QUEUE_DIRECTORY))
    return "unix:" + endpoint.path.removeprefix(QUEUE_DIRECTORY)


def main_cf(settings: Settings, services: Services) -> str:
    text = MAIN % {"lookup": address_of(services.lookup), "lmtp": address_of(services.lmtp),
                   "policy": address_of(services.policy), "size": settings.message_bytes(),
                   "sasl": address_of(services.sasl).removeprefix("unix:")}
    if settings.certificate() and not services.is_remote:
        text += "smtpd_tls_cert_file = %s\nsmtpd_tls_key_file = %s\n" % settings.certificate()
    return text


def master_cf(services: Services) -> str:
    policy = address_of(services.policy)
    submitter = "check_policy_service { %s, policy_context=submission }" % policy
    return "# Mail submission for Tidemark's users, on the ports 587 and 465.\n" + "".join(
        SERVICE % {"name": name, "tls": tls, "policy": policy, "check_submitter": submitter}
        for name, tls in (("submission", "smtpd_tls_security_level=encrypt"),
                          ("submissions", "smtpd_tls_wrappermode=yes"))) + CLEANUP
