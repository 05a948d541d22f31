"""Started by ops/import, whose head explains the options."""
import sys

from tidemark.migrate.command import run
from tidemark.migrate.here import main

sys.exit(main(run))
