"""The table of ops/audit."""
from tidemark.cli.common import RUNNING_ADMIN, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "show who changed accounts, aliases and domains, and who viewed subjects",
    (Verb("", "", "audit:run",
          """Prints the newest entries of the audit log, the oldest of them first. Without ACCOUNT
          and --domain, it covers the whole cluster.""",
          (Word("ACCOUNT", "account"),),
          (Option("--domain", "DOMAIN", "Show only the entries of this domain."),
           Option("--limit", "N", "Show the last N entries (default: 50).", default="50"),
           RUNNING_ADMIN,
           TOKEN),
          """With --json, the output is {"entries":[{"time":..,"text":..,"by":..},..]}, the
          newest first."""),),
    usage_exit=2)
