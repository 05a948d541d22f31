"""variants.py: the values of a parametrized test that `ops/test` leaves out."""
import pytest


def slow(*values):
    """Marks each value for a list of `parametrize` with one argument."""
    return [pytest.param(value, marks=pytest.mark.slow) for value in values]


def ci(*values):
    """Likewise."""
    return [pytest.param(value, marks=pytest.mark.ci) for value in values]
