"""The caches and the open files follow the limits of the process, if the configuration says so."""
import os
import re
import resource
import subprocess

import pytest

from lib.server import Server
from tidemark.configuration import BEGIN

pytestmark = pytest.mark.tidemark_only
AUTO = "memory: {pages: auto, block-cache: auto, open-files: auto}\n"
RESERVED_FILES, DEFAULT_FILES = 16384, 1024


class LimitedServer(Server):
    files = 0

    def command(self) -> list[str]:
        return ["prlimit", "--nofile=%d" % self.files, *super().command()]


def chosen_sizes(extra: str, files: int, store: str = "state",
                 loops: int = 2) -> tuple[dict[str, int], str]:
    """Returns the sizes that the server logs, and the options that RocksDB records."""
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < files:
        pytest.skip("the limit of open files is below %d" % files)
    server = LimitedServer(extra="partitions: 1\n" + extra, loops=loops)
    server.files = files
    try:
        lines = "".join(line for line in server.start().logs if "cache sizes chosen" in line)
        state = os.path.join(server.data, store)
        with open(os.path.join(state, max(n for n in os.listdir(state) if "OPTIONS" in n))) as f:
            return {key: int(n) for key, n in re.findall(r" (\w+)=(\d+)\b", lines)}, f.read()
    finally:
        server.remove()


@pytest.mark.parametrize("connections, more_files", [(1000, 500), (20000, 0)])
def test_the_store_gets_the_files_that_clients_leave(connections: int, more_files: int) -> None:
    sizes, options = chosen_sizes(AUTO + "limits: {connections: %d}\n" % connections,
                                  RESERVED_FILES + 1500)
    assert sizes["open_files"] == DEFAULT_FILES + more_files
    assert " max_open_files=%d\n" % sizes["open_files"] in options
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    assert 32 << 20 <= sizes["pages_bytes"] == sizes["block_cache_bytes"] <= memory // 8


@pytest.mark.parametrize("mounts", [
    "echo 'MemTotal:  2097152 kB' >{0}/meminfo; mount --bind {0}/meminfo /proc/meminfo",
    "echo 0::/a/b >{0}/cgroup; mount --bind {0}/cgroup /proc/$$/cgroup; mkdir {0}/a; "
    "echo 2147483648 >{0}/a/memory.high; mount --bind {0} /sys/fs/cgroup"],
    ids=["meminfo", "memory.high"])
def test_the_caches_fit_into_a_container(mounts, tmp_path, monkeypatch):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("no mount namespaces here")
    command, script = LimitedServer.command, mounts.format(tmp_path) + '; exec "$@"'
    monkeypatch.setattr(LimitedServer, "command", lambda server: [
        "unshare", "--mount", "sh", "-ec", script, "sh", *command(server)])
    assert chosen_sizes(AUTO, 4096)[0]["block_cache_bytes"] <= (2 << 30) // 8


def test_an_existing_configuration_keeps_its_sizes() -> None:
    sizes, options = chosen_sizes("", 4096)
    assert not sizes and " max_open_files=%d\n" % DEFAULT_FILES in options


def test_a_new_configuration_sizes_the_index() -> None:
    new = "".join(re.findall(r"(?m)^(?:memory|search): .*\n", BEGIN))
    sizes, options = chosen_sizes(new + "limits: {connections: 1000}\n", RESERVED_FILES + 1400,
                                  "words", loops=8)
    assert (sizes["open_files"], sizes["index_open_files"]) == \
        (DEFAULT_FILES + 300, DEFAULT_FILES + 100)
    assert sizes["index_cache_bytes"] == pytest.approx(sizes["block_cache_bytes"] / 4, abs=1)
    assert " max_open_files=%d\n" % sizes["index_open_files"] in options
    assert " max_background_jobs=3\n" in options  # a flush and two compactions


def test_an_existing_configuration_keeps_the_sizes_of_the_index() -> None:
    sizes, options = chosen_sizes(AUTO, 4096, "words", loops=8)
    assert (sizes["index_cache_bytes"], sizes["index_open_files"]) == (1 << 20, DEFAULT_FILES)
    assert " max_background_jobs=1\n" in options


def test_a_low_limit_on_open_files_is_not_divided_among_shards() -> None:
    """With one table in each shard, a delivery to a large node reads twenty times as much."""
    assert " table_cache_numshardbits=0\n" in chosen_sizes("memory: {open-files: 64}\n", 4096)[1]
