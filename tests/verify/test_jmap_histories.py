"""Histories of the workload jmap, written by hand: good ones are accepted, and each check fails on
a bad one."""
import copy

import pytest

from book import Book

# Mails 2 and 3 are a thread in mailbox A; 3 is also in B, and unread there. 5 is hidden.
BOXES = {"A": ["a", [[2, "E2", "T", "\\flagged \\seen"], [3, "E3", "T", "\\seen"],
                     [5, "E5", "U", "\\deleted"]]],
         "B": ["b", [[3, "E3", "T", ""]]]}
CACHE = {"Email": {"E2": [2, "T", ["A"], ["$flagged", "$seen"]], "E3": [3, "T", ["A", "B"], []]},
         "Thread": {"T": ["E2", "E3"]},
         "Mailbox": {"A": ["a", 2, 1, 1, 1], "B": ["b", 1, 1, 1, 1]},
         "lists": {"all": ["E3", "E2"], "threads": ["E3"], "unread": ["E3"], "flagged threads": [],
                   "in flagged threads": ["E3", "E2"]}}


class JmapBook(Book):
    """It begins with the three mails, and ends with a round at the time 100."""

    def __init__(self, strict=True):
        super().__init__(strict=strict)
        for mail in (2, 3, 5):
            self.add("create", (0, 0.5), mail=mail)
        self.add("hide", (0.6, 0.7), mail=5, removes=True)
        self.boxes, self.cache = copy.deepcopy(BOXES), copy.deepcopy(CACHE)
        self.add("truth", (100, 103), "judge", round=1, until=102.5, lasting=["A", "B"],
                 boxes=self.boxes)
        self.add("cache", (101, 101), "loader", round=1, fresh=True, **CACHE)
        self.add("cache", (102, 102), "cache-0", round=1, **self.cache)

    def add(self, kind, at, client="a", **fields):
        return self.op("jmap", kind, client, at, **fields)

    def get(self, at, state, *keywords):
        return self.add("get", at, "reader", type="Email", state=state,
                        got={"E2": [2, "T", ["A"], list(keywords)]})

    def mark(self, at, old, new, value=True, keyword="$flagged", only_in=None, **more):
        if at[1] is not None and "r" not in more:
            more.update(type="Email", old=old, state=new)
        return self.add("mark", at, mail=2, keyword=keyword, value=value, **more,
                        **({"if": only_in} if only_in else {}))

    def changes(self, at, since, state, updated=(), known_at=1, most=None, more=False, **rest):
        return self.add("changes", at, "reader", type="Email", since=since, state=state, most=most,
                        more=more, created=[], updated=list(updated), destroyed=[],
                        known_at=known_at, **rest)


MISMATCH = {"r": "NO", "code": "stateMismatch"}
CASES = {}


def breaks(*rules):
    def keep(f):
        CASES[f.__name__] = (f, sorted(rules))
        return f
    return keep


# --- caches

@breaks()
def caches_that_are_right(b):
    pass


@breaks()
def a_cache_that_comes_late_may_know_more(b):
    b.add("cache", (104, 104), "cache-1", round=1, **dict(CACHE, Email={}))


@breaks("cache-wrong-email")
def a_keyword_is_missed(b):
    b.cache["Email"]["E2"][3].remove("$flagged")


@breaks("cache-wrong-email")
def a_hidden_mail_stays(b):
    b.cache["Email"]["E5"] = [5, "U", ["A"], []]


@breaks("cache-wrong-email")
def a_new_mail_is_missed(b):
    del b.cache["Email"]["E3"]


@breaks("cache-wrong-thread")
def a_thread_keeps_a_mail(b):
    b.cache["Thread"]["T"].append("E5")


@breaks("cache-wrong-mailbox")
def a_count_is_old(b):
    b.cache["Mailbox"]["B"][2] = 0


@breaks("cache-wrong-mailbox")
def unread_threads_are_not_as_in_a_new_cache(b):
    b.cache["Mailbox"]["A"][4] = 0


@breaks("cache-wrong-list")
def a_list_has_the_wrong_mail_of_a_thread(b):
    b.cache["lists"]["threads"] = ["E2"]


@breaks("list-differs")
def a_spliced_list_is_not_the_new_one(b):
    b.add("splice", (1, 2), list="all", state="s", ids=["E2", "E3", "E2"], total=3)
    b.add("query", (3, 4), list="all", state="s", ids=["E3", "E2"])


@breaks("list-total-wrong")
def a_spliced_list_has_another_total(b):
    b.add("splice", (1, 2), list="all", state="s", ids=["E3"], total=2)


# --- states

@breaks("state-twice")
def one_state_for_two_contents(b):
    b.get((1, 2), "s", "$seen")
    b.get((3, 4), "s")


@breaks()
def a_read_beside_a_change_may_have_either_state(b):
    b.mark((1, 4), "s", "t")
    b.get((2, 6), "t")
    b.get((3, 7), "s")


@breaks("state-back")
def a_state_comes_back_after_a_change(b):
    b.mark((1, 2), "s", "t")
    b.get((3, 4), "s")


