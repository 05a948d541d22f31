"""The table of ops/trace."""
from tidemark.cli.common import ADMIN, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "show what happened to an account's messages, and which client or filter did it",
    (Verb("", "", "trace.tracing:run",
          """For each message, the command shows when it arrived, which MTA delivered it, and
          which line of which Sieve script acted on it. It then lists the clients that marked
          the message as read, or flagged, moved, copied or deleted it, with their IP
          addresses. The last line names the folders that contain the message now. The command
          also lists messages that were discarded, rejected, deferred or sent by JMAP, and
          folders that were deleted or renamed. It names the cause of logins that failed because
          the client chose SCRAM.

          The configuration option history.days sets how long the server keeps the account
          history. The exit code is 1 if no message or folder matches.""",
          (Word("ACCOUNT", "account", "the account name"),),
          (Option("--search", "WORDS", """Show messages that have all these words, in any order
                  and case, in their subject, sender's name, addresses, IDs or folders.""",
                  default=""),
           Option("--message-id", "ID", "Show the message with this Message-ID.", default=""),
           Option("--subject", "TEXT", """Show messages whose subject contains the words of
                  TEXT, in any order and case.""", default=""),
           Option("--folder", "NAME", "Show messages that are or were in this folder.",
                  default=""),
           Option("--address", "TEXT", """Show messages whose sender's name, From address,
                  envelope sender or envelope recipient contains the words of TEXT.""", default=""),
           Option("--since", "TIME", """Show only messages with an event since TIME, such as
                  90min, 12h, 3d or "yesterday 14:00" (default: the whole account history if
                  you select messages with one of the options above, otherwise 1d)."""),
           ADMIN,
           TOKEN),
          """With --json, the output is {"account":..,"since":..,"mails":[{"subject":..,
          "steps":[..],"folders":[..]},..],"folder_steps":[..],"attempts":[..]}, with
          "failed_logins":[..] if there are any.""",
          forms=("ACCOUNT [--message-id ID | --subject TEXT | --folder NAME] [option]...",)),),
    usage_exit=2, abbreviations=True)
