"""Reports of measurements that were written by hand."""
import json
import os
import subprocess
import sys

import pytest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def line(server, number, **fields):
    return dict({"run": "compare", "round": number, "row": "flags-shared, 8 clients", "clients": 8,
                 "mode": "flags-shared", "server": server, "label": server, "on_disk": "all",
                 "ok": True}, **fields)


def report(tmp_path, lines):
    """(the page, the table)"""
    file = tmp_path / "compare.jsonl"
    file.write_text("".join(json.dumps(x) + "\n" for x in lines))
    done = subprocess.run([sys.executable, "-m", "tidemark.cli", "bench", "report", str(file),
                           "--html", str(tmp_path / "r.html"), "--markdown", str(tmp_path / "r.md")],
                          env=dict(os.environ, PYTHONPATH=os.path.join(ROOT, "ops", "python")),
                          stderr=subprocess.PIPE, text=True)
    assert done.returncode == 0, done.stderr
    return (tmp_path / "r.html").read_text(), (tmp_path / "r.md").read_text()


def test_medians_and_ratios_of_each_round(tmp_path):
    lines = [line("tidemark", n, per_second=v) for n, v in ((1, 1000), (2, 3000), (3, 2000))]
    lines += [line("dovecot-always", n, per_second=v) for n, v in ((1, 100), (2, 100), (3, 1000))]
    page, table = report(tmp_path, lines)
    assert "| 2,000/s | 100/s | 20x (2.0 to 30) |" in table
    assert "20 (2.0 to 30)" in page and "all results were correct" in page


@pytest.mark.parametrize("mine, rival, cells", [
    (9696, 1069, "| 9,700/s | 1,100/s | 8.8x |"), (156.3, 0.417, "| 160/s | 0.42/s | 380x |"),
    (9.96, 39.8, "| 10/s | 40/s | 0.25x |")])
def test_two_digits_and_a_ratio_that_follows_from_its_columns(tmp_path, mine, rival, cells):
    lines = [line("tidemark", 1, per_second=mine), line("dovecot-always", 1, per_second=rival)]
    assert cells in report(tmp_path, lines)[1]


def test_less_is_better_for_latency(tmp_path):
    lines = [line("tidemark", 1, mode="idle", p99_us=2000),
             line("dovecot-always", 1, mode="idle", p99_us=500000)]
    _, table = report(tmp_path, lines)
    assert "| 2.0 ms | 500 ms | 250x |" in table


def test_a_wrong_result_is_said(tmp_path):
    lines = [line("tidemark", 1, per_second=10), line("cyrus", 1, per_second=9e9, ok=False, lost=3)]
    lines += [line("cyrus", 2, per_second=9e9, ok=False, doubled=2)]
    page, table = report(tmp_path, lines)
    assert "WRONG: 5 wrong results" in table
    assert "3 lost" in page and "all results were correct" not in page


def growth_line(what, size, mode, **fields):
    return dict({"run": "growth", "what": what, "size": size, "mode": mode, "ok": True,
                 "server": "tidemark", "p50_us": 900, "server_pss_kb": 50000}, **fields)


def test_growth_is_plotted(tmp_path):
    lines = [growth_line("messages", n, "flags-shared", server_cpu_us=30) for n in (1000, 10000)]
    page, _ = report(tmp_path, lines)
    assert "<polyline" in page and "messages in the mailbox" in page
    assert "1,000: 30, 10,000: 30" in page


def test_a_job_that_grows_is_told_by_its_parts(tmp_path):
    lines = [growth_line("saved", n, "saved", job="message", server_cpu_us=n * 0.5)
             for n in (1000, 10000)]
    page, _ = report(tmp_path, lines)
    assert "µs per message" in page and "1,000: 0.5, 10,000: 0.5" in page
