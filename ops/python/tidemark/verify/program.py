"""ops/verify: see its --help."""
import gc
import json
import os
import random
import sys
import threading
import time

from tidemark.messages import Usage, read_secret
from tidemark.output import REPORTED, print_result

from . import (history, plot, work_appends, work_claims, work_jmap, work_moves, work_notes,
               work_registers, work_replicas, work_rights, work_seen)
from .check import WORKLOADS, check, stalls, summary
from .wire import Lost, Target, Unwilling, quote
from .work import Run, Setup

ME = os.environ.get("ME", "ops/verify")  # as the person called it
OPS_MOST = 400000    # ops of one run; a long one is paced so that its history fits into memory
NEEDS = {"claims": {"CONDSTORE"}, "registers": {"CONDSTORE"}, "appends": set(),
         "moves": {"MOVE"}, "replicas": {"QRESYNC"}, "rights": {"ACL"}, "seen": {"ACL"},
         "notes": {"CONDSTORE", "ANNOTATE-EXPERIMENT-1"},
         "jmap": {"CONDSTORE", "MOVE", "OBJECTID", "UIDPLUS"}}
OF_SEVERAL = {"rights", "seen"}   # people
EXIT_VIOLATED, EXIT_NO_VERDICT = 1, 2
# The text that users read for a key of "notes" in the JSON verdict.
NOTE_TEXTS = {
    "notes won": "annotation claims won",
    "notes lost (MODIFIED)": "annotation claims lost (MODIFIED)",
    "replicas compared with the mailbox": "QRESYNC client caches compared with the mailbox",
    "commands without the right to them": "commands sent without the required ACL right",
    "shared mailboxes that stayed as they were meanwhile":
        "checks that a shared mailbox did not change while its guest had no write access",
    "caches of JMAP that were compared with IMAP": "JMAP client caches compared with IMAP",
    "answers cannotCalculateChanges": "cannotCalculateChanges responses",
    "answers with hasMoreChanges": "responses with hasMoreChanges",
    "spliced lists that were compared with a query":
        "Email/queryChanges results compared with Email/query",
    "states that several clients raced for, and one won": "ifInState races that had a winner",
}


def say(text):
    print("%s: %s" % (ME, text), file=sys.stderr, flush=True)


def workloads(text):
    chosen = text.split(",")
    for name in chosen:
        if name not in WORKLOADS:
            raise Usage("unknown workload '%s'; choose from %s" % (name, ", ".join(WORKLOADS)))
    return chosen


def check_options(o):
    o.only = list(WORKLOADS) if o.only is None else workloads(o.only)
    o.tls = {"tls": "verified", "insecure": "insecure"}.get(o.last_of("tls", "insecure"))
    if not o.check and (not o.server or o.user is None):
        raise Usage("--server, --user and a password are required")
    is_chosen = o.only != list(WORKLOADS)
    if "jmap" in o.only and not o.jmap:
        if is_chosen:
            raise Usage("the jmap workload requires --jmap")
        o.only.remove("jmap")
    if OF_SEVERAL & set(o.only) and not o.guests:
        if is_chosen:
            raise Usage("these workloads require --guests: %s"
                        % " ".join(sorted(OF_SEVERAL & set(o.only))))
        o.only = [w for w in o.only if w not in OF_SEVERAL]
    if o.clients < 2:
        raise Usage("--clients must be at least 2")


def main(o):
    gc.disable()  # it would look through the whole history, while all clients stand still
    if o.password is None:
        o.password = os.environ.get("IMAP_PASSWORD")
    if o.password is None and o.user is not None and not o.check:
        o.password = read_secret("password")
    try:
        check_options(o)
    except Usage as e:
        say(str(e))
        return EXIT_NO_VERDICT
    try:
        head, ops, failed = check_file(o) if o.check else run(o)
    except (Unwilling, Lost, OSError, ValueError) as e:
        say(str(e))
        print_result(json.dumps({"ok": False, "error": str(e)}), REPORTED)
        return EXIT_NO_VERDICT
    say("checking a history of %d operations" % len(ops))
    findings = check(head, ops)
    verdict = make_verdict(head, ops, findings, failed)
    if o.plot:
        with open(o.plot, "w") as f:
            f.write(plot.page(head, ops, verdict))
    tell(verdict)
    print_result(json.dumps(verdict), REPORTED)
    return 0 if verdict["ok"] else EXIT_VIOLATED if verdict["violated"] else EXIT_NO_VERDICT


def check_file(o):
    head, ops = history.read(o.check)
    head["strict"] = head.get("strict", False) or o.strict
    return head, ops, []


