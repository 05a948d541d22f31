"""The tests that ops/test leaves to CI pass on the newest Debian release too."""
import re

import pytest

from lib import trees

pytestmark = pytest.mark.slow


def test_procedures_of_the_operator():
    output = trees.run(trees.RELEASES[-1], "ops/test", "ci", "--only", "blackbox_variants,variants")
    assert re.fullmatch(r"[1-9]\d* passed, 0 failed", output.splitlines()[-1])
