"""output.py: prints the result of a command: as text in a terminal, and as JSON for a script or
with --json. Every verb that has JSON to print without --json goes through print_result()."""
from __future__ import annotations

import json
import sys
from typing import Any, Callable, Union

from tidemark.messages import Trouble, agrees, as_called, print_json
from tidemark.terminal import Terminal, clean, clean_json

# A sentence, or a function that turns the result into lines and cleans what it takes from it.
Text = Union[str, Callable[[Terminal, Any], list[str]]]
REPORTED = ""  # the text of a command that has already reported its result on stderr

is_json_requested = False


def request_json(is_requested: bool) -> None:
    global is_json_requested
    is_json_requested = is_requested


def wants_text() -> bool:
    return sys.stdout.isatty() and not is_json_requested


def is_interactive() -> bool:
    """Returns false in a script, which redirects stdin or stdout."""
    return sys.stdin.isatty() and sys.stdout.isatty()


def confirm_deletion(is_confirmed: bool, question: Callable[[], str],
                     refusal: str = "nothing was deleted") -> None:
    """Asks in a terminal, and raises Trouble unless the user agrees. An empty question means that
    nothing would be lost."""
    if is_interactive() and not is_confirmed and (text := question()) and not agrees(text):
        raise Trouble(refusal)


def print_sentence(sentence: str) -> None:
    """Prints only in a terminal, for a verb whose scripts get no output."""
    if sentence and wants_text():
        print(clean(as_called(sentence)), flush=True)


def print_result(result: dict[str, Any] | str, text: Text) -> None:
    """A `result` that is a string is already encoded, and keeps its released formatting."""
    if not wants_text():
        if not isinstance(result, str):
            print_json(result)
        elif encoded := result.rstrip("\n"):
            print(clean_json(encoded), flush=True)
    elif isinstance(text, str):
        print_sentence(text)
    else:
        terminal = Terminal(sys.stdout)
        terminal.show(text(terminal, json.loads(result) if isinstance(result, str) else result))
