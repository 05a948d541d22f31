"""The tests that ops/test leaves to CI pass on the newest Debian release too."""
import pytest

from lib import trees

pytestmark = pytest.mark.slow


def test_procedures_of_the_operator():
    trees.run_tests(trees.RELEASES[-1], "ci", "--only", "blackbox_variants,variants")
