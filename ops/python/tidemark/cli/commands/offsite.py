"""The table of ops/offsite."""
import re
from dataclasses import replace

from tidemark import options
from tidemark.cli.common import ADMIN, BACKUPS, YES
from tidemark.cli.table import Command, Option, Verb
from tidemark.messages import Usage


def identifier(option: str, value: str) -> str:
    if not re.fullmatch("[0-9a-f]{8}[0-9a-f-]*", value):
        raise Usage("%s: '%s' is not an id that `ops/offsite list` shows" % (option, value))
    return value


SERIES = """The last line on stdout is {"series":[{"cluster":..,"node":..,"snapshot":..,"host":..,
    "first":..,"time":..,"bytes":..,"flaw":..,"snapshots":..,"legacy":..},..]}."""
COMMAND = Command(
    "copy the backups to another site with restic, and fetch them from there",
    (Verb("init", "create the repository", "offsite.verbs:run_init",
          "It fails, and changes nothing, if the repository exists.",
          json='The last line on stdout is {"done":"created"}.'),
     Verb("copy", "copy the backups into a new snapshot", "offsite.verbs:run_copy",
          """Copies the backup directory into a new snapshot, which is tagged with the cluster
          and the node. If that reads back intact and has a complete and recent backup of this
          node, it deletes the older snapshots that the same node made of the same directory;
          otherwise it exits with 1.""", (),
          (BACKUPS,
           Option("--keep", "DAYS", """How long to keep snapshots (default: 3; 0 keeps all).
                  You can add a unit.""", default="3"),
           replace(ADMIN, check=options.admin)),
          """The last line on stdout is
          {"snapshot":..,"time":..,"complete":BOOLEAN,"removed":..}."""),
     Verb("list", "show what can be restored", "offsite.verbs:run_list",
          "Each line is a series of one node's backups.", json=SERIES),
     Verb("restore", "fetch the newest backups", "offsite.verbs:run_restore",
          """Fetches the newest backups of each node into DIR, for ops/restore --from DIR. It
          refuses to choose between several clusters, or between several series of one node.""",
          (),
          (Option("--to", "DIR", """A new directory, or one with other nodes' backups of the
                  same cluster.""", required=True),
           Option("--cluster", "ID", "Restore this cluster, as `list` shows it.", identifier, ""),
           Option("--snapshot", "ID", "Restore from this snapshot only.", identifier, "")),
          SERIES),
     Verb("forget", "delete snapshots that `copy` never deletes", "offsite.verbs:run_forget", "",
          (),
          (Option("--legacy", "", """The snapshots of release 0.12.0, which are tagged only
                  `tidemark`."""),
           Option("--series", "SNAPSHOT", """All snapshots of the series that `list` shows with
                  this snapshot.""", identifier, ""),
           Option("--force", "", "Delete even the newest snapshot of a series."), YES),
          'The last line on stdout is {"removed":..}.', aliases=("delete",),
          forms=("--legacy [option]...", "--series SNAPSHOT [option]..."))),
    options=(
        Option("--env", "FILE", """The file with restic's variables (default:
               /etc/tidemark/offsite.env, unless RESTIC_REPOSITORY or RESTIC_REPOSITORY_FILE is
               set).""", default=""),), around="offsite.verbs:call")
