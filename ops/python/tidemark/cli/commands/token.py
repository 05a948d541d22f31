"""The table of ops/token."""
from dataclasses import replace

from tidemark.cli.common import ADMIN
from tidemark.cli.table import Command, Option, Verb, Word

FILE_TOKENS = "A node can also have tokens in a file of its own, which are valid only there."
BOTH = """Without --admin and --data, the command covers both the cluster and the token file of
    the installed service."""
NAME = Word("NAME", "name", "the name of the token")

COMMAND = Command(
    "manage the tokens that give programs on other machines access to the admin API",
    (Verb("add", "generate a token", "tokens:add_token",
          """Generates a token and prints it. You cannot display it again, because the server
          stores only its hash. The server logs NAME with each change that is made with the
          token. RIGHTS is one of:
          - read: Read-only access to accounts, the cluster status and metrics.
          - domain:example.org: Permission to create, change and delete the accounts of this
            domain.
          - all: Full access to the admin API.

          The token is stored in the cluster. It is valid on all nodes immediately, until you
          remove it or delete its domain.

          """ + FILE_TOKENS + """ The command uses that file with --data or --given, while the
          service is not running, and until an upgrade from a release before 0.11.0 is
          finalized.""", (NAME, Word("RIGHTS", "rights", "RIGHTS")),
          (Option("--given", "", """Read an existing token from stdin, and add it to the token
                  file."""),),
          """With --json, the output is
          {"name":..,"rights":..,"stored":"cluster"|"file","token":..}. With --given, "token"
          is null."""),
     Verb("list", "list the tokens and their rights", "tokens:list_tokens",
          BOTH + " On a terminal, it also shows each token's creator and last use.", (),
          (Option("--domain", "DOMAIN", "List only the tokens of this domain."),),
          """With --json, the output is
          {"tokens":[{"name":..,"rights":..,"stored":"cluster"|"file"},..]}. A token of the
          cluster also has the other keys that GET /tokens returns."""),
     Verb("delete", "delete a token", "tokens:delete_token", BOTH, (NAME,),
          json='With --json, the output is {"name":..,"done":"deleted"}.', aliases=("remove",))),
    "Tokens are stored in the cluster. " + FILE_TOKENS,
    (replace(ADMIN, default=""),
     Option("--token", "FILE", """The file with a token that has the right `all`. From another
            machine, use it with the TLS port: --admin https://HOST:PORT.""", default=""),
     Option("--data", "DIR", "Use only the token file in this data directory.")),
    around="tokens:call", usage_exit=2, empty_exit=2)
