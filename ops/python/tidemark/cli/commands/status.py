"""The table of ops/status."""
from tidemark import options
from tidemark.cli.common import STATUS_DISPLAY
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "show the health of the mail server on this machine and of its cluster",
    (Verb("", "", "node.overview:main",
          """The command lists each problem with its start time, its impact on users and the
          recommended action. A table with the state of each node follows.

          By default, the command checks the Tidemark service on this machine, which requires
          root. If no service is configured, it checks the server that `ops/run` or
          `ops/cluster` started on this machine.

          The exit code is 0 if the server is healthy, 3 if there is a problem, and 1 if the
          status could not be determined. With --json, the exit code is 0 even if there is a
          problem.""", (),
          (*STATUS_DISPLAY,
           Option("--data", "DIR", "Check the server that `ops/run` started in DIR."),
           Option("--dir", "DIR", "Check the cluster that `ops/cluster` created in DIR."),
           Option("--admin", "HOST:PORT", """Check the server that has this admin port, however
                  it was started. For the TLS port of another machine, write https://HOST:PORT.""",
                  options.admin),
           Option("--token", "FILE", "The file with the API token for the TLS port.")),
          """If stdout is a terminal, the command prints only the report. Otherwise the report
          goes to stderr, and the last line on stdout is JSON in the same format as for
          `ops/cluster status`:
          {"nodes":[..],"etcd":[..],"partitions":[..],"moving":[..],
          "healthy":true,"why":[..]}."""),))
