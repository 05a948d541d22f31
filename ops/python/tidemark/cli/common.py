"""common.py: the options that several commands share."""
from tidemark import admin, options
from tidemark.cli.table import Check, Option
from tidemark.messages import Usage

ADMIN_HELP = """The server's admin port, https://HOST:PORT for its TLS port, or the path of its
    Unix socket (default: the socket of the installed service if it %s, otherwise
    127.0.0.1:1080). Without a token, you must be root or the server's user on the server's
    machine."""
ADMIN = Option("--admin", "HOST:PORT", ADMIN_HELP % "exists", default=admin.usual)
RUNNING_ADMIN = Option("--admin", "HOST:PORT", ADMIN_HELP % "is running", options.admin_or_empty,
                       "")
TOKEN = Option("--token", "FILE", """The file with an API token (see ops/token). From another
               machine, use it with the TLS port: --admin https://HOST:PORT.""", default="")
YES = Option("--yes", "", """Do not ask for confirmation. The command asks only if stdin and stdout
             are a terminal.""", yields=True)
INSECURE = Option("--insecure", "", "Do not verify TLS certificates.")
IMAP_DEFAULT = "127.0.0.1:143"
IMAP_SERVER = Option("--server", "HOST:PORT", """The IMAP address of the running node (default:
                     that of the node at --admin).""", default=IMAP_DEFAULT)
TRIAL_DIRECTORY = "tidemark-data"  # of ops/run
BACKUP_DIRECTORY = "/var/backups/tidemark"
BACKUPS = Option("--from", "DIR", """The directory that ops/backup wrote (default:
                 /var/backups/tidemark).""", default=BACKUP_DIRECTORY, dest="source")
CONFIG = Option("--config", "FILE", """Tidemark's configuration (default:
                /etc/tidemark/tidemarkd.yaml).""", default="/etc/tidemark/tidemarkd.yaml")
STATUS_DISPLAY = (
    Option("--quiet", "", "The same as --json."),
    Option("--watch", "", "Refresh the display every 2 seconds until you press Ctrl-C."),
    Option("--html", "FILE", """Collect metrics from the nodes, then write an HTML page with
           the status and the same graphs as the Grafana dashboard."""),
    Option("--seconds", "N", "How long --html collects metrics (default: 30 seconds).",
           options.seconds))


def mapping(left: str, meanings: tuple[str, ...]) -> Check:
    def check(option: str, value: str) -> tuple[str, str]:
        key, equals, meaning = value.rpartition("=")
        if not equals or meaning.strip().lower() not in meanings:
            raise Usage("%s: expected %s=MEANING with one of these meanings: %s"
                        % (option, left, ", ".join(meanings)))
        return key.strip(), meaning.strip().lower()
    return check


def list_options(*meanings: str) -> tuple[Option, ...]:
    """Returns the options of list_rules.py, for an import whose columns have these meanings."""
    return (
        Option("--column", "HEADING=MEANING", """The meaning of the list's column with this
               heading or number: %s, active (yes means active), disabled (yes means disabled) or
               ignore. It can be repeated.""" % ", ".join(meanings),
               mapping("HEADING", (*meanings, "active", "disabled", "ignore")), repeat=True,
               yields=True),
        Option("--status", "VALUE=MEANING", """The meaning of a value in a status column: active
               or disabled. The VALUE * stands for all unknown ones. It can be repeated.""",
               mapping("VALUE", ("active", "disabled")), repeat=True, yields=True),
        Option("--strict", "", """Import nothing if the list has any unknown column, a masked
               password, or a password that three accounts share.""", yields=True),
        Option("--dry-run", "", """Change nothing, and report how each line of the list is read.
               The JSON then has "dry_run":true. The server may still refuse a line later.""",
               yields=True))
