"""exim.py: a complete configuration for Exim 4.96 and later.

Exim has no client for socketmaps or policy services, and Debian's default build has no dovecot
authenticator either. ${readsocket} speaks all three protocols instead."""
from __future__ import annotations

from tidemark.messages import Trouble
from tidemark.mta.settings import Endpoint, Services, Settings

# Exim counts a line end as one byte, and Tidemark counts it as two.
SIZE_PERCENT = 95

MAIN = r"""# A complete Exim configuration for Tidemark, printed by `tidemark mta exim`.

primary_hostname = %(hostname)s
daemon_smtp_ports = 25 : 465 : 587
tls_on_connect_ports = 465
tls_certificate = /etc/exim4/exim.crt
tls_privatekey = /etc/exim4/exim.key
auth_advertise_hosts = ${if and{{def:tls_in_cipher}{!={$received_port}{25}}}{*}}
message_size_limit = %(size)d
smtputf8_advertise_hosts = *
keep_environment =
acl_smtp_rcpt = check_recipient
acl_smtp_data = check_message
# These hosts may relay without a password. Add the Tidemark nodes that use sending.relay.
hostlist relay_hosts = <; 127.0.0.1 ; ::1

# The answers of Tidemark. Any other answer, or none, is a temporary failure.
IS_FOUND = \N^\d+:OK (.*),$\N
IS_MISSING = \N^\d+:NOTFOUND \N
IS_ANSWER = \N^\d+:(OK|NOTFOUND) \N
HAS_OUTSIDE_TARGET = \N:OK .*(?<!\.tidemark\.invalid),\N
ALL_BUT_OUTSIDE_TARGETS = \N^\d+:OK |[^,]*\.tidemark\.invalid,\N
TRY_LATER = Temporary lookup failure, try again later

begin acl

check_recipient:
  accept  hosts = :

  deny    condition = ${if !={$received_port}{25}}
          !authenticated = *
          message = 530 5.7.0 Authentication required

  warn    set acl_m_action = DUNNO
          authenticated = *
          set acl_m_action = %(check_sender)s
          condition = ${if eq{$acl_m_action}{DUNNO}}
          set acl_m_action = %(check_limits)s
  deny    condition = ${if match{$acl_m_action}{^5}}
          message = $acl_m_action
  defer   condition = ${if !eq{$acl_m_action}{DUNNO}}
          message = $acl_m_action

  warn    set acl_m_domain = %(domain)s
  defer   condition = ${if !match{$acl_m_domain}{IS_ANSWER}}
          message = 451 4.3.0 TRY_LATER
  accept  condition = ${if match{$acl_m_domain}{IS_MISSING}}
          authenticated = *
  accept  condition = ${if match{$acl_m_domain}{IS_MISSING}}
          hosts = +relay_hosts
  deny    condition = ${if match{$acl_m_domain}{IS_MISSING}}
          !recipients = postmaster@$primary_hostname
          message = 550 5.7.1 Relay access denied

  # Refuse a message during the SMTP session, because a later bounce may go to a forged sender.
  warn    set acl_m_action = %(check_recipient)s
  deny    condition = ${if match{$acl_m_action}{^5}}
          message = $acl_m_action
  defer   condition = ${if !eq{$acl_m_action}{DUNNO}}
          message = $acl_m_action

  # Record the recipient's accounts with the message, so that it follows them through renames.
  defer   condition = ${if >{${strlen:$acl_m_accepted}}{64K}}
          message = 452 4.5.3 Too many recipients
  warn    control = caseful_local_part
          set acl_m_targets = %(targets)s
  defer   condition = ${if !match{$acl_m_targets}{IS_ANSWER}}
          message = 451 4.3.0 TRY_LATER
  warn    set acl_m_accepted = $acl_m_accepted \
            to${md5:$local_part@$domain}=${quote:${if match{$acl_m_targets}{IS_FOUND}{$1}}}
  require verify = recipient
  warn    condition = ${if match{$acl_m_targets}{HAS_OUTSIDE_TARGET}}
          set acl_m_outside = ${md5:${sg{$acl_m_targets}{ALL_BUT_OUTSIDE_TARGETS}{}}}
          condition = ${if !match{$acl_m_forwarded}{$acl_m_outside}}
          set acl_m_forwarded = $acl_m_forwarded $acl_m_outside
          set acl_m_aliases = $acl_m_aliases ${base64:%(address)s} :
  accept

# The client may not have announced the size. A reply to DATA applies to all recipients.
check_message:
  deny    condition = ${if ={$recipients_count}{1}}
          set acl_m_action = %(check_size)s
          condition = ${if match{$acl_m_action}{^5}}
          message = $acl_m_action

  # The login may have ended since RCPT. The recipients now count toward the sending limits.
  warn    set acl_m_action = DUNNO
          authenticated = *
          set acl_m_action = %(check_sender)s
          condition = ${if eq{$acl_m_action}{DUNNO}}
          set acl_m_action = %(count_recipients)s
  warn    set acl_m_action = ${reduce{$acl_m_aliases}{$acl_m_action}\
            {${if !eq{$value}{DUNNO}{$value}{%(count_forwards)s}}}}
  deny    condition = ${if match{$acl_m_action}{^5}}
          message = $acl_m_action
  defer   condition = ${if !eq{$acl_m_action}{DUNNO}}
          message = $acl_m_action
  accept

# The arguments are the name and the password in base64. The result is yes, no, or a failure.
check_password:
  warn    set acl_c_login = %(log_in)s
  accept  condition = ${if match{$acl_c_login}{\N\nOK\t\N}}
          message = yes
  accept  condition = ${if match{$acl_c_login}{\N\nFAIL\t\N}}
          message = no
  accept  message = TRY_LATER

begin routers

accepted:
  driver = redirect
  caseful_local_part
  forbid_blackhole
  forbid_file
  forbid_include
  forbid_pipe
  hide_child_in_errmsg
  data = ${extract{to${md5:$local_part@$domain}}{$acl_m_accepted}}

find_domain:
  driver = redirect
  address_data = %(domain)s
  allow_defer
  data = ${if match{$address_data}{IS_ANSWER}{}{:defer: TRY_LATER}}

system_aliases:
  driver = redirect
  condition = ${if match{$address_data}{IS_MISSING}}
  domains = @ : localhost
  data = ${lookup{$local_part}lsearch{/etc/aliases}}
  no_more

outside:
  driver = dnslookup
  condition = ${if match{$address_data}{IS_MISSING}}
  transport = remote_smtp
  ignore_target_hosts = <; 0.0.0.0 ; 127.0.0.0/8 ; ::1
  no_more

find_alias:
  driver = redirect
  caseful_local_part
  address_data = %(alias)s
  allow_defer
  forbid_blackhole
  forbid_file
  forbid_include
  forbid_pipe
  data = ${if match{$address_data}{IS_FOUND}{$1}\
           {${if match{$address_data}{IS_MISSING}{}{:defer: TRY_LATER}}}}

find_mailbox:
  driver = redirect
  domains = ! *.tidemark.invalid
  address_data = %(mailbox)s
  allow_defer
  allow_fail
  data = ${if match{$address_data}{IS_FOUND}{}\
           {${if match{$address_data}{IS_MISSING}{:fail: 550 5.1.1 No such account}\
           {:defer: TRY_LATER}}}}

# If an accepted message does not fit into a mailbox, it waits in the queue.
wait_for_space:
  driver = redirect
  caseful_local_part
  no_verify
  address_data = %(check_queued)s
  allow_defer
  data = ${if match{$address_data}{^4}{:defer: $address_data}}

tidemark:
  driver = accept
  transport = tidemark_lmtp

begin transports

# By default, Exim accepts a line of more than 998 bytes, and then bounces the message.
remote_smtp:
  driver = smtp
  message_linelength_limit = 1G

tidemark_lmtp:
%(lmtp)s

begin retry

* * F,2h,5m; G,16h,1h,1.5; F,4d,6h

begin authenticators

"""

