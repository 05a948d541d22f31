"""The table of ops/scrub."""
from tidemark import options, programs
from tidemark.cli.common import ADMIN, BACKUPS, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word
from tidemark.messages import Usage


def only_status(_: str, word: str) -> str:
    """Other commands have a verb `status`. Here it is the default."""
    if word != "status":
        raise Usage("unexpected argument '%s'; to verify all data, pass --now" % word)
    return word


COMMAND = Command(
    "show or start the verification and repair of all stored data",
    (Verb("", "", "scrub.scrubbing:run",
          """Each node verifies all its data in the background within scrub.period, and repairs
          the damage that it finds. The command shows the progress and the known damage of all
          nodes. If a message cannot be repaired, the command names it, a backup that has an
          intact copy, and the command that heals it. If old mail is in an object store, all
          packs are listed and a sample is read, once a day and with --now.

          The exit code is 0 if no damage is known, 3 if damage remains, --now could not
          account for all data, or a node or an object store did not answer, and 1 if the
          command failed.""", (Word("status", "word", "", only_status),),
          (Option("--now", "", """Verify all data now, without the limits of the background
                  verification, and wait until the damage is repaired. Ctrl-C ends only the
                  waiting."""),
           Option("--node", "ID", "Only this node of a cluster.", options.integer),
           BACKUPS,
           ADMIN,
           TOKEN,
           Option("--program", "FILE", "", default=programs.unbuilt_tidemarkd)),
          """The last line on stdout is JSON: the response to GET /scrub of the admin API, in
          which each affected message also has "backup", the time of that backup or null. With
          an object store, "packs" has the missing and damaged packs."""),), usage_exit=2,
    abbreviations=True)