# --- a run

def run(o):
    seed = o.seed if o.seed is not None else random.SystemRandom().randrange(1 << 32)
    target = Target(o.server, [o.user] + o.guests, o.password, o.tls, o.timeout)
    head = {"verify": 1, "seed": seed, "servers": [target.name(k) for k in range(len(o.server))],
            "accounts": target.accounts, "strict": o.strict, "seconds": o.seconds, "clients": o.clients, "skipped": {}}
    target.capabilities, head["server"] = who_is_there(target)
    head["capabilities"] = sorted(target.capabilities)
    for name in list(o.only):
        missing = NEEDS[name] - target.capabilities
        if missing:
            head["skipped"][name] = "the server does not support " + " ".join(sorted(missing))
            o.only.remove(name)
    say("seed %d, server: %s, running for %g s: %s"
        % (seed, head["server"], o.seconds, ", ".join(o.only)))
    for name, why in head["skipped"].items():
        say("skipping the %s workload: %s" % (name, why))
    r = Run(target, history.History(head, o.history), seed, o.seconds,
            o.seconds * o.clients * len(o.only) / OPS_MOST, "%sverify-%08x-" % (
                target.own, random.SystemRandom().randrange(1 << 32)), o.pause)
    try:
        work(r, o)
    finally:
        r.over.set()
        r.history.close()
    head["complaints"] = target.complaints
    return head, r.history.ops, r.failed


def who_is_there(target):
    """(capabilities, what ID says) of the first endpoint that answers."""
    for k in range(10 * len(target.endpoints)):
        try:
            c = target.connect(k)
        except Lost as e:
            last = e
            time.sleep(0.1)
            continue
        try:
            capabilities = c.ask_capabilities()
            if "QRESYNC" in capabilities:
                capabilities.add("CONDSTORE")  # RFC 7162 3.2.3
            spaces = namespaces(c) if "NAMESPACE" in capabilities else [None, None]
            target.own = text_of(spaces[0][0][0]) if spaces[0] else ""
            if len(target.accounts) > 1:
                target.others = others_of(spaces, capabilities)
            return capabilities, name_of(c) if "ID" in capabilities else "a server without ID"
        finally:
            c.close()
    raise Unwilling("no endpoint responds: %s" % last)


def namespaces(c):
    """Own mailboxes, those of others, ...: [[what their names begin with, separator], ..] or None"""
    found = c.cmd("NAMESPACE").all("NAMESPACE")
    return found[0].values if found else [None, None]


def others_of(spaces, capabilities):
    """(what comes before the owner in the name of others' mailboxes, what after it)"""
    if "ACL" not in capabilities or not spaces[1]:
        raise Unwilling("cannot test shared mailboxes: the server lacks the ACL extension or an "
                        "Other Users namespace")
    prefix, separator = map(text_of, spaces[1][0][:2])
    return prefix, separator


def text_of(value):
    return value.decode() if isinstance(value, bytes) else str(value)


def name_of(c):
    """NAME VERSION, as far as it says."""
    found = c.cmd("ID NIL").all("ID")
    values = found[0].values[0] if found and found[0].values else None
    pairs = dict(zip(values[::2], values[1::2])) if isinstance(values, list) else {}
    words = [pairs.get(k) for k in (b"name", b"version")]
    return " ".join(w.decode("ascii", "replace") for w in words if w) or "a server without a name"


def work(r, o):
    setup = Setup(r, 0)
    clients, finish, judges, setups = [], [], [], [setup]
    if "jmap" in o.only:
        by_imap, by_jmap = work_jmap.runs_of(r, o.jmap, o.jmap_user or o.user)
        setups.append(Setup(by_imap, 1))
        clients, judge = work_jmap.make_clients(by_imap, by_jmap, prepare(setups[1], work_jmap),
                                                o.clients)
        judges.append(judge)
        setups[1].hang_up()
    for name in (name for name in o.only if name != "jmap"):
        module = {"claims": work_claims, "registers": work_registers, "appends": work_appends,
                  "moves": work_moves, "replicas": work_replicas, "rights": work_rights,
                  "notes": work_notes, "seen": work_seen}[name]
        try:
            made = prepare(setup, module)
        except work_seen.Common as e:
            r.history.head["skipped"][name] = str(e)
            continue
        some, judge = make_clients(r, name, o.clients, made)
        clients += some
        judges += [judge] if judge else []
        if hasattr(module, "finish"):
            finish.append(module.finish)
    setup.hang_up()
    go(r, clients, judges, o.seconds)
    for end in finish:
        setup.patiently(lambda end=end: end(setup))
    for each in setups:
        if not o.keep:
            clear(each)
        each.hang_up()


