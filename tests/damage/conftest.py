"""The populated data directories. Each process builds them once, and each test damages a copy."""
import os

import pytest

from damage_sites import OneNode, ThreeNodes
from lib.server import binary, with_hooks


def populated(kind):
    if not os.path.exists(binary()):
        pytest.skip("%s is not built" % binary())
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    site = kind()
    try:
        site.populate()
        yield site
    finally:
        site.remove()


@pytest.fixture(scope="session")
def one_node():
    yield from populated(OneNode)


@pytest.fixture(scope="session")
def three_nodes():
    yield from populated(ThreeNodes)
