"""The table of ops/stop."""
from tidemark import options
from tidemark.cli.common import TRIAL_DIRECTORY
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "stop a server that was started with ops/run",
    (Verb("", "", "cluster.stop:main",
          """The command sends SIGTERM to the server and waits up to 60 seconds for the process
          to exit.""", (),
          (Option("--data", "DIR", """The directory that you passed to `ops/run`. The default is
                  the same as there, ./tidemark-data.""", options.nonempty, TRIAL_DIRECTORY),)),))
