"""The table of ops/backup."""
from tidemark import options
from tidemark.cli.common import ADMIN, BACKUP_DIRECTORY, YES
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "back up the accounts and mail of the node that runs on this machine",
    (Verb("", "", "backup.backing:run",
          """The command takes a consistent snapshot while the server keeps serving clients,
          and copies only the data that DIR does not contain yet. Each backup can be restored
          on its own: see ops/restore and ops/undelete. Run the command on the server's
          machine, as root or as the server's user. In a cluster, run it on nodes that together
          hold every partition. Each node gets its own subdirectory in DIR.

          The command verifies the checksums of the data that it copies, and that no message is
          missing. It saves an incomplete backup too, names what is missing and exits with 1.
          The newest backup that has the missing mail does not expire. An interrupted backup
          does not affect the server or earlier backups.""", (),
          (Option("--to", "DIR", """The backup directory (default: /var/backups/tidemark). You
                  can copy the directory elsewhere at any time, even while a backup is running.
                  Only the directory's owner can read it.""", default=BACKUP_DIRECTORY),
           Option("--keep", "DAYS", """Delete backups older than DAYS days, but never the
                  newest backup (default: 0, which keeps all). You can add a unit, as in
                  8weeks or 6months. If old mail is in an object store and DAYS exceeds
                  cold.keep minus three days, the command makes the backup and then exits
                  with 2.""",
                  default="0"),
           Option("--check", "", """Read all backups, and report damaged or missing files and
                  messages."""),
           Option("--forget", "NODE", """Delete all backups of a replaced or reinstalled node,
                  which never expire. NODE is its subdirectory in DIR, as `ops/status` names it.
                  The server must be running.""", options.nonempty, yields=True),
           Option("--force", "", """With --forget: delete them although DIR has no later complete
                  backup of a node that has replaced it.""", yields=True),
           YES,
           ADMIN),
          """The last line on stdout is JSON:
          {"time":..,"bytes":..,"new":..,"removed":..,"share":..,
          "damaged":[FILE,..],"complete":BOOLEAN,
          "missing":[{"account":..,"mailbox":..,"uid":..,"id":..},..]},
          or with --check {"runs":..,"bytes":..,"problems":..},
          or with --forget {"share":..,"removed":..}.""",
          forms=("[--to DIR] [--keep DAYS] [option]...", "--check [--to DIR]",
                 "--forget NODE [--to DIR] [--force]")),), usage_exit=2,
    abbreviations=True)