READSOCKET_AUTHENTICATORS = r"""plain:
  driver = plaintext
  public_name = PLAIN
  server_prompts = :
  server_condition = ${acl{check_password}{${base64:$auth2}}{${base64:$auth3}}}
  server_set_id = ${if match{$acl_c_login}{\N\nOK\t1\tuser=(.*)\N}{$1}{$auth2}}

login:
  driver = plaintext
  public_name = LOGIN
  server_prompts = Username:: : Password::
  server_condition = ${acl{check_password}{${base64:$auth1}}{${base64:$auth2}}}
  server_set_id = ${if match{$acl_c_login}{\N\nOK\t1\tuser=(.*)\N}{$1}{$auth1}}
"""

DOVECOT_AUTHENTICATOR = """\
%s:
  driver = dovecot
  public_name = %s
  server_socket = %s
  server_set_id = $auth1
"""

ADDRESS = "${quote_local_part:$local_part}@$domain"
SUBMITTER = ("sasl_username=$authenticated_id", "client_address=$sender_host_address",
             "process=$pid", "recipient_count=$recipients_count")
CONTINUED = "\\\n            "  # Exim joins the lines and removes the indentation.


def query(endpoint: Endpoint, request: str, seconds: int = 70) -> str:
    """Returns the expansion that sends the request. It is empty if Tidemark does not answer."""
    at = "inet:%s:%d" % (endpoint.host, endpoint.port) if endpoint.host else endpoint.path
    return r"${readsocket{%s}%s{%s}%s{%ds}{\n}{}}" % (at, CONTINUED, request, CONTINUED, seconds)


