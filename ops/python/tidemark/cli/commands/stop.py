"""The table of ops/stop."""
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "stop a server that was started with ops/run",
    (Verb("", "", "cluster.stop:main",
          """The command sends SIGTERM to the server and waits up to 60 seconds for the process
          to exit.""", (),
          (Option("--data", "DIR", "The directory that you passed to `ops/run`.",
                  required=True),)),))
