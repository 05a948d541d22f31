"""Started by ops/sieve, whose head explains the options."""
from __future__ import annotations

import sys

from tidemark.migrate.here import Here, Usage, main, options_of
from tidemark.imap import Lost, Refused
from tidemark.terminal import clean

NAMES = {"list": 1, "get": 2, "put": 2, "activate": 2, "delete": 2}  # the account is one


def print_script(script: bytes) -> None:
    """Writes the exact bytes to a file or a pipe, and a sanitized copy to a terminal."""
    if sys.stdout.isatty():
        text = script.decode(errors="replace").replace("\r\n", "\n")
        sys.stdout.write(clean(text, keep="\n\t"))
    else:
        sys.stdout.buffer.write(script)


def run() -> int:
    words = sys.argv[1:]
    end = words.index("--") if "--" in words else len(words)  # behind it are names alone
    options = options_of().parse_intermixed_args(words[:end])
    verb, *names = [*options.names, *words[end + 1:]] or [""]
    if verb not in NAMES:
        raise Usage("specify a command: list, get, put, activate or delete")
    if len(names) != NAMES[verb]:
        raise Usage("%s: expected an account name%s"
                    % (verb, "" if NAMES[verb] == 1 else " and a script name"))
    try:
        sieve = Here(options).scripts(names[0])
        if verb == "list":
            scripts = sieve.scripts()
            for name in scripts.texts:
                print(clean(name) + (" *" if name == scripts.active else ""))
        elif verb == "get":
            print_script(sieve.get(names[1]))
        elif verb == "put":
            sieve.put(names[1], sys.stdin.buffer.read())
        elif verb == "activate":
            sieve.activate(names[1])
        else:
            sieve.delete(names[1])
    except (Lost, Refused) as e:
        raise Usage(e) from e
    return 0


sys.exit(main(run))
