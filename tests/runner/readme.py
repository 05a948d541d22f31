"""readme.py: the list of stages in tests/README.md, which follows from the table."""
import re
from collections.abc import Iterator

from runner.model import Stage, Table

PAGE = "tests/README.md"
PLACE = re.compile(r"(?<=<!-- stages -->\n).*?(?=<!-- end -->)", re.S)


def cell(table: Table, mode: str, stage: Stage) -> str:
    jobs = [job for job in table.all_jobs(mode) if job.stage == stage.name]
    return ", ".join(dict.fromkeys(
        job.build + (" (%s)" % job.row.scope) * bool(job.row.scope) for job in jobs))


def stages(table: Table) -> str:
    rows = [["Stage", "What it tests", *("`%s`" % m.command for m in table.modes.values())]]
    rows += [["`%s`" % s.name, s.purpose, *(cell(table, mode, s) for mode in table.modes)]
             for s in table.stages]
    lines = ["| %s |\n" % " | ".join(row) for row in rows]
    return "".join([lines[0], "|---" * len(rows[0]) + "|\n", *lines[1:]]).replace("|  ", "| ")


def page() -> str:
    with open(PAGE, encoding="utf-8") as f:
        return f.read()


def write(table: Table) -> None:
    text = PLACE.sub(lambda _: stages(table), page())
    with open(PAGE, "w", encoding="utf-8") as f:
        f.write(text)


def faults_of(table: Table) -> Iterator[str]:
    if PLACE.findall(page()) != [stages(table)]:
        yield "%s: the list of stages is outdated; run ops/test --fix" % PAGE
