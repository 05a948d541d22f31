"""The table of ops/cold."""
from dataclasses import replace

from tidemark.cli.common import ADMIN, BACKUPS, TOKEN
from tidemark.cli.table import Command, Option, Verb

REPORT = """The last line on stdout is JSON: the response to GET /cold of the admin API, and
    "total" with the sums over all nodes."""
EXIT_CODES = """The exit code is 3 if a pack is missing, damaged or archived, if a store is
    wrong or not configured, if a lifecycle rule deletes packs, or if a partition was not
    covered. It is 1 if the command failed."""

COMMAND = Command(
    "show or check the old mail in object stores",
    (Verb("status",
          "show the bytes in each store, the backlog, and why packing or deletion is paused",
          "cold:run",
          """The command covers the whole cluster. It makes no request to a store, so its
          numbers are those of the last daily round or pack.

          """ + EXIT_CODES, (), (replace(BACKUPS, help=""),), REPORT),
     Verb("check", "check the stores now", "cold:run",
          """Lists the stores of the whole cluster, and reports packs that are missing or
          damaged, unknown objects, and lifecycle rules that delete or archive packs. It names
          the unreadable messages by account, folder and UID.

          """ + EXIT_CODES, (),
          (Option("--read", "", """Also download all packs, at cold.bandwidth on each node, and
                  verify every chunk. Ctrl-C ends only the waiting."""),
           replace(BACKUPS,
                   help="""The directory of the backups, for the command that heals lost
                   messages.""")), REPORT)), options=(ADMIN, TOKEN), usage_exit=2, empty_exit=2,
    abbreviations=True)
