"""Markdown for the generated pages."""
import re
import textwrap

WIDTH = 120
CODE_SPAN = re.compile(r"(`[^`]*`)")


def escape(text: str) -> str:
    """Protects the characters of a help text that Markdown would interpret outside code spans."""
    parts = CODE_SPAN.split(" ".join(text.split()))
    parts[::2] = [re.sub(r"([\\*<|])", r"\\\1", part) for part in parts[::2]]
    return "".join(parts)


def paragraph(markdown: str) -> str:
    """Wraps a paragraph. A code span stays on one line, so that a search finds it."""
    joined = CODE_SPAN.sub(lambda m: m[0].replace(" ", "\0"), " ".join(markdown.split()))
    wrapped = textwrap.fill(joined, WIDTH, break_long_words=False, break_on_hyphens=False)
    return wrapped.replace("\0", " ")


def item(markdown: str) -> str:
    return "- " + paragraph(markdown).replace("\n", "\n  ")


def anchor(heading: str) -> str:
    """Returns the name by which a link refers to a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def link(heading: str) -> str:
    return "[%s](#%s)" % (heading, anchor(heading))


def table(heads: list[str], rows: list[list[str]]) -> str:
    lines = ["| %s |" % " | ".join(row) for row in [heads, *rows]]
    lines.insert(1, "|---" * len(heads) + "|")
    return "\n".join(lines)


def notice(source: str) -> str:
    return "<!-- Generated from %s by tests/lint/reference --fix. Do not edit. -->\n\n" % source


def page(title: str, source: str, blocks: list[str]) -> str:
    return notice(source) + "\n\n".join(["# " + title, *blocks]) + "\n"