def lookup(services: Services, table: str, key: str) -> str:
    return query(services.lookup, "${strlen:%s %s}:%s%s %s," % (table, key, CONTINUED, table, key))


def policy(services: Services, *attributes: str) -> str:
    """Returns the expansion for the action: DUNNO, or an SMTP reply."""
    lines = ["request=smtpd_access_policy", "sender=$sender_address", *attributes]
    answer = query(services.policy, (r"\n" + CONTINUED).join(lines) + r"\n\n")
    return r"${if match{%s}%s{\N^action=(.+)\N}{$1}{451 4.3.0 TRY_LATER}}" % (answer, CONTINUED)


def log_in(services: Services) -> str:
    """Uses the mechanism LOGIN, because an Exim string cannot hold the NUL bytes of PLAIN."""
    lines = [r"VERSION\t1\t0\nCPID\t$pid",
             r"AUTH\t1\tLOGIN\tservice=smtp\trip=$sender_host_address\tresp=$acl_arg1",
             r"CONT\t1\t$acl_arg2\n"]
    return query(services.sasl, (r"\n" + CONTINUED).join(lines), 15)


def lmtp_transport(lmtp: Endpoint) -> str:
    lines = ["driver = lmtp", "socket = " + lmtp.path, "batch_max = 100"]
    if lmtp.host:
        lines = ["driver = smtp", "protocol = lmtp", "hosts = <; " + lmtp.host.strip("[]"),
                 "port = %d" % lmtp.port, "allow_localhost", "hosts_avoid_tls = *",
                 "message_linelength_limit = 1G"]
    return "\n".join("  " + line for line in lines)


def authenticators(settings: Settings, sasl: Endpoint) -> str:
    """Prefers the dovecot driver, which exim4-daemon-heavy has and which needs a Unix socket."""
    if "LOGIN" not in settings.values["auth.mechanisms"]:
        raise Trouble("Exim needs the mechanism LOGIN; add it to auth.mechanisms in %s" %
                      settings.path)
    if not sasl.path:
        return READSOCKET_AUTHENTICATORS
    native = "\n".join(DOVECOT_AUTHENTICATOR % (name.lower(), name, sasl.path)
                       for name in ("PLAIN", "LOGIN"))
    return ".ifdef _DRIVER_AUTHENTICATOR_DOVECOT\n%s.else\n%s.endif\n" % (
        native, READSOCKET_AUTHENTICATORS)


def configuration(settings: Settings, services: Services) -> str:
    return MAIN % {
        "hostname": settings.mta_host(),
        "size": settings.message_bytes() * SIZE_PERCENT // 100,
        "domain": lookup(services, "domains", "$domain"),
        "targets": lookup(services, "recipients", ADDRESS),
        "alias": lookup(services, "aliases", ADDRESS),
        "mailbox": lookup(services, "mailboxes", ADDRESS),
        "check_recipient": policy(services, "protocol_state=RCPT", "recipient=" + ADDRESS,
                                  "size=$message_size"),
        "check_queued": policy(services, "policy_context=queue", "recipient=" + ADDRESS,
                               "size=$message_size"),
        "check_size": policy(services, "recipient=$recipients", "size=$message_size"),
        "check_sender": policy(services, "policy_context=submission", *SUBMITTER),
        "check_limits": policy(services, "protocol_state=RCPT", *SUBMITTER),
        "count_recipients": policy(services, "protocol_state=END-OF-MESSAGE", *SUBMITTER),
        "count_forwards": policy(services, "protocol_state=END-OF-MESSAGE",
                                 "recipient=${base64d:$item}"),
        "address": ADDRESS,
        "log_in": log_in(services),
        "lmtp": lmtp_transport(services.lmtp),
    } + authenticators(settings, services.sasl)
