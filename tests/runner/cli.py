"""cli.py: the options that the head of ops/test explains, and the short runs."""
import argparse
import contextlib
import dataclasses
import os
import signal
import sys
import threading
from typing import NoReturn

from runner import collect, gaps, long_run, readme
from runner.commands import Lane, NotPrepared, end_all_commands, programs_of
from runner.model import Table
from runner.sets import concurrently
from runner.stages import install, new_lane, run_jobs
from runner.tally import Tally, say


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        sys.exit("ops/test: %s (see ops/test --help)" % message)


def parse(table: Table, arguments: list[str]) -> argparse.Namespace:
    parser = Parser(add_help=False, allow_abbrev=False)
    parser.add_argument("mode", nargs="?", default="full")
    for option in ("--only", "--since"):
        parser.add_argument(option)
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--piece")
    for option in ("--table", "--stages", "--pieces", "--check", "--fix"):
        action.add_argument(option, action="store_true")
    action.add_argument("--continue", dest="resume", action="store_true")
    options = parser.parse_intermixed_args(arguments)
    if options.mode not in table.modes:
        parser.error("unknown argument '%s'" % options.mode)
    if options.mode != "long":
        if options.since or options.piece or options.table or options.resume:
            parser.error("this option applies only to ops/test long")
        for stage in options.only.split(",") if options.only else ():
            if stage not in table.stages_with_rows(options.mode):
                parser.error("%s has no stage '%s'" % (table.modes[options.mode].command, stage))
    return options


def install_while_building(table: Table, lane: Lane) -> None:
    """apt uses only one core. Its packages include a linker, so the last build configures again:
    otherwise a lane would relink the server while the others start it."""
    mode = table.modes["full"]

    def build_early() -> None:
        with contextlib.suppress(NotPrepared):  # The last build reports it.
            lane.build(mode.build, ["tidemarkd"])
    install("build")
    say("build ...")
    early = threading.Thread(target=build_early, daemon=True)
    early.start()
    install(mode.packages)
    early.join()
    lane.build(mode.build, programs_of(mode.build))


def short_run(table: Table, mode: str, only: str | None) -> Tally:
    def run_lane(nice_and_stages: tuple[int, str]) -> Tally:
        lane, tally = dataclasses.replace(first, nice=nice_and_stages[0]), Tally()
        for stage in nice_and_stages[1].split():
            tally.add(run_jobs(stage, table.jobs(mode, stage), lane))
        return tally

    first = new_lane(mode)
    try:
        if mode == "full" and not only:
            install_while_building(table, first)
        else:
            install(table.modes[mode].packages)
        lanes = ((0, only.replace(",", " ")),) if only else table.modes[mode].lanes
        tally = concurrently(run_lane, lanes)
    except NotPrepared as e:
        tally = e.tally()
    tally.write(first.log("tally", ".json"))
    with open(first.log("notes", ""), "a", encoding="utf-8") as f:  # .ci/run repeats them last.
        f.writelines("failed: %s\nbecause: %s\n" % failure for failure in tally.failures.items())
    return tally


def run(table: Table, options: argparse.Namespace) -> int:
    if options.stages:
        print("\n".join(table.stages_with_rows(options.mode)))
    elif options.pieces:
        for name, jobs in table.pieces().items():
            print(name, long_run.minutes_of(jobs))
    elif options.fix:
        readme.write(table)
    elif options.check:
        install("test")
        found = [*gaps.faults_of(table, collect.all_tests()), *readme.faults_of(table)]
        print("\n".join(found) or "table: fine")
        return 1 if found else 0
    else:
        tally = long_run.run(table, options) if options.mode == "long" else \
            short_run(table, options.mode, options.only)
        print(tally.summary())
        return 0 if tally.passed > 0 and tally.failed == 0 else 1
    return 0


def interrupt_on_first_signal() -> None:
    """A further signal must not interrupt the runner while it ends its commands."""
    has_signal = False

    def on_signal(*_: object) -> None:
        nonlocal has_signal
        if not has_signal:
            has_signal = True
            raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, on_signal)
    for number in signal.SIGHUP, signal.SIGINT:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, on_signal)


def main(table: Table, arguments: list[str]) -> int:
    options = parse(table, arguments)
    interrupt_on_first_signal()
    try:
        return run(table, options)
    except collect.NotCollected as e:
        print("%s\n0 passed, 1 failed" % e)
        return 1
    except BrokenPipeError:  # The reader of a list has ended.
        os._exit(1)
    except KeyboardInterrupt:
        end_all_commands()
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # A lane may still wait for a lock.
        hint = "; ops/test long --continue runs the pieces without a pass"
        sys.exit("ops/test: interrupted" + hint * (options.mode == "long"))
