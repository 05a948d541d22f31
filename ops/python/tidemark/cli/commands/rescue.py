"""The table of ops/rescue."""
from dataclasses import replace

from tidemark import programs
from tidemark.cli.common import ADMIN, IMAP_SERVER, INSECURE, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "add the mail of an old data directory, or of aside/, to the running server",
    (Verb("", "", "backup.rescuing:run",
          """DIR is the data directory of a stopped node or standby, the directory aside/ of any
          node, or one item in it.

          The command adds each message that its account no longer has in any folder, including
          those that users have deleted since. It also reads the messages that are present, and
          heals the unreadable ones. It never changes DIR, and a repeated run adds nothing twice.

          Accounts are recognized even if they were renamed. The command creates no account, and
          puts nothing into a newer account with the same name. It names the mail that it could not
          rescue, and then exits with 1.""",
          (Word("DIR", "directories", "the directory", repeat=True),),
          (Option("--account", "NAME", """Rescue only the account that has this name in DIR; may be
                  repeated.""", dest="names", repeat=True),
           Option("--by-name", "", """With --account: if that account no longer exists, put its mail
                  into the account that has the name now."""),
           Option("--work", "DIR", """The place for a temporary copy (default: /var/tmp). It needs
                  little space if it is in the same file system as the data.""",
                  default="/var/tmp"),
           IMAP_SERVER,
           ADMIN,
           replace(TOKEN, default=None),
           INSECURE,
           Option("--program", "FILE", "", default=programs.built_tidemarkd)),
          """The last line on stdout is JSON, in the format of ops/restore with one more key.
          "unread" lists the directories that could not be read completely."""),), usage_exit=2)
