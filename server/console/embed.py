#!/usr/bin/python3
"""embed.py OUTPUT FILE...: writes the files as the rows of the table in files.c. Files of other
types, such as an editor's backups, are skipped."""
import sys
from pathlib import Path

TYPES = {".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
         ".js": "text/javascript; charset=utf-8", ".json": "application/json",
         ".svg": "image/svg+xml", ".png": "image/png"}
LINE_BYTES = 1000
ESCAPES = ["\\%03o" % byte for byte in range(256)]


def row(path: Path) -> str:
    data = path.read_bytes()
    lines = ("".join(ESCAPES[byte] for byte in data[at:at + LINE_BYTES])
             for at in range(0, len(data), LINE_BYTES))
    return '{ "/%s", "%s", %d,\n"%s" },\n' % (path.name, TYPES[path.suffix], len(data),
                                              '"\n"'.join(lines))


Path(sys.argv[1]).write_text("".join(row(path) for path in map(Path, sys.argv[2:])
                                     if path.suffix in TYPES))
