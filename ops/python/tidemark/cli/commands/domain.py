"""The table of ops/domain."""
from tidemark import options
from tidemark.cli.commands.account import SENDING, SENDING_JSON
from tidemark.cli.common import CONFIG, RUNNING_ADMIN, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word
from tidemark.domain import values

NAME = Word("NAME", "name", "the name of the domain", values.name)
API = (RUNNING_ADMIN, TOKEN)
SETTINGS = (
    Option("--max-accounts", "N", "The maximum number of accounts.", values.count),
    Option("--max-aliases", "N", """The maximum number of aliases, including former names of
           renamed accounts.""", values.count),
    Option("--max-storage", "SIZE", """The maximum sum of the accounts' storage quotas, such as
           50G. Every account then needs a quota; existing accounts without one get the default
           quota.""", values.size),
    Option("--default-quota", "SIZE", """The storage quota of accounts that are created without
           one.""", values.size),
    Option("--catch-all", "ADDRESS", """Receives the mail for unknown recipients. Separate
           several by commas.""", values.addresses, repeat=True),
    Option("--alias-of", "DOMAIN", """Mail for joe@NAME goes to joe@DOMAIN. DOMAIN must have
           been added.""", values.target),
    *API)
PIPED = "With --json, or if stdout is not a terminal, the output is "
DOMAIN_JSON = PIPED + """{"name":..,"state":"active"|"suspended"|"deleting",
    "mail":..,"max_accounts":N,"max_aliases":N,"max_storage":BYTES,"default_quota":BYTES,
    "catch_all":[..],"alias_of":..,"accounts":N,"aliases":N,"allocated":BYTES}. null means no
    limit."""
CERTIFICATE_JSON = '{"name":..,"names":[..],"expires":..,"uploaded":..}'

