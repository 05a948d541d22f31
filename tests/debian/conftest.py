import os

import pytest

from lib import machines, trees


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