@breaks("state-back")
def a_state_comes_back_after_another(b):
    for k, state in enumerate("sts"):
        b.get((1 + 2 * k, 2 + 2 * k), state)


@breaks()
def one_wins(b):
    b.mark((1, 3), "s", "t", only_in="s")
    b.mark((1, 2), "s", None, only_in="s", **MISMATCH)
    b.mark((1, None), "s", None, only_in="s")


@breaks("state-two-winners")
def two_win(b):
    b.mark((1, 3), "s", "t", only_in="s")
    b.mark((1, 3), "s", "u", only_in="s")


@breaks("state-two-winners")
def one_wins_in_another_state(b):
    b.mark((1, 3), "t", "u", only_in="s")


@breaks("mismatch-false")
def one_loses_without_a_change(b):
    b.mark((1, 2), "s", None, only_in="s", **MISMATCH)
    b.get((3, 4), "s")


# --- changes

@breaks()
def a_change_is_told(b):
    b.get((1, 2), "s")
    b.mark((3, 4), "s", "t")
    b.changes((5, 6), "s", "t", ["E2"], most=1, must="E2")


@breaks("change-missed")
def a_change_is_not_told(b):
    b.mark((3, 4), "s", "t")
    b.changes((5, 6), "s", "t", must="E2")


@breaks("change-invented")
def an_old_change_is_told_again(b):
    b.mark((1, 2), "r", "s")
    b.get((3, 4), "s")
    b.changes((5, 6), "s", "t", ["E2"], known_at=3)


@breaks()
def a_change_of_unknown_fate_may_be_told_late(b):
    b.mark((1, None), "s", None)
    b.get((3, 4), "s")
    b.changes((5, 6), "s", "t", ["E2"], known_at=3)


@breaks("change-invented")
def more_changes_without_an_end(b):
    b.changes((5, 6), "s", "s", most=1, more=True)


@breaks("changes-too-many")
def more_ids_than_were_wanted(b):
    b.changes((5, 6), "s", "t", ["X", "Y"], most=1)


@breaks("changes-refused")
def a_young_state_is_refused(b):
    b.add("changes", (1, 2), r="NO", code="cannotCalculateChanges")


# --- what was answered

@breaks("set-lost")
def an_own_keyword_is_lost(b):
    b.mark((1, 2), "s", "t", keyword="mine")


@breaks("set-lost")
def a_loser_has_changed_something(b):
    b.mark((1, 2), "s", None, keyword="mine", only_in="s", **MISMATCH)
    b.get((3, 4), "t", "mine")


@breaks()
def a_keyword_of_unknown_fate_may_come_late(b):
    b.mark((1, None), "s", None, keyword="mine")
    b.mark((3, 4), "s", "t", False, "mine")
    b.get((5, 6), "u", "mine")


@breaks("set-lost")
def but_not_if_it_was_for_one_state(b):
    b.mark((1, None), "s", None, keyword="mine", only_in="s")
    b.mark((3, 4), "s", "t", False, "mine")
    b.get((5, 6), "u", "mine")


@breaks("set-lost")
def a_destroyed_mail_is_there(b):
    b.add("destroy", (1, 2), mail=2, removes=True)


@breaks("email-lost")
def two_moves_lose_a_mail(b):
    b.add("create", (1, 2), mail=4)
    b.add("move", (3, 5), mail=4)
    b.add("move", (4, 6), "b", mail=4)


@breaks()
def mails_that_may_be_gone(b):
    b.add("create", (1, None), mail=4)
    b.add("create", (1, 2), mail=6)
    b.add("destroy", (3, None), mail=6, removes=True)


@breaks("email-from-nowhere")
def a_refused_mail_is_there(b):
    b.ops[0]["r"] = "NO"


@breaks("email-from-nowhere")
def a_mail_is_created_twice(b):
    b.add("get", (1, 2), type="Email", state="s", got={"other": [2, "T", ["A"], []]})


# --- concurrent updates

def duel(b, keywords):
    b.add("duel", (1, 2), before={"keywords": {"old": True}}, after={"keywords": keywords},
          patches=[{"keywords": {"red": True}}, {"keywords/blue": True, "keywords/old": None}])


@breaks()
def concurrent_updates_take_effect_in_either_order(b):
    duel(b, {"red": True})
    duel(b, {"red": True, "blue": True})


@breaks("set-not-atomic")
def concurrent_updates_are_mixed(b):
    duel(b, {"blue": True})


# --- all of them

@pytest.mark.parametrize("name", sorted(CASES))
def test_a_history(name):
    make, rules = CASES[name]
    b = JmapBook()
    make(b)
    found = b.findings()
    assert (sorted(found.counts), found.undecided) == (rules, [])
    assert all(1 <= len(violation["ops"]) <= 8 for violation in found.violations)


def test_without_a_round_there_is_no_verdict():
    b = JmapBook()
    b.ops = [op for op in b.ops if op["k"] != "truth"]
    b.add("connect", (0, 1))
    assert b.findings().undecided
