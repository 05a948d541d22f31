"""junit.py: reads the result files of pytest and CTest."""
import re
import xml.etree.ElementTree as tree

from runner.tally import COMPLAINT, Tally

CHECKS = re.compile(r"\d+%: Checks: (\d+), Failures: (\d+), Errors: (\d+)")
SKIPS = re.compile(r"^skipped: (\w+): (.*)", re.M)  # from tests/unit/skip.h
ADDED = re.compile(r"^added: (\w+)$", re.M)  # likewise
FRAMES = re.compile(r"^\S*?(\w+\.py:\d+): ", re.M)  # in pytest's traceback
REASON_MAX_CHARACTERS = 400


def name_of(case: tree.Element) -> str:
    """Returns pytest's node id, or the name of CTest's program."""
    name, place = case.get("name", ""), case.get("classname", "")
    found = re.fullmatch(r"(.*?\btest_\w+)((?:\.\w+)*)", place)
    if found is None or place == name:
        return name
    return "%s.py%s::%s" % (found[1].replace(".", "/"), found[2].replace(".", "::"), name)


def why_skipped(mark: tree.Element) -> str:
    """pytest puts the reason for skipping a whole file into the text."""
    why = mark.get("message", "")
    if why == "collection skipped":
        why = (mark.text or "").rpartition("Skipped: ")[2].rstrip("')\"")
    return " ".join(why.split())


def why_failed(case: tree.Element) -> str:
    """pytest gives a message and a traceback. For CTest, the output has a complaint, or else ends
    with one."""
    marks = [mark for mark in case if mark.tag in ("failure", "error")]
    message = " ".join(mark.get("message", "") for mark in marks)
    frames = ", ".join(FRAMES.findall("\n".join(mark.text or "" for mark in marks))[:3])
    output = case.findtext("system-out") or ""
    complaint = next(filter(COMPLAINT.search, output.splitlines()), "")
    text = complaint or message.strip() or output[-REASON_MAX_CHARACTERS:]
    reason = " ".join(text.split())[:REASON_MAX_CHARACTERS] or "it printed nothing"
    return "%s (%s)" % (reason, frames) if frames else reason


def count_case(case: tree.Element, tally: Tally) -> None:
    """A `check` program is one case, but prints how many checks it ran, and which it skipped."""
    name, skipped, output = name_of(case), case.find("skipped"), case.findtext("system-out") or ""
    found = CHECKS.findall(output)
    checks = sum(int(f[0]) for f in found)
    failed = sum(int(f[1]) + int(f[2]) for f in found)
    # CTest reports a program that is missing as "notrun", and as skipped.
    if failed or case.get("status") == "notrun" or any(m.tag in ("failure", "error") for m in case):
        tally.add_failure(name, why_failed(case), failed or 1)
        tally.passed += max(checks - (failed or 1), 0)
    elif skipped is not None:
        tally.skips[name] = why_skipped(skipped)
    elif checks == 0 and name.startswith("test_"):  # pytest's names begin with their folder
        tally.add_failure(name, "it ran no check")
    elif name:  # pytest leaves a case without a name when it is interrupted
        tally.add_pass(name, checks or 1)
        tally.passes += ["%s: %s" % (name, test) for test in ADDED.findall(output)]
        tally.skips |= {"%s: %s" % (name, test): why for test, why in SKIPS.findall(output)}


def read(path: str) -> Tally:
    """A file that is missing or broken is one failure."""
    tally = Tally()
    try:
        for case in tree.parse(path).getroot().iter("testcase"):
            count_case(case, tally)
    except (OSError, tree.ParseError) as e:
        tally.add_failure(path, "it has no results: %s" % e)
    return tally
