"""The table of ops/sieve."""
from dataclasses import replace

from tidemark import options
from tidemark.cli.common import ADMIN, IMAP_SERVER, INSECURE, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

ACCOUNT = Word("ACCOUNT", "account", "the account name")
NAMES = (ACCOUNT, Word("SCRIPT", "script", "the script name"))

COMMAND = Command(
    "list, read and change the Sieve scripts of an account",
    (Verb("list", "list an account's scripts", "migrate.keeping:list_scripts",
          "Prints the names of the scripts, and marks the active script with an asterisk.",
          (ACCOUNT,),
          json='With --json, the output is {"scripts":[{"name":..,"active":BOOLEAN},..]}.'),
     Verb("get", "print a script", "migrate.keeping:get", "", NAMES,
          json='With --json, the output is {"name":..,"script":TEXT}.', aliases=("show",)),
     Verb("put", "store a script", "migrate.keeping:put",
          """Stores the script from stdin if it compiles, and replaces any script with the same
          name.""", NAMES, forms=("ACCOUNT SCRIPT [option]... <FILE",)),
     Verb("activate", "make a script the account's only active script",
          "migrate.keeping:activate",
          """activate ACCOUNT "" deactivates the active script; the global scripts
          (sieve.before and sieve.after) still run.""", NAMES),
     Verb("delete", "delete a script", "migrate.keeping:delete",
          "The active script cannot be deleted.", NAMES)),
    "All arguments after -- are treated as names, even if they begin with a hyphen.",
    (Option("--sieve", "HOST:PORT", """The server's ManageSieve address (default:
            127.0.0.1:4190)."""),
     ADMIN,
     TOKEN,
     INSECURE,
     replace(IMAP_SERVER, help=""),
     Option("--list", "FILE", ""),
     Option("--jobs", "N", "", options.integer)), around="migrate.keeping:call", usage_exit=2,
    abbreviations=True)
