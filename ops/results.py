#!/usr/bin/env python3
"""results.py FILE.xml NOTES [STATUS]: counts a JUnit file, and prints "PASSED FAILED SKIPPED".

The file is from ctest or pytest. STATUS is pytest's exit code. An interrupted run is one failure,
because its file omits the remaining tests.

A `check` program is one test for ctest but says itself how many checks it ran; these are
counted. Each failure is a line on stderr. A file that is missing or broken is one failure.
The file NOTES gets a line "skipped: WHY" for each skipped test, and the lines "failed: NAME" and
"because: TEXT" for each failed one.
"""
import os
import re
import sys
import xml.etree.ElementTree as tree

CHECKS = re.compile(r"(\d+)%: Checks: (\d+), Failures: (\d+), Errors: (\d+)")
COMPLAINT = re.compile(r".*(\.c:\d+:[FE]:|(ERROR|WARNING): \w+Sanitizer|runtime error: ).*")
REASON_MAX_CHARACTERS = 400
INTERRUPTED = ("2", "3")  # by a signal or pytest.exit(), and by an internal error


def count_case(case):
    """(passed, failed, skipped, complaints) of one test case."""
    name = "%s::%s" % (case.get("classname", ""), case.get("name", ""))
    bad = case.find("failure") is not None or case.find("error") is not None
    if case.find("skipped") is not None or case.get("status") in ("disabled", "notrun"):
        return 0, 0, 1, []
    found = CHECKS.findall(case.findtext("system-out") or "")
    checks = sum(int(f[1]) for f in found)
    failed = sum(int(f[2]) + int(f[3]) for f in found)
    if bad:
        failed = max(failed, 1)
        return max(checks - failed, 0), failed, 0, [name]
    return max(checks - failed, 0) or 1, 0, 0, []


def why_skipped(case):
    """ctest gives no reason, and pytest puts that of a whole file into the text."""
    mark = case.find("skipped")
    why = "" if mark is None else mark.get("message", "")
    if why == "collection skipped":
        why = mark.text.rpartition("Skipped: ")[2].rstrip("')\"")
    return " ".join(why.split()) or case.get("name", "")


def why_failed(case: tree.Element) -> str:
    """pytest gives a message. For ctest, the output has a complaint, or else ends with one."""
    message = " ".join(mark.get("message", "") for mark in case if mark.tag in ("failure", "error"))
    output = case.findtext("system-out") or ""
    found = COMPLAINT.search(output)
    text = found[0] if found else message.strip() or output[-REASON_MAX_CHARACTERS:]
    return " ".join(text.split())[:REASON_MAX_CHARACTERS] or "it printed nothing"


def main(path, notes, status=""):
    passed = failed = skipped = 0
    try:
        for case in tree.parse(path).getroot().iter("testcase"):
            p, f, s, complaints = count_case(case)
            passed, failed, skipped = passed + p, failed + f, skipped + s
            if s:
                print("skipped: " + why_skipped(case), file=notes)
            for c in complaints:
                print("  failed: " + c, file=sys.stderr)
                print("failed: %s\nbecause: %s" % (c, why_failed(case)), file=notes)
    except (OSError, tree.ParseError) as e:
        print("  no results in %s: %s" % (path, e), file=sys.stderr)
        print("failed: no results in " + os.path.basename(path), file=notes)
        failed += 1
    if status in INTERRUPTED:
        print("  pytest was interrupted", file=sys.stderr)
        print("failed: pytest was interrupted", file=notes)
        failed += 1
    print(passed, failed, skipped)


with open(sys.argv[2], "a") as f:
    main(sys.argv[1], f, *sys.argv[3:])
