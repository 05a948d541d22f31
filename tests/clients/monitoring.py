"""The monitoring rules, and the programs of Prometheus that read them."""
import os
import shutil

import pytest

from lib.server import ROOT

FOLDER = os.path.join(ROOT, "ops", "monitoring")
ALERTS = os.path.join(FOLDER, "alerts.yml")


def tool(name, package="prometheus"):
    path = os.path.join(ROOT, "build", package, "usr", "bin", name)  # unpacked by ops/test
    path = path if os.path.exists(path) else shutil.which(name)
    return path or pytest.skip("%s is not there" % name)
