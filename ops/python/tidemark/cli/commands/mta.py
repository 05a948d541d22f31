"""The table of ops/mta."""
from tidemark import options
from tidemark.cli.common import CONFIG
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "print the configuration that connects Postfix or Exim to this server",
    (Verb("postfix", "print the settings for Postfix's main.cf", "mta.verbs:print_postfix",
          options=(
              Option("--master", "", "Print the services for master.cf instead."),
              Option("--rspamd", "", "Add rspamd, which filters mail and signs it with DKIM."),
              Option("--srs", "", "Add postsrsd, so that forwarded mail passes SPF."),
              Option("--sni", "", "Add the certificates of the domains."))),
     Verb("rspamd", "print rspamd's local.d/dkim_signing.conf", "mta.verbs:print_rspamd",
          options=(Option("--lua", "", "Print rspamd.local.lua instead."),
                   Option("--bayes", "", "Print local.d/classifier-bayes.conf instead."),
                   Option("--options", "", "Print the settings for local.d/options.inc instead.",
                          dest="global_options"))),
     Verb("postsrsd", "print /etc/default/postsrsd", "mta.verbs:print_postsrsd",
          """Forwarded mail gets a sender in DOMAIN, which must be registered for nothing else. Add
          it with `ops/domain add`, and use the same on all nodes.""",
          (Word("DOMAIN", "domain", "the domain for rewritten senders"),)),
     Verb("exim", "print a complete configuration file for Exim", "mta.verbs:print_exim")),
    """The MTA then asks Tidemark for domains, accounts, aliases, quotas and passwords, so its
    configuration stays the same when these change. The command changes no file. The manual's
    pages mta.md and sending.md explain how to install the output.""",
    (CONFIG,
     Option("--host", "ADDRESS", """For an MTA on another machine: the address at which the MTA
            reaches Tidemark.""", options.host, "")))
