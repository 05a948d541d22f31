import os
import sys

import pytest

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                             "cluster"))

import machines  # noqa: E402
import trees  # noqa: E402


@pytest.fixture(autouse=True)
def as_root():
    if os.geteuid() != 0:
        pytest.skip("debootstrap needs root")


@pytest.fixture
def boot():
    """boot(RELEASE, ...) returns trees.Systems."""
    made = []

    def make(*releases):
        try:
            made.append(trees.Systems(*releases))
        except machines.NoMachines as e:
            pytest.skip("no machines here: %s" % e)
        return made[-1]
    yield make
    for systems in made:
        systems.close()
