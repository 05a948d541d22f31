"""variants.py: the values of a parametrized test that only the long run tries."""
import pytest


def slow(*values):
    """Marks each value for a list of `parametrize` with one argument."""
    return [pytest.param(value, marks=pytest.mark.slow) for value in values]
