"""options.md, from the commented example that `tidemarkd --print-config` prints."""
import dataclasses
import itertools
import re
from collections.abc import Iterator

from docgen import markup

RELOADED = " Applied on reload (SIGHUP)."
REQUIRED = " Required."
SETTING = re.compile(r"( *)(#?)([a-z][a-z0-9-]*):(?: (.+))?")
QUOTED_VALUE = re.compile(r"(?<!\w)'([a-z-]+)'(?!\w)")
CHOICES = re.compile(r"[^ ,]+(, [^ ,]+)+")


@dataclasses.dataclass
class Option:
    path: str
    meaning: str
    allowed: str
    value: str  # the default, or an example if there is none
    has_default: bool
    is_required: bool
    is_reloadable: bool

    @property
    def section(self) -> str:
        return self.path.rpartition(".")[0] or "Top level"


def parse(example: str) -> Iterator[Option]:
    """Yields the options of the example. Each is a comment, followed by a setting."""
    groups: list[str] = []
    comment: list[str] = []
    for line in example.splitlines():
        if line.startswith("#  "):  # in a section that is commented out as a whole
            line = line[1:]
        setting = SETTING.fullmatch(line)
        if setting is None:
            comment = comment + [line.strip()[2:]] if line else []
            continue
        indent, off, key, value = setting.groups()
        path = groups[:len(indent) // 2] + [key]
        if value is None:
            groups = path
        else:
            meaning, found, facts = " ".join(comment).rpartition(" Allowed: ")
            assert found, "the comment of %s names no allowed values" % key
            allowed = facts.removesuffix(RELOADED).removesuffix(REQUIRED).removesuffix(".")
            yield Option(".".join(path), meaning, allowed, value, not off and REQUIRED not in facts,
                         REQUIRED in facts, RELOADED in facts)
        comment = []


def describe(option: Option) -> list[str]:
    default = "`%s`" % option.value
    if not option.has_default:
        default = "%s. Example: %s" % ("none, required" if option.is_required else "unset", default)
    allowed = option.allowed
    if CHOICES.fullmatch(allowed):
        allowed = ", ".join("`%s`" % choice for choice in allowed.split(", "))
    return ["### " + option.path,
            markup.paragraph(markup.escape(QUOTED_VALUE.sub(r"`\1`", option.meaning))),
            "- Values: %s\n- Default: %s\n- A change needs a %s." % (
                markup.escape(allowed), default, "reload" if option.is_reloadable else "restart")]


def render(example: str, paths: list[str]) -> str:
    """`paths` names all options of the server, so that the parser cannot drop one unnoticed."""
    options = list(parse(example))
    assert [o.path for o in options] == paths, "the format of --print-config has changed"
    sections = [(name, list(rows))
                for name, rows in itertools.groupby(options, lambda o: o.section)]
    blocks = [markup.paragraph("""
        These are the options of `/etc/tidemark/tidemarkd.yaml`. A name such as `auth.iterations`
        means the key `iterations` in the section `auth`. Size units are powers of 1024, and `m` in
        a duration means minutes. The section `cluster` is optional: without it, the node runs
        standalone. See [Configuration](../install.md#configuration) for how to check and apply a
        change."""), markup.paragraph(", ".join(markup.link(name) for name, _ in sections))]
    for name, rows in sections:
        blocks += ["## " + name, *(block for option in rows for block in describe(option))]
    return markup.page("Configuration options", "the option table in server/config", blocks)
