"""The table of ops/export."""
from dataclasses import replace

from tidemark import options
from tidemark.cli.common import ADMIN, IMAP_SERVER, INSECURE, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "export accounts as Maildirs that Dovecot can use",
    (Verb("", "", "migrate.exporting:main",
          """Messages keep their UIDs, flags, keywords and dates. Mailboxes keep their
          UIDVALIDITY, UIDNEXT, HIGHESTMODSEQ and subscriptions. Clients that used Tidemark can
          therefore keep their caches. If you run the command again, it writes only the changes
          since the previous run.

          Sieve scripts are written as sieve/*.sieve and .dovecot.sieve. If the target
          directory is named Maildir, the scripts are placed in its parent directory; otherwise
          they are placed in the target directory itself.

          Dovecot can use the exported Maildir directly (mail_location or mail_path), or
          convert it to another format with doveadm backup -R -u NAME maildir:/path/NAME.

          Dovecot's doveadm must be installed, because the command uses it to set
          HIGHESTMODSEQ. After the switch to Dovecot, clients fetch all flags once, so that
          clients that were offline miss no changes.

          The Maildir format has two limitations. Dots in mailbox names are replaced by "_",
          and a mailbox can have at most 26 keywords.

          The command reports problems per account and continues with the other accounts. The
          exit code is 0 if there were no problems.""", (Word("NAME", "names", repeat=True),),
          (Option("--to", "maildir:PATH", """The target directory. %u is the account name, %n
                  its local part and %d its domain. The files get the same owner as the
                  directory. If the directory does not exist or belongs to root, the owner of
                  the nearest parent that does not belong to root is used. Nothing is written
                  to a Maildir that contains mail from another source.""", required=True),
           Option("--list", "FILE", """Read the accounts from FILE, one per line: NAME, or
                  NAME,NEW-NAME to export the account under a different name."""),
           Option("--jobs", "N", "The number of accounts to export concurrently (default: 4).",
                  options.integer, 4),
           replace(IMAP_SERVER,
                   help="""The IMAP address of the Tidemark node (default: the one at --admin). You
                   can list several nodes, as for ops/import."""),
           Option("--sieve", "HOST:PORT", """The node's ManageSieve address, needed if there
                  are Sieve scripts (default: port 4190 on the IMAP host)."""),
           ADMIN,
           TOKEN,
           INSECURE), 'The last line on stdout is JSON, as for ops/import up to "problems".',
          forms=(
              "--to maildir:/path/%u [option]... NAME...",
              "--to maildir:/path/%u --list FILE [option]...")),), usage_exit=2,
    abbreviations=True)