COMMAND = Command(
    "add, limit, suspend and delete the mail domains of a running server, and report their usage",
    (Verb("add", "add a domain", "domain.verbs:Command.add",
          """Makes all nodes accept mail for the domain. Existing accounts and aliases whose
          names end in @NAME become its members. A limit cannot be lower than what the domain
          already has.""", (NAME,), SETTINGS, DOMAIN_JSON),
     Verb("set", "change a domain's settings", "domain.verbs:Command.change_settings",
          """Changes the settings that you specify and keeps the others. The value "none"
          removes a setting. A limit cannot be lower than what the domain already has.""",
          (NAME,), SETTINGS, DOMAIN_JSON),
     Verb("list", "list the domains by name", "domain.verbs:Command.list_domains", "", (),
          (Option("--search", "TEXT", "List only the domains whose names contain TEXT."),
           Option("--limit", "N", "List at most N domains (up to 1000).", options.number),
           Option("--after", "NAME", """List only the domains after this one, to get the next
                  page."""),
           *API), PIPED + '{"domains":[..],"next":NAME}; "next" is present if there are more.'),
     Verb("show", "show one domain with its usage", "domain.verbs:Command.show", "", (NAME,), API,
          DOMAIN_JSON + ' It also has "storage", "messages" and "sending".'),
     Verb("sending", "show or change a domain's sending limits",
          "domain.verbs:Command.sending_limits",
          """Shows to how many recipients all accounts of the domain together have sent mail.
          Changes take effect immediately.""", (NAME,), (*SENDING, *API), SENDING_JSON),
     Verb("suspend", "suspend all accounts of a domain", "domain.verbs:Command.suspend",
          """Stops logins, sending and forwarding for all accounts of the domain, and ends
          their sessions.""", (NAME,),
          (Option("--mail", "HOW", """What happens to incoming mail: accept delivers it as
                  usual (the default), defer refuses it temporarily, so that senders retry for
                  some days, and reject refuses it permanently.""",
                  options.one_of("accept", "defer", "reject"), "accept"),
           *API), DOMAIN_JSON),
     Verb("resume", "end a domain's suspension", "domain.verbs:Command.resume",
          "Accounts that were blocked individually stay blocked.", (NAME,), API, DOMAIN_JSON),
     Verb("delete", "delete a domain with its accounts and mail", "domain.verbs:Command.delete",
          """Removes the domain with all its accounts, their mail, its aliases and its tokens,
          and shows the progress. If you interrupt the command, the server continues; repeat
          the command to watch.""", (NAME,),
          (Option("--yes", "", """Do not ask for confirmation. The command asks only on a
                  terminal."""),
           Option("--revoke-tokens", "", """Also revoke the admin tokens that its accounts have
                  created. Otherwise the command names them, and asks in a terminal.""",
                  yields=True),
           *API), 'Prints {"name":..,"done":"deleted"}.'),
     Verb("usage", "report the usage of domains or accounts", "domain.verbs:Command.usage",
          """Reports the current number of accounts and messages and the bytes stored, for each
          domain or only for NAME.""", (Word("NAME", "name", "", values.optional_name),),
          (Option("--accounts", "", "Report each account instead of each domain."),
           Option("--csv", "", "Print CSV with a heading row."),
           *API), PIPED + '{"domains":[..]} or {"accounts":[..]}.'),
     Verb("dkim", "list or rotate a domain's DKIM keys", "domain.keys:dkim", "", (NAME,),
          (Option("--rotate", "", "Generate the next key, which does not sign yet."),
           Option("--activate", "", "Sign with the next key. Publish its DNS record first."),
           *API), PIPED + """{"keys":[{"selector":..,"state":"active"|"next"|"retired",
          "created":..,"record":{..}},..]}."""),
     Verb("import-dkim", "sign with existing DKIM keys", "domain.dkim_import:run",
          """Each key signs immediately, so its record must be published already. Pass either NAME,
          --selector and --key, or --from, which NAME and --selector then narrow down.""",
          (Word("NAME", "name", "", values.optional_name),),
          (Option("--key", "FILE", "The private RSA key, in PEM."),
           Option("--selector", "SELECTOR", "The selector of the key."),
           Option("--from", "PATH", """OpenDKIM's KeyTable, or a directory with files named
                  DOMAIN/SELECTOR.private (OpenDKIM) or DOMAIN.SELECTOR.key (rspamd). With
                  --selector, DOMAIN.key and DOMAIN.private are found too.""", dest="source"),
           *API), """Prints {"imported":[{"domain":..,"selector":..},..],"failed":[{"domain":..,
          "error":..},..]}, and exits with 1 if a domain has failed."""),
     Verb("certificates", "list a domain's TLS certificates", "domain.keys:list_certificates", "",
          (NAME,), API, PIPED + '{"certificates":[%s,..]}.' % CERTIFICATE_JSON),
     Verb("upload-certificate", "store a TLS certificate with a domain",
          "domain.keys:upload_certificate",
          """Replaces the certificate with the same first host name. Without NAME, that host name
          selects the domain.""", (Word("NAME", "name", "", values.optional_name),),
          (Option("--certificate", "FILE", "The certificate and its chain, in PEM.", required=True),
           Option("--key", "FILE", "The private key, in PEM.", required=True),
           Option("--if-hosted", "", "Without NAME, succeed even if no domain matches."),
           *API), PIPED + CERTIFICATE_JSON + "."),
     Verb("delete-certificate", "delete a TLS certificate", "domain.keys:delete_certificate", "",
          (NAME, Word("HOST", "host", "the first host name of the certificate")), API,
          'Prints {"name":..,"done":"deleted"}.'),
     Verb("dns", "print a domain's DNS records", "mta.dns:run",
          """Prints an MX record for each node, the SPF, DKIM and DMARC records, and the records
          for mail clients. If the server does not answer, or with --config but no --admin, it reads
          only the configuration, and omits DKIM and the other nodes.""",
          (Word("NAME", "name", "the name of the domain"),), (CONFIG, *API),
          """With --json, the output is {"records":[{"name":..,"type":..,"value":..},..],
          "operator_records":[..]}.""")),
    around="domain.verbs:call")
