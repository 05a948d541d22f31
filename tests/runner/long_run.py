"""long_run.py: runs the pieces of `ops/test long` one after another, and judges their record.

A piece's result is recorded as soon as it ends, so an interruption loses only the current piece.
"""
import argparse
import collections
import os
import sys
import time
from collections.abc import Mapping, Sequence

from runner import collect, gaps, record
from runner.model import Job, Table, Test
from runner.record import Result, digest_of, state_of
from runner.stages import install, new_lane, run_jobs
from runner.tally import Tally

NAMES_MAX = 10  # failed tests that the record names for one piece
GAPS_MAX = 50  # tests without a pass that the table names
GAPS_FILE = "build/test/passed-nowhere.txt"
REASON_MAX_CHARACTERS = 120

Pieces = Mapping[str, Sequence[Job]]


def minutes_of(jobs: Sequence[Job]) -> int:
    return max(job.row.minutes for job in jobs)


def choose(pieces: Pieces, only: str | None) -> Pieces:
    """Returns the named pieces and the pieces of the named stages, in the given order."""
    if only is None:
        return pieces
    chosen = {}
    for word in only.split(","):
        matching = {n: jobs for n, jobs in pieces.items() if word in (n, n.partition(":")[0])}
        if not matching:
            sys.exit("ops/test: no stage or piece '%s' (see ops/test --pieces)" % word)
        chosen.update(matching)
    return chosen


def run_piece(piece: str, jobs: Sequence[Job]) -> Tally:
    lane = new_lane("long", piece.replace(":", "-").replace("/", "-of-"))
    tally = run_jobs("piece " + piece, jobs, lane)
    tally.write(lane.log("tally", ".json"))
    return tally


def is_inner(name: str) -> bool:
    """Returns whether only another test reports this one: a debian piece, or a unit test."""
    return ": " in name.partition("[")[0]


def result_of(piece: str, jobs: Sequence[Job]) -> Result:
    commit = record.git("rev-parse", "--short=8", "HEAD") or "0" * 8
    modified, begun = record.differs_from(commit), time.monotonic()
    tally = run_piece(piece, jobs)
    reasons = sorted(why[:REASON_MAX_CHARACTERS] for why in tally.skips.values())
    return Result(commit, modified or record.differs_from(commit),
                  round((time.monotonic() - begun) / 60), tally.passed, tally.failed,
                  [name[:REASON_MAX_CHARACTERS] for name in tally.failures][:NAMES_MAX],
                  dict(collections.Counter(reasons)), tally.inputs,
                  sorted(name for name in tally.skips if is_inner(name)),
                  "".join(sorted(set(map(digest_of, tally.passes)))))


def print_table(pieces: Pieces, results: Mapping[str, Result], since: str | None) -> None:
    row = "%-22s %-12s %-9s %7s %7s %7s %7s"
    print(row % ("piece", "state", "commit", "minutes", "passed", "failed", "skipped"))
    for name, jobs in pieces.items():
        r = results.get(name)
        if r is None:
            print("%-22s %s" % (name, state_of(r, since)))
            continue
        print(row % (name, state_of(r, since), r.commit, r.minutes, r.passed, r.failed,
                     sum(r.skipped.values())))
        for failure in r.failures:
            print("    failed: " + failure)
        for reason, count in r.skipped.items():
            print("    %d skipped: %s" % (count, reason))
        for fuzzer, count in r.inputs.items():
            print("    %s tried %d inputs" % (fuzzer, count))
        if r.passed and not r.passes:
            print("    its result does not say which tests passed")
        if r.minutes > minutes_of(jobs):
            print("    it took longer than its %d minutes" % minutes_of(jobs))


def gaps_of(table: Table, collected: Sequence[Test], ran: set[str],
            since: str | None) -> dict[str, list[str]]:
    """The tests that passed in a failed piece count, because that piece fails the run anyway."""
    pieces = table.pieces()
    return gaps.passed_nowhere(table, collected, {
        name: result for name, result in record.load().items() if name in pieces
        and (name in ran or state_of(result, since) in ("passed", "FAILED"))})


def count_gaps(table: Table, chosen: Pieces, ran: set[str], since: str | None) -> int:
    """Prints the tests that have passed nowhere, and returns their number. If only some pieces are
    chosen, it reports only the tests that no other piece selects."""
    collected, is_whole = collect.all_tests(), len(chosen) == len(table.pieces())
    lines = [fault + "\n" for fault in gaps.faults_of_tests(table, collected)] * is_whole
    lines += ["passed nowhere: %s (%s)\n" % (name, ", ".join(pieces))
              for name, pieces in gaps_of(table, collected, ran, since).items()
              if pieces and {*pieces} <= {*chosen}]
    with open(GAPS_FILE, "w", encoding="utf-8") as f:
        f.writelines(lines)
    sys.stdout.writelines(lines[:GAPS_MAX])
    if len(lines) > GAPS_MAX:
        print("%d tests have passed nowhere; %s lists all" % (len(lines), GAPS_FILE))
    return len(lines)


def judge(table: Table, chosen: Pieces, ran: set[str], since: str | None) -> Tally:
    """A piece that has just run counts even with uncommitted changes."""
    results, tally = record.load(), Tally()
    print_table(chosen, results, since)
    for name in chosen:
        if name in ran or state_of(results.get(name), since) in ("passed", "FAILED"):
            tally.add(Tally(results[name].passed, results[name].failed))
        else:
            tally.failed += 1  # Nothing shows that this piece passes.
    tally.failed += count_gaps(table, chosen, ran, since)
    return tally


def complete_pieces(table: Table, collected: Sequence[Test], since: str | None) -> set[str]:
    """Returns the pieces that have passed, and whose tests have all passed somewhere."""
    passed = {name for name, result in record.load().items() if state_of(result, since) == "passed"}
    return passed.difference(*gaps_of(table, collected, set(), since).values())


def run(table: Table, options: argparse.Namespace) -> Tally:
    if options.since is not None and record.git("rev-parse", options.since + "^{commit}") is None:
        sys.exit("ops/test: --since: this clone has no commit '%s'" % options.since)
    pieces = table.pieces()
    chosen = choose(pieces, options.piece or options.only)
    record.load()  # A damaged file must stop the run before the first piece.
    os.makedirs(os.path.dirname(GAPS_FILE), exist_ok=True)
    install("test" if options.table else table.modes["long"].packages)
    if options.piece:
        return run_piece(options.piece, [job for jobs in chosen.values() for job in jobs])

    ran, collected = set(), collect.all_tests() if options.resume else []
    complete = complete_pieces(table, collected, options.since) if options.resume else set()
    for name in [] if options.table else chosen:
        if name in complete:
            continue
        record.store(name, result_of(name, chosen[name]), pieces)
        ran.add(name)
        if options.resume:
            complete = complete_pieces(table, collected, options.since)
    return judge(table, chosen, ran, options.since)
