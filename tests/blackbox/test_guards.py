"""Every way in, times every guard. tests/README.md explains how to add a row."""
import glob
import os
import re
import subprocess
import tempfile

import pytest

import guard_admin
import guard_console
import guard_deliveries
import guard_derived
import guard_logins
import guard_mta
import guard_push
from lib.guard_site import GUARDS, HAS_SIEVE, Site
from lib.server import ROOT
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

ROWS = guard_logins.rows() + guard_deliveries.rows() + guard_admin.rows() + guard_mta.rows()
ROWS += guard_console.rows() + guard_push.rows() + guard_derived.rows()

# Where the product lists its ways in: the kind, the source files, and a pattern for the name.
SOURCES = [
    ("listener", "server/config/options_*.c", r'"([\w.-]+)",\s+OPTION_LISTENS'),
    ("mechanism", "server/auth/auth.c", r'\{ "([A-Z0-9-]+)", AUTH_\w+ \}'),
    ("mechanism", "server/auth/*.h", r'#define \w+_MECHANISM\s+"(.+)"'),
    ("login", "server/auth/auth.h", r"struct auth_attempt \*(auth_\w+)\("),
    ("endpoint", "server/jmap/jmap.c", r'\.path = "(.+?)"'),
    ("action", "server/lmtp/lmtp_decision.c", r'\{ "(\w+)", "[^"]*" \}'),
    ("sender", "server/jmap/pusher.h", r"struct pusher \*(\w+)_new\("),
    ("sweep", "server/jobs/*.h", r"struct sweep \*(\w+)_sweep_new\("),
]


def ways_in(site):
    found = set()
    for kind, files, pattern in SOURCES:
        for path in glob.glob(os.path.join(ROOT, files)):
            with open(path) as f:
                found.update("%s %s" % (kind, name) for name in re.findall(pattern, f.read()))
    operations = {"%s %s" % (method.upper(), path): operation for path, methods in
                  site.admin.checked("GET", "/openapi.json")["paths"].items()
                  for method, operation in methods.items()}
    scopes = {scope for operation in operations.values() for scope in operation["x-tokens"]}
    return found | {"route %s %s" % (route, scope) for route in operations for scope in scopes}


def test_every_way_in_has_a_row(site):
    found, covered = ways_in(site), {way for row in ROWS for way in row.covers}
    assert sorted(found - covered) == [], "add rows for these ways in; see tests/README.md"
    assert sorted(covered - found) == [], "these rows match nothing in the product"


def test_every_cell_is_a_check_or_a_reason():
    assert len({row.name for row in ROWS}) == len(ROWS)
    for row in ROWS:
        cells = {guard: getattr(row, guard, None) for guard in GUARDS}
        assert [guard for guard, cell in cells.items()
                if not callable(cell) and len(str(cell).split()) < 4] == [], row.name


def checks(*guards):
    return [pytest.param(row, guard, id="%s-%s" % (row.name, guard),
                         marks=[pytest.mark.slow] * row.is_slow(guard))
            for row in ROWS for guard in guards
            if callable(getattr(row, guard, None)) and (HAS_SIEVE or not row.needs_sieve)]


def running(**options):
    site = Site(**options)
    yield site
    site.close()


@pytest.fixture(scope="module")
def site():
    yield from running()


@pytest.fixture(scope="module")
def sweeping_site():
    yield from running(sweeps=True)


@pytest.fixture
def new_site():
    yield from running()


@pytest.mark.parametrize("row, guard", checks(*(g for g in GUARDS if g != "full_disk")))
def test_guard(request, row, guard):
    site = request.getfixturevalue("new_site" if guard == "memory" and row.measures_memory else
                                   "sweeping_site" if row.needs_sweeps else "site")
    site.relay.reset()
    with site.stack:
        getattr(row, guard)(site)


@pytest.fixture(scope="module")
def small_disk():
    with tempfile.TemporaryDirectory(prefix="tidemark-disk-") as folder:
        mount = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=300m", "none", folder],
                               stderr=subprocess.PIPE, text=True)
        if mount.returncode != 0:
            pytest.skip("a small tmpfs cannot be mounted here: " + mount.stderr.strip())
        yield folder
        subprocess.run(["umount", "-l", folder], check=True)


@pytest.fixture(scope="module")
def full_disk_checks(request, small_disk):
    """Prepares all selected cells, so that the disk is filled only once."""
    def fill():
        """Leaves 1 MiB, which is too little for new data but enough for deletions."""
        free = os.statvfs(small_disk)
        excess = free.f_bavail * free.f_frsize - (1 << 20)
        if excess > 0:
            with open(os.path.join(small_disk, "ballast"), "ab") as f:
                subprocess.run(["fallocate", "-o", str(f.tell()), "-l", str(excess), f.name])
        return site.admin.metrics()["tidemark_log_full"] == 1

    site = Site(sweeps=True, data=os.path.join(small_disk, "data"))
    try:
        rows = [item.callspec.params["row"] for item in request.session.items
                if getattr(item, "function", None) is test_full_disk]
        prepared = {row.name: row.full_disk(site) for row in rows}
        for check in prepared.values():
            next(check)
        wait_until(fill, step=0.2)
        yield prepared
        os.remove(os.path.join(small_disk, "ballast"))
    finally:
        site.close()


@pytest.mark.thorough
@pytest.mark.parametrize("row, guard", checks("full_disk"))
def test_full_disk(full_disk_checks, row, guard):
    next(full_disk_checks[row.name], None)
