"""`bench queue`, at a size that measures nothing."""
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from lib.benchmarks import bench
from tidemark.bench import mail
from tidemark.bench.client import Wrong
from tidemark.bench.queue_tidemark import Mailbox
from tidemark.bench.queue_workers import number_of
from tidemark.bench.tool import read_results


@pytest.fixture
def folder() -> Iterator[Path]:
    """PostgreSQL's user cannot enter pytest's folders."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


@pytest.mark.slow
def test_both_queues_are_measured_in_both_states(folder: Path) -> None:
    done = bench(folder, "queue", "--jobs", "250", "--workers", "3", "--runs", "2", "--seconds",
                 "0.1", "--settle", "0.1")
    assert done.returncode == 0, done.stderr
    lines = read_results([folder / "queue.jsonl"])[1:]
    assert [(line["state"], line["server"]) for line in lines] == [
        (state, server) for state in ("backlog", "used") for server in ("tidemark", "postgresql")]
    assert all(line[queue]["jobs"] >= 6 and line[queue]["cpu_us"] > 0
               for line in lines for queue in ("loaded", "empty"))
    assert "backlog of 250" in done.stdout and "after 250 jobs" in done.stdout
    assert [path.name for path in folder.iterdir()] == ["queue.jsonl"]


@pytest.mark.slow
def test_the_lean_clients_run_every_part(folder: Path) -> None:
    done = bench(folder, "queue", "--lean", "all", "--jobs", "1200", "--workers", "3", "--runs=2")
    assert done.returncode == 0, done.stderr
    lines = read_results([folder / "queue.jsonl"])[1:]
    assert [(line["part"], line["nodes"], line["backlog"], line["batch"], line["after"])
            for line in lines if line["server"] == "tidemark"] == [
        ("compare", 1, 10000, 1, 0), ("batches", 1, 50000, 100, 0), ("cluster", 3, 10000, 1, 0),
        ("turnover", 1, 1000, 1, 0), ("turnover", 1, 1200, 1, 0),
        ("endurance", 1, 1000, 1, 1200), ("endurance", 1, 1000, 1, 6000)]
    assert len(lines) == 13 and all(line["jobs"] >= 240 and line["cpu_us"] > 0 for line in lines)
    assert [path.name for path in folder.iterdir()] == ["queue.jsonl"]


def test_a_changed_or_repeated_job_is_a_wrong_result() -> None:
    queue = Mailbox({})
    queue.count([number_of(mail.small(7)), 8])
    with pytest.raises(Wrong, match="twice"):
        queue.count([7])
    with pytest.raises(Wrong, match="differs"):
        number_of(mail.small(7)[:-1])


@pytest.mark.parametrize("option, value", [("--workers", "1,0"), ("--servers", "redis"),
                                           ("--jobs", "0"), ("--lean", "compare,more")])
def test_bad_options_are_refused(tmp_path: Path, option: str, value: str) -> None:
    done = bench(tmp_path, "queue", "--servers", "tidemark", option, value)
    assert done.returncode == 2 and option in done.stderr
