"""table.py: the types of the command table, which is in commands/.

A new verb is one Verb and the function that it names. A new command is a module in commands/ and a
script in ops/ that calls `start`.

In help texts, an empty line separates paragraphs, and a line that begins with "- " starts a list
item. Other white space is insignificant.
"""
from __future__ import annotations

import importlib
import os
import re
from dataclasses import dataclass, replace
from typing import Any, Callable, Optional

# Takes the name of an option or word and its value. Returns the converted value, or raises Usage.
Check = Callable[[str, str], Any]


@dataclass(frozen=True)
class Option:
    name: str
    value: str  # what the help calls the value; empty for a flag
    help: str  # empty: the option is accepted, but not shown
    check: Optional[Check] = None
    default: Any = None  # a function is called once the command line is known to be valid
    dest: str = ""  # the attribute that receives the value, if it is not named like the option
    required: bool = False
    repeat: bool = False  # the values are collected in a list
    several: bool = False  # as repeat, and all words up to the next option are values
    # Loses an ambiguous abbreviation. Set it on a new option of a command with abbreviations, so
    # that the released abbreviations of the other options keep their meaning.
    yields: bool = False

    @property
    def attribute(self) -> str:
        return self.dest or self.name[2:].replace("-", "_")


@dataclass(frozen=True)
class Word:
    """A positional argument."""
    name: str
    dest: str
    missing: str = ""  # what the error calls it if it is missing; empty: it is optional
    check: Optional[Check] = None
    repeat: bool = False  # takes all remaining words, as a list


@dataclass(frozen=True)
class Verb:
    name: str  # empty for a command without verbs
    summary: str
    # "module:function" below the package. It receives the Given, and returns the exit code or None.
    run: str
    text: str = ""
    words: tuple[Word, ...] = ()
    options: tuple[Option, ...] = ()
    json: str = ""  # describes the JSON output; only a verb that has one accepts --json
    aliases: tuple[str, ...] = ()
    forms: tuple[str, ...] = ()  # the usage lines, if one generated line cannot express them
    choices: tuple[str, ...] = ()  # the words that select this verb, if `name` only describes them

    @property
    def spellings(self) -> tuple[str, ...]:
        return self.choices or (self.name, *self.aliases)


JSON = Option("--json", "", "Print JSON on stdout. Without it, a terminal gets only text.",
              yields=True)


@dataclass(frozen=True)
class Command:
    summary: str
    verbs: tuple[Verb, ...]
    text: str = ""
    options: tuple[Option, ...] = ()  # of all verbs
    # "module:function" that is called with the verb's function and the Given, to prepare its call.
    around: str = ""
    # The exit codes for an invalid command line. They differ because they are released.
    usage_exit: int = 1
    empty_exit: int = 1  # if there is no argument at all
    empty: str = ""  # the error if there is no argument, although none is required by itself
    abbreviations: bool = False  # a unique prefix selects an option
    name: str = ""  # set by load()

    @property
    def has_verbs(self) -> bool:
        return bool(self.verbs[0].name)

    def verb(self, word: str) -> Optional[Verb]:
        return next((verb for verb in self.verbs if word in verb.spellings), None)

    def options_of(self, verb: Verb) -> dict[str, Option]:
        found: dict[str, Option] = {}
        for option in (*verb.options, *[JSON] * bool(verb.json), *self.options):
            found.setdefault(option.name, option)
        return found

    def all_options(self) -> list[Option]:
        return [option for verb in self.verbs for option in self.options_of(verb).values()]


def load(name: str) -> Command:
    command: Command = importlib.import_module("tidemark.cli.commands." + name).COMMAND
    return replace(command, name=name)


def command_names() -> list[str]:
    files = os.listdir(os.path.join(os.path.dirname(__file__), "commands"))
    return sorted(file[:-3] for file in files if re.fullmatch(r"[a-z]+\.py", file))


def commands() -> dict[str, Command]:
    return {name: load(name) for name in command_names()}


def function_of(reference: str) -> Any:
    """Imports "module:function" or "module:Class.method"."""
    module, _, path = reference.partition(":")
    found: Any = importlib.import_module("tidemark." + module)
    for name in path.split("."):
        found = getattr(found, name)
    return found
