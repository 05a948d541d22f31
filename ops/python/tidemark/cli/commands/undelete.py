"""The table of ops/undelete."""
from dataclasses import replace

from tidemark import programs
from tidemark.cli.common import ADMIN, BACKUPS, IMAP_SERVER, INSECURE, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "recover recently deleted messages, usually from the backups",
    (Verb("", "", "backup.undeleting:run",
          """The command finds the messages that the account had during the --since period and
          that are no longer in any folder. It adds them to their original folders as new
          messages. A deleted folder is recreated with its messages, including those that have
          copies in other folders. The command changes nothing else and never recovers a
          message twice. It skips the backups of an earlier account that had the same name.

          The output also reports deleted messages that no backup contains, and the current
          folders of messages that were only moved. Messages that are still in the "Deleted
          mail" folder are recovered without a backup.""",
          (Word("ACCOUNT", "names", "the account name", repeat=True),),
          (Option("--folder", "NAME", """Recover only messages that were in this folder; may be
                  repeated. Old versions of drafts are recovered only if you name their folder.""",
                  repeat=True),
           Option("--since", "TIME", """How far back to search, such as 12h, 3d or 2w (default:
                  3d).""", default="3d"),
           BACKUPS,
           IMAP_SERVER,
           ADMIN,
           replace(TOKEN, default=None),
           INSECURE,
           Option("--program", "FILE", "", default=programs.built_tidemarkd)),
          """The last line on stdout is JSON, in the format of ops/restore with two more keys.
          "backups" is the number of times that a backup was opened. "elsewhere" lists the
          folders that contain moved messages:
          "elsewhere":[{"account":..,"folder":..,"messages":N},..]."""),), usage_exit=2,
    abbreviations=True)
