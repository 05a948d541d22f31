#!/usr/bin/env python3
"""etcd_members.py: what a timer on each machine of a cluster runs: etcd_keeping.py."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "python"))
sys.dont_write_bytecode = True  # no file of ours stays when the package is removed
os.environ.setdefault("ME", "tidemark-members")

from tidemark import messages  # noqa: E402
from tidemark.node import etcd_keeping  # noqa: E402

messages.run(etcd_keeping.main)
