"""The table: every kind of file in a data directory, and what its damage may cost.

A row applies each of damages.DAMAGES to its files, on one node and on three, and damage_cells.py
then runs each tool. A sentence in the place of a damage or a site explains why it does not apply.
A row has several files only if they hold no mail and the damage of one cannot hide another's."""
import enum
import fnmatch
import glob
import os
from dataclasses import dataclass, field
from typing import Callable, Optional

import damages
from lib.logfiles import newest as newest_log


class Cost(enum.Enum):
    """What a node without other replicas may be unable to serve."""
    NOTHING = enum.auto()
    BODIES = enum.auto()  # the messages whose bodies are in the damaged file
    ROWS = enum.auto()    # any message, until the file is put back
    LOG = enum.auto()     # any message, until the server is started with --accept-loss


def largest(paths):
    return max(paths, key=os.path.getsize)


def current_log(paths):
    return newest_log(os.path.dirname(os.path.dirname(paths[0])))


@dataclass
class Row:
    name: str
    patterns: tuple                # relative to the data directory
    cost: Cost = Cost.NOTHING
    choose: Callable = max         # selects one of the files that match a pattern
    overrides: dict = field(default_factory=dict)  # damage -> a function, or why it does not apply
    one_node: str = ""             # why the row does not apply there
    three_nodes: str = ""
    may_refuse: bool = False       # A standalone server may refuse to start.
    is_replaced: bool = False      # A cluster node may refuse to start, and is then replaced.
    is_latent: bool = False        # The start does not read the damage, so any tool can be first.
    is_killed: bool = False        # The node was killed, and its last messages are only in the log.
    prepare: Optional[str] = None  # the method of the site that creates the files

    def damages(self):
        """Returns {name: function} for the damages that apply."""
        return {name: damage for name, damage in {**damages.DAMAGES, **self.overrides}.items()
                if callable(damage)}

    def find(self, data, pattern):
        paths = sorted(glob.glob(os.path.join(glob.escape(data), pattern)))
        return os.path.normpath(self.choose(paths)) if paths else None


IMMUTABLE = {"older": "The file never changes."}
GROWING = {"older": "The file only grows, so an older copy is a truncated one."}
DIRECTORY = {"flipped": "The rows of its files flip bits."}
EMPTY = dict.fromkeys(("truncated", "flipped", "older"), "The files are empty.")
ON_STANDBY = "Only a standby has them; tests/blackbox/test_standby.py damages them."
IN_RESTORE = "No server starts with it; see tests/blackbox/test_installation.py."
ON_MAIN_SITE = "Only a main site has it; tests/blackbox/test_standby.py removes it."
TEMPORARY = {"older": "They are older copies of other directories."}
BODY_FILE = {"flipped": damages.flipped_in_bodies}
MANIFEST = {"length": damages.flipped_in_length, "cut_at_record": damages.truncated_at_record}
CLUSTER_ONLY = "Only a cluster node has the file."
AS_ON_ONE_NODE = "The files hold no mail, and a cluster node uses them as a standalone node does."

