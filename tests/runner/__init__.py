"""runner: the program behind ops/test.

table.py says which tests run where, in the terms of model.py and sets.py. Everything else follows
from it: the short runs (cli.py), the long run (long_run.py), and the checks for tests that run
nowhere (gaps.py). All paths are relative to the checkout's root, which is the working directory.
"""
