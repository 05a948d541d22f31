"""The table of ops/mta."""
from tidemark import options
from tidemark.cli.common import CONFIG
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "print the configuration that connects Postfix or Exim to this server",
    (Verb("postfix", "print the settings for Postfix's main.cf", "mta.verbs:print_postfix",
          options=(
              Option("--master", "", "Print the submission services for master.cf instead."),)),
     Verb("exim", "print a complete configuration file for Exim", "mta.verbs:print_exim")),
    """The MTA then asks Tidemark for domains, accounts, aliases, quotas and passwords, so its
    configuration stays the same when these change. The command changes no file. The manual's
    page mta.md explains how to install the output.""",
    (CONFIG,
     Option("--host", "ADDRESS", """For an MTA on another machine: the address at which the MTA
            reaches Tidemark.""", options.host, "")))