ROWS = [
    Row("everything", (".",), Cost.ROWS, overrides=DIRECTORY, is_replaced=True,
        one_node="The next row applies."),
    Row("disk", (".",), Cost.ROWS, may_refuse=True, three_nodes="The previous row applies.",
        overrides={**DIRECTORY, "older": "An older directory is a file system backup."}),
    Row("unfinished", ("unfinished",), one_node=IN_RESTORE, three_nodes=IN_RESTORE),
    Row("node", ("node",), Cost.ROWS, may_refuse=True, is_replaced=True,
        overrides={"older": "The file changes only to prevent a downgrade.",
                   "partitions": damages.flipped_in_partitions}),

    Row("state", ("state",), Cost.ROWS, overrides=DIRECTORY, may_refuse=True),
    Row("state_killed", ("state",), Cost.ROWS, overrides=DIRECTORY, may_refuse=True,
        is_killed=True),
    Row("state_current", ("state/CURRENT",), Cost.ROWS, may_refuse=True),
    Row("state_manifest", ("state/MANIFEST-*",), Cost.ROWS, overrides=MANIFEST, may_refuse=True),
    Row("state_table", ("state/*.sst",), Cost.ROWS, largest, may_refuse=True, is_latent=True,
        overrides={**IMMUTABLE, "flipped": damages.flipped_in_header,
                   "footer": damages.flipped_in_footer}),
    Row("state_blob", ("state/*.blob",), Cost.BODIES, largest, {**IMMUTABLE, **BODY_FILE},
        may_refuse=True, is_latent=True),
    Row("state_blob_converting", ("state/*.blob",), Cost.BODIES, largest,
        {**IMMUTABLE, **BODY_FILE}, may_refuse=True, is_latent=True, prepare="await_conversion",
        three_nodes="The cluster of the tests is finalized from its start."),
    Row("empty_files", ("state/LOCK", "state/LOG*", "state/*.log", "state/REBUILT", "words/LOCK",
                        "words/LOG*", "words/*.log"), overrides=EMPTY, prepare="mark_rebuilt"),

    Row("bulk", ("bulk",), Cost.BODIES, overrides=DIRECTORY),
    Row("bulk_oldest", ("bulk/*.bulk",), Cost.BODIES, min, {**GROWING, **BODY_FILE},
        is_latent=True),
    Row("bulk_newest", ("bulk/*.bulk",), Cost.BODIES, max, {**GROWING, **BODY_FILE}),
    Row("bulk_compressed", ("bulk/*.zst",), Cost.BODIES, largest, {**IMMUTABLE, **BODY_FILE},
        is_latent=True, prepare="compress"),
    Row("bulk_killed", ("bulk/*.bulk",), Cost.LOG, max, {**GROWING, **BODY_FILE}, is_killed=True),

    Row("log", ("log",), Cost.LOG, overrides=DIRECTORY),
    Row("log_file", ("log/*.log",), Cost.LOG, current_log, {"header": damages.flipped_in_header}),
    Row("log_killed", ("log/*.log",), Cost.LOG, current_log, BODY_FILE, is_killed=True),
    Row("marks", ("marks",), Cost.LOG, overrides={"header": damages.flipped_in_header}),

    Row("words", ("words",), overrides=DIRECTORY),
    Row("words_current", ("words/CURRENT",)),
    Row("words_manifest", ("words/MANIFEST-*",)),
    Row("words_table", ("words/*.sst",), choose=largest, overrides=IMMUTABLE),

    Row("boots", ("boots",), one_node=CLUSTER_ONLY),
    Row("membership", ("verified", "etcd", "nodes", "console-sessions"),
        one_node="The standalone server of the tests has neither etcd nor a console."),
    Row("addresses", ("addresses",), one_node=CLUSTER_ONLY, prepare="use_host_name",
        overrides={"older": "The tests have only one address."}),
    Row("covered", ("covered",), one_node=CLUSTER_ONLY),

    Row("progress", ("scrub", "copied", "erasure", "erasure-partitions", "clock")),
    Row("constants", ("state/IDENTITY", "state/OPTIONS-*", "words/IDENTITY", "words/OPTIONS-*",
                      "secret", "admin-token", "lock", "reserve", "backup-directories"),
        overrides={"older": "An older copy has the same meaning."}),
    Row("optional", ("admin-tokens", "stores", "offsite", "self-signed.pem", "self-signed.key",
                     "smtp-logins"),
        overrides={"older": "An older copy is a valid file with the settings of that time."},
        prepare="use_optional_files", three_nodes=AS_ON_ONE_NODE),
    Row("renumber", ("renumber",), prepare="mark_restored", three_nodes=AS_ON_ONE_NODE,
        overrides={"older": "The file exists only until the next start.",
                   "removed": "The directory is then an ordinary one.",
                   "header": damages.flipped_in_header}),
    Row("standby", ("standby", "standby-point"), one_node=ON_STANDBY, three_nodes=ON_STANDBY),
    Row("standby_served", ("standby-served",), one_node=ON_MAIN_SITE, three_nodes=ON_MAIN_SITE),
    Row("leftovers", ("state.new", "state.old", "state.gone-*", "state.rebuilt", "words.before",
                      "copy"), overrides=TEMPORARY, prepare="leave_temporary_directories"),
    Row("aside", ("aside",), prepare="set_aside",
        overrides={**TEMPORARY, "truncated": damages.each_file_truncated}),
]

# A row for one of these directories does not cover the files in it.
STORES = (".", "state", "words", "log", "bulk")


def has_row(path):
    """`path` is a file, relative to the data directory."""
    patterns = [p for row in ROWS for p in row.patterns if p not in STORES]
    return any(fnmatch.fnmatch(path, p) or fnmatch.fnmatch(path.partition("/")[0], p)
               for p in patterns)
