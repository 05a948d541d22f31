"""`bench large` and `bench space`, at sizes that measure nothing."""
import os
import shutil
import signal
import subprocess
import time
import zlib
from dataclasses import replace
from pathlib import Path

import pytest
from lib import compressed
from lib.benchmarks import bench, command
from lib.server import binary
from lib.waiting import wait_until
from tidemark.bench import client, large_report, mail, upkeep
from tidemark.bench.large_fill import FOLDER, SMALL, Fill, own_folder
from tidemark.bench.large_node import LargeNode
from tidemark.bench.space_runs import PERIODIC_THREADS
from tidemark.bench.tool import read_results
from tidemark.machine import read


def test_the_mail_has_its_sizes_and_shares() -> None:
    assert {len(mail.small(n)) for n in range(10**7, 10**7 + 500)} == {500}
    messages = [mail.mixed(n) for n in range(12 * len(mail.KINDS))]
    total = sum(map(len, messages))
    assert total / len(messages) == pytest.approx(mail.MEAN_BYTES, rel=0.05)
    for kind, share in mail.SHARES.items():
        size = sum(len(m) for m, k in zip(messages, 12 * mail.KINDS) if k == kind)
        assert size / total == pytest.approx(share, abs=0.02)
    sample = b"".join(messages[:2 * len(mail.KINDS)])
    assert 0.55 < len(zlib.compress(sample, 1)) / len(sample) < 0.68
    assert sample.count(b"\r") == sample.count(b"\r\n") == sample.count(b"\n")


def test_the_fill_trusts_only_the_server(tmp_path: Path) -> None:
    fill = Fill(replace(SMALL, per_mailbox=10, per_append=4), 3)
    node = LargeNode(binary(), str(tmp_path), {"partitions": 4})
    with node.running() as running:
        for account in 1, 2:
            node.admin.post("/accounts", {"name": "bench%d" % account, "password": "bench"})
        with client.session(running, 1) as imap:
            client.append(imap, [fill.message(1, uid) for uid in (1, 2, 3)])
        node.kill()
    with node.running() as running:
        assert [fill.complete(node), fill.complete(node)] == [27, 0]
        other = replace(fill, kind=replace(fill.kind, generate=lambda n: mail.small(n + 1)))
        with pytest.raises(client.Wrong, match="UID 1 differs"):
            other.complete_mailbox(node, 1)
        with client.session(running, 2) as imap:
            for words in "SELECT INBOX", "STORE 5 +FLAGS (\\Deleted)", "EXPUNGE":
                imap.ask(words)
        with pytest.raises(client.Wrong, match="bench2: messages are missing"):
            fill.complete_mailbox(node, 2)


def test_a_foreign_directory_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / FOLDER / "scratch").mkdir(parents=True)
    done = bench(tmp_path, "large", "--messages", "2000")
    assert done.returncode == 2 and "was not created by" in done.stderr
    assert os.listdir(tmp_path / FOLDER) == ["scratch"]


def test_a_second_run_and_a_small_disk_are_refused(tmp_path: Path) -> None:
    with own_folder(str(tmp_path)):
        assert "another run uses" in bench(tmp_path, "large", "--messages", "2000").stderr
    done = bench(tmp_path, "large", "--messages", str(shutil.disk_usage(tmp_path).total))
    assert done.returncode == 2 and "GB are free" in done.stderr
    assert len(os.listdir(tmp_path / FOLDER)) == 1


def test_the_largest_size_is_judged_against_the_smallest() -> None:
    text = large_report.report([
        {"run": "large", "messages": messages, "row": row, **amounts}
        for messages, rchar, peak in ((10**7, 2100, 190e6), (10**6, 1000, 100e6))
        for row, amounts in (("fetch", {"rchar": rchar, "cpu_us": 70}),
                             ("check", {"peak_bytes": peak}))])
    assert [[cell.strip() for cell in row.split("|")[4:6]] for row in text.splitlines()[2:]] == [
        ["2.10", "MISSED"], ["1.00", "met"], ["1.90", "+10.0 per million messages"]]


def test_settling_awaits_a_compaction_but_no_periodic_work(monkeypatch: pytest.MonkeyPatch) -> None:
    compaction_seconds, began = 1, time.monotonic()

    def threads_of(pid: int) -> dict[str, float]:
        seconds = time.monotonic() - began
        assert seconds < 60, "the wait does not end"
        return {"cpu_us/1/reader-0": 1e6 * seconds,
                "cpu_us/2/rocksdb:low": 1e6 * min(seconds, compaction_seconds)}
    monkeypatch.setattr(upkeep, "threads_of", threads_of)
    monkeypatch.setattr(upkeep, "process_cpu_us", lambda pid: sum(threads_of(pid).values()))
    monkeypatch.setattr(upkeep, "backlog_of", lambda node: ({}, 0))
    upkeep.settle([{"pid": 1}], ignored=PERIODIC_THREADS)
    assert time.monotonic() - began > compaction_seconds / 2 + upkeep.QUIET_SECONDS


@pytest.mark.slow
def test_a_killed_run_continues_and_measures_every_row(tmp_path: Path) -> None:
    words = ("large", "--messages", "6000", "--idle", "1")
    log = tmp_path / FOLDER / "small-6000" / "mail" / "log"
    with subprocess.Popen(command(tmp_path, *words), stderr=subprocess.DEVNULL) as run:
        wait_until(lambda: any(b"Message-ID" in f.read_bytes() for f in log.glob("*.log")), 300)
        children = read("/proc/%d/task/%d/children" % (run.pid, run.pid)).split()
        run.send_signal(signal.SIGKILL)
    wait_until(lambda: children and not any(read("/proc/%s/cmdline" % pid) for pid in children))
    done = bench(tmp_path, *words)
    assert done.returncode == 0, done.stderr
    rows = {line.get("row"): line for line in read_results([tmp_path / "large.jsonl"])}
    assert rows.keys() - {None} == {row for row, *_ in large_report.ROWS}
    assert rows["incremental"]["new_bytes"] < rows["backup"]["new_bytes"] / 2
    assert not (tmp_path / FOLDER / "scratch").exists()


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("zstd"), reason="zstd is not installed")
def test_every_stage_of_space_is_measured(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (compressed.SOON | {"TIDEMARK_SWEEP_STEPS": "10"}).items():
        monkeypatch.setenv(name, value)
    done = bench(tmp_path, "space", "--messages", "2", "--settle", "1")
    assert done.returncode == 0 and "Erasing 50 of 256" in done.stdout, done.stderr
    line = read_results([tmp_path / "space.jsonl"])[-1]
    assert list(line["disk"]) == ["settled", "erased", "rebuilt", "expunged"]
    assert 0.45 < line["disk"]["settled"]["bulk"] < 0.65 and line["store_us"]["bulk-sweeper"] > 0
    assert os.listdir(tmp_path) == ["space.jsonl"]