def prepare(setup, module):
    """What the workload needs; a connection that breaks meanwhile ends the run honestly."""
    try:
        if setup.conn is None:
            setup.patiently(lambda: None)
        return module.prepare(setup) if hasattr(module, "prepare") else None
    except Lost as e:
        raise Unwilling("cannot prepare the test mailboxes: %s" % e)


def make_clients(r, name, n, made):
    if name == "claims":
        return [work_claims.Claimer(r, k) for k in range(n)], None
    if name == "registers":
        return [work_registers.Registrar(r, k, made) for k in range(n)], None
    if name == "appends":
        return [work_appends.Appender(r, k) for k in range(max(2, n // 2))], None
    if name == "moves":
        return [work_moves.Mover(r, k) for k in range(n)], None
    if name == "rights":
        return work_rights.make_clients(r, n), None
    if name == "seen":
        return work_seen.make_clients(r, n), None
    if name == "notes":
        return [work_notes.Noter(r, k) for k in range(n)], None
    writers = [work_replicas.Writer(r, k, made) for k in range(max(1, n // 3))]
    followers = [work_replicas.Follower(r, k, made) for k in range(n)]
    made.writers, made.replicas = len(writers), len(followers)
    return writers + followers, work_replicas.Judge(r, made)


def go(r, clients, judges, seconds):
    threads = [threading.Thread(target=c.live, daemon=True) for c in clients]
    judging = [threading.Thread(target=judge.live, daemon=True) for judge in judges]
    for t in threads + judging:
        t.start()
    end = time.monotonic() + seconds
    while time.monotonic() < end and not r.failed:
        time.sleep(min(5.0, max(0.0, end - time.monotonic())))
        say("%6d operations so far" % len(r.history.ops))
    r.time_up.set()
    for t in judging:
        t.join(120)
    r.over.set()
    for t in threads:
        t.join(r.target.timeout + 10)


def clear(setup):
    """Our mailboxes go; not worth more than one try."""
    for account in setup.run.target.accounts:
        try:
            setup.turn_to(account)
            for box in setup.conn.cmd('LIST "" "%s*"' % setup.run.prefix).all("LIST"):
                setup.conn.cmd("DELETE " + quote(text_of(box.values[2])))
        except Lost:
            setup.hang_up()


# --- the verdict

def make_verdict(head, ops, findings, failed):
    per = summary(ops)
    undecided = findings.undecided + ["%s: internal error of the checker: %s" % f for f in failed]
    undecided += ["%s: no operation was run" % w for w in WORKLOADS
                  if w in per and per[w]["ok"] == 0]
    if not any(w in per for w in WORKLOADS):
        undecided.append("the history has no operations")
    violated = sum(findings.counts.values())
    return {"ok": not violated and not undecided, "violated": violated,
            "server": head.get("server"), "servers": head.get("servers"), "seed": head.get("seed"),
            "seconds": head.get("seconds"), "strict": head.get("strict"), "ops": len(ops),
            "workloads": per, "skipped": head.get("skipped", {}), "rules": findings.counts,
            "violations": [dict(v, ops=[history.line(o) for o in v["ops"]])
                           for v in findings.violations],
            "undecided": undecided, "notes": findings.notes,
            "complaints": head.get("complaints", {}), "stalls": stalls(ops)}


def tell(v):
    for name, row in v["workloads"].items():
        say("%-10s %7d operations: %d OK, %d rejected, %d with unknown outcome" % (
            name, row["ops"], row["ok"], row["refused"], row["unknown"]))
    for name, why in v["skipped"].items():
        say("%-10s skipped: %s" % (name, why))
    for text, number in list(v["notes"].items()) + list(v["complaints"].items()):
        say("note: %s: %d" % (NOTE_TEXTS.get(text, text), number))
    for s in v["stalls"][:1]:
        say("longest stall: %.3f s at %.3f s (%s, %s)" % (s["seconds"], s["at"], s["client"], s["op"]))
    for violation in v["violations"]:
        say("VIOLATED %s (%s): %s" % (violation["rule"], violation["level"], violation["what"]))
        say("  requirement: " + violation["rests_on"])
        for op in violation["ops"]:
            say("  " + op)
    for rule, number in v["rules"].items():
        say("%s: violated %d times" % (rule, number))
    for text in v["undecided"]:
        say("inconclusive: " + text)
    say("no violations found" if v["ok"] else
        "%d violations" % v["violated"] if v["violated"] else
        "no verdict: some checks were inconclusive")
