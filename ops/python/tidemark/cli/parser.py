"""parser.py: parses a command line by the table, and calls the verb's function."""
from __future__ import annotations

import argparse
import dataclasses
import re
from typing import Any, Iterable, Optional, TypeVar

from tidemark.cli.table import Command, Option, Verb, Word, function_of
from tidemark.messages import Usage, complain
from tidemark.output import request_json

T = TypeVar("T")


class Given(argparse.Namespace):
    """A parsed command line. It has an attribute for each option and word of the command, also for
    those of its other verbs."""

    def __init__(self, row: Verb, verb: str) -> None:
        super().__init__()
        self.row, self.verb = row, verb
        self.passed: list[str] = []  # the attributes that the command line has set, in its order

    def only(self, *attributes: str) -> dict[str, Any]:
        """Returns those of the attributes that the command line has set."""
        return {name: getattr(self, name) for name in self.passed if name in attributes}

    def last_of(self, *attributes: str) -> str:
        """Returns the one that was set last, or an empty string."""
        return next((name for name in reversed(self.passed) if name in attributes), "")

    def fill(self, record: T) -> T:
        """Copies what the command line has set into the dataclass fields of the same names."""
        assert dataclasses.is_dataclass(record)
        vars(record).update(self.only(*vars(record)))
        return record

    def store(self, row: Option | Word, attribute: str, value: Any, is_list: bool) -> None:
        value = row.check(row.name, value) if row.check else value
        setattr(self, attribute, [*getattr(self, attribute), value] if is_list else value)
        self.passed.append(attribute)


def alternatives(words: Iterable[str], conjunction: str = "or") -> str:
    *first, last = words
    return "%s %s %s" % (", ".join(first), conjunction, last) if first else last


def suggestion(word: str, known: Iterable[str]) -> str:
    import difflib  # only an error pays for it
    names = {name.lstrip("-"): name for name in known}
    near = difflib.get_close_matches(word.lstrip("-"), names, 1, 0.7)
    return "; did you mean %s?" % names[near[0]] if near else ""


def is_option(command: Command, word: str) -> bool:
    if command.abbreviations and re.fullmatch(r"-[0-9.]+|-[^=]* .*", word):
        return False
    return word.startswith("-") and word != "-"


def find_option(command: Command, known: dict[str, Option], name: str) -> Optional[Option]:
    if name in known or not command.abbreviations or len(name) < 3:
        return known.get(name)
    found = [option for option in known.values() if option.name.startswith(name)]
    found = [option for option in found if not option.yields] or found
    if len(found) > 1:
        raise Usage("%s is ambiguous; it can mean %s" % (name, alternatives(o.name for o in found)))
    return found[0] if found else None


def verb_position(command: Command, arguments: list[str]) -> Optional[int]:
    """Returns the index of the first word that is neither an option nor the value of one."""
    known = {option.name: option for option in command.all_options()}
    words = enumerate(arguments)
    for at, word in words:
        if not is_option(command, word):
            return at
        option = find_option(command, known, word)
        if option and option.value:
            next(words, None)
    return None


def take_verb(command: Command, arguments: list[str]) -> tuple[Given, list[str]]:
    if not command.has_verbs:
        return Given(command.verbs[0], ""), list(arguments)
    at = verb_position(command, arguments)
    names = alternatives(verb.name for verb in command.verbs)
    if at is None or not arguments[at]:
        raise Usage("a command is missing: " + names)
    word = arguments[at]
    verb = command.verb(word)
    if verb is None:
        near = suggestion(word, (name for verb in command.verbs for name in verb.spellings))
        raise Usage("unknown command '%s'%s" % (word, near or "; use " + names))
    return Given(verb, word if verb.choices else verb.name), arguments[:at] + arguments[at + 1:]


def unknown_option(command: Command, given: Given, name: str) -> Usage:
    others = [verb.name for verb in command.verbs if name in command.options_of(verb)]
    if others:
        return Usage("%s is valid only with %s" % (name, alternatives(others, "and")))
    return Usage("%sunknown option '%s'%s" % (given.verb and given.verb + ": ", name,
                                              suggestion(name, command.options_of(given.row))))


def take_option(command: Command, given: Given, word: str, rest: list[str]) -> None:
    name, equals, value = word.partition("=")
    option = find_option(command, command.options_of(given.row), name)
    if option is None:
        raise unknown_option(command, given, name)
    if not option.value:
        if equals:
            raise Usage("%s takes no value" % option.name)
        given.store(option, option.attribute, True, False)
        return
    if not equals:
        # The commands that exit with 2 have never taken another option as a value.
        if not rest or (command.usage_exit == 2 and re.fullmatch(r"--\S*", rest[0])):
            raise Usage("%s needs a value" % option.name)
        value = rest.pop(0)
    given.store(option, option.attribute, value, option.repeat or option.several)
    while option.several and rest and not is_option(command, rest[0]):
        given.store(option, option.attribute, rest.pop(0), True)


def take_words(given: Given, words: list[str]) -> None:
    for row in given.row.words:
        if row.missing and not words:
            raise Usage("%s is missing" % row.missing)
        count = len(words) if row.repeat else 1
        for word in words[:count]:
            given.store(row, row.dest, word, row.repeat)
        words = words[count:]
    if words:
        forms = " ".join(row.name for row in given.row.words) or "only options"
        raise Usage("unexpected argument '%s'; %s takes %s" % (
            words[0], given.verb or "the command", forms))


def parse(command: Command, arguments: list[str]) -> Given:
    """Raises Usage if the command line is invalid."""
    if command.empty and not arguments:
        raise Usage(command.empty)
    given, rest = take_verb(command, arguments)
    own = command.options_of(given.row).values()
    for option in (*command.all_options(), *own):
        setattr(given, option.attribute, [] if option.repeat or option.several else
                option.default if option.value else False)
    for row in given.row.words:
        setattr(given, row.dest, [] if row.repeat else None)
    words: list[str] = []
    while rest:
        word = rest.pop(0)
        if word == "--":
            words, rest = words + rest, []
        elif is_option(command, word):
            take_option(command, given, word, rest)
        else:
            words.append(word)
    take_words(given, words)
    for option in own:
        if option.required and not getattr(given, option.attribute):
            raise Usage("%s %s is missing" % (option.name, option.value))
    for option in own:
        if callable(option.default) and option.attribute not in given.passed:
            setattr(given, option.attribute, option.default())
    return given


def run(command: Command, arguments: list[str]) -> int:
    """Returns the exit code."""
    try:
        given = parse(command, arguments)
    except Usage as e:
        complain(str(e))
        return command.usage_exit if arguments else command.empty_exit
    request_json("json" in given.passed or "quiet" in given.passed)
    function = function_of(given.row.run)
    code = function_of(command.around)(function, given) if command.around else function(given)
    return int(code or 0)
