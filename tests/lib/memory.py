"""memory.py: limits on the memory of a server's process."""
import re

import pytest

from lib.server import is_sanitized


def resident_bytes(pid, field="VmRSS"):
    """`field` is a line of /proc/PID/status; VmHWM is the peak."""
    with open("/proc/%d/status" % pid) as f:
        return int(re.search(field + r":\s+(\d+) kB", f.read())[1]) << 10


def skip_if_sanitized():
    """The stage `release` runs these tests without a sanitizer."""
    if is_sanitized():
        pytest.skip("cannot judge memory under a sanitizer")


def assert_growth_below(grown, limit):
    """Call it last: under a sanitizer, it ends the test as skipped."""
    skip_if_sanitized()
    assert grown < limit, "the memory grew by %d bytes, but the limit is %d" % (grown, limit)
