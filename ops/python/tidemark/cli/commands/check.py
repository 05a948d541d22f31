"""The table of ops/check."""
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "check the data directory of a stopped node for consistency",
    (Verb("", "", "check:main",
          """The command reads all stored data, and changes no file. It verifies all checksums,
          and compares the counters with the stored messages, the references to message bodies
          with the stored bodies, and the replication log with the stored data. Each
          inconsistency is reported as one line on stderr. The exit code is 0 only if the data
          is consistent.""", (),
          (Option("--data", "DIR", """The directory that you passed to `ops/run`, or that the
                  `data` option in the configuration file names.""", required=True),),
          """The last line on stdout is
          {"consistent":true|false,"findings":N,...,"partitions":[...]}. "partitions" lists
          each partition that has data on the node, with the position in its replication log
          ("seq" and "version") and a hash of its rows ("digest"). Replicas of a partition that
          are at the same position must have the same digest."""),))
