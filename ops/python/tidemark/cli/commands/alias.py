"""The table of ops/alias."""
from tidemark import options
from tidemark.cli.common import RUNNING_ADMIN, TOKEN, list_options
from tidemark.cli.table import Command, Option, Verb, Word

NAME = Word("NAME", "name", "the name of the alias")
TARGETS = Word("TARGET", "targets", "a target", options.words, repeat=True)
ABOUT = """An alias is an address whose mail is delivered to its targets. A TARGET is an
    account, another alias or an outside address. An alias has up to 100 targets, separated by
    blanks or commas. The accounts among them may send as the alias. Your MTA forwards to the
    outside addresses."""
WARNING = "The command warns about targets that receive no mail."

COMMAND = Command(
    "create, change, delete, list and import the aliases of a running server",
    (Verb("add", "create an alias", "aliases:add", ABOUT + " " + WARNING, (NAME, TARGETS),
          json='Prints {"name":..,"done":"added"}.'),
     Verb("set", "replace an alias's targets", "aliases:set_targets", ABOUT + " " + WARNING,
          (NAME, TARGETS), json='Prints {"name":..,"done":"changed"}.'),
     Verb("show", "show one alias", "aliases:show",
          "Prints a table if stdout is a terminal, and JSON otherwise.", (NAME,),
          json="""The JSON is {"name":..,"targets":[..],"deleted_targets":[..],"created":..,
          "dead_ends":[..],"problem":WHY}."""),
     Verb("delete", "delete an alias", "aliases:delete", "", (NAME,),
          json='Prints {"name":..,"done":"deleted"}.'),
     Verb("list", "list the aliases", "aliases:list_aliases",
          "Prints a table if stdout is a terminal, and JSON otherwise.", (),
          (Option("--domain", "DOMAIN", "Only the aliases of this domain.", options.domain),
           Option("--search", "TEXT", "Only the aliases whose names contain this text.")),
          """The JSON is
          {"aliases":[{"name":..,"targets":[..],"deleted_targets":[..],"created":..},..]}."""),
     Verb("import", "create aliases from a file", "aliases:import_file",
          """Reads a Postfix virtual table, /etc/aliases, or a table with the columns alias and
          targets; FILE is - for stdin. It reports each line that it cannot import, and then
          exits with 1.""", (Word("FILE", "file", "the file"),),
          (Option("--update", "", "Replace the targets of aliases that already exist."),
           Option("--domain", "DOMAIN", """The domain whose catch-all the name * is (default: that
                  of the other names, if they have only one).""", options.domain),
           *list_options("alias", "target", "domain")),
          'Prints {"added":N,"changed":N,"existing":N,"different":N,"skipped":N,"failed":N}.')),
    ABOUT + """

    A catch-all and a domain alias are settings of a domain; see ops/domain --help.""",
    (RUNNING_ADMIN, TOKEN), around="aliases:call")
