"""The entry point of the scripts in ops/.

usage: python3 -m tidemark.cli COMMAND [ARGUMENT]...
       python3 -m tidemark.cli --help | --unknown WORD | --complete [WORD]...
"""
from __future__ import annotations

import sys
from contextlib import suppress
from itertools import takewhile
from typing import Optional

from tidemark import messages, option_variables
from tidemark.cli.parser import run, suggestion, verb_position
from tidemark.cli.table import Command, Verb, command_names, load


def named_verb(command: Command, arguments: list[str]) -> Optional[Verb]:
    if not command.has_verbs:
        return command.verbs[0]
    with suppress(messages.Usage):
        at = verb_position(command, arguments)
        return None if at is None else command.verb(arguments[at])
    return None


def completions(words: list[str]) -> list[str]:
    """Returns what can follow the words. It is empty before an option's value, where the shell
    offers files."""
    if words in ([], ["help"]):
        from tidemark.cli.help import script_summaries
        return [*script_summaries(), *["help"] * (not words)]
    is_help = words[0] == "help"
    name, *arguments = words[is_help:]
    if name not in command_names():
        return []
    command = load(name)
    verb = named_verb(command, arguments)
    known = command.options_of(verb).values() if verb else command.all_options()
    if any(option.value and [option.name] == arguments[-1:] for option in known):
        return []
    if verb is None:
        return [word for one in command.verbs for word in one.choices or [one.name]] + ["--help"]
    return [] if is_help else [*(option.name for option in known if option.help), "--help"]


def execute(command: Command, arguments: list[str]) -> int:
    if {"-h", "--help"} & set(takewhile(lambda word: word != "--", arguments)):
        from tidemark.cli.help import help_text
        print(help_text(command, named_verb(command, arguments)))
        return 0
    option_variables.hide()
    return run(command, arguments)


def main() -> int:
    name, *arguments = sys.argv[1:]
    if name == "--complete":
        sys.stdout.writelines(word + "\n" for word in completions(arguments))
    elif name == "--help":
        from tidemark.cli.help import overview
        print(overview())
    elif name == "--unknown":
        raise messages.Usage("unknown command '%s'%s" % (
            arguments[0], suggestion(arguments[0], command_names())))
    else:
        return execute(load(name), arguments)
    return 0


if __name__ == "__main__":
    messages.run(main)
