"""The table of ops/import."""
from dataclasses import replace

from tidemark import options
from tidemark.cli.common import ADMIN, IMAP_SERVER, INSECURE, TOKEN, list_options
from tidemark.cli.table import Command, Option, Verb, Word

SOURCES = """The source of the mail, in one of four forms:
    - dovecot: the Dovecot on this machine, with any mailbox format. No passwords are needed.
      dovecot:FILE names Dovecot's configuration file.
    - maildir:/path/%u: mail files that Dovecot wrote; Dovecot need not be running. mdbox:,
      sdbox: and mbox: work the same way. %u is the account name, %n its local part and %d its
      domain.
    - HOST[:PORT]: any IMAP server, with STARTTLS.
    - imaps://HOST[:PORT]: any IMAP server, with implicit TLS."""

COMMAND = Command(
    "migrate mail from another server, without making clients download it again",
    (Verb("", "", "migrate.command:main",
          """Each account becomes a copy of the account with the same name on the source
          server. The command copies mailboxes, messages with their UIDs, flags, keywords and
          dates, subscriptions, special-use attributes and Sieve scripts. A client that used
          the source server keeps its cache and downloads nothing again.

          You can run the command as often as you like while the source server is in use. Each
          run copies the changes since the previous run, including expunges, renames and
          deletions. Run it one last time after the source server has stopped accepting mail
          and logins, and then let the users log in to Tidemark. Until then, do not change the
          accounts in Tidemark.

          The command needs one password for the master user, or for all accounts that have no
          password in the list. It takes this password from $IMAP_PASSWORD. If that variable is
          not set, it prompts for the password or reads one line from stdin.

          Sieve scripts are copied unchanged, unless clients see different folder names in
          Tidemark than on the source server. In that case, the folder names in the scripts are
          converted: "INBOX.Lists.Old" becomes "Lists/Old". A script that does not compile in
          Tidemark is reported as a problem, and is stored commented out under the name "NAME
          (not valid here)".

          The command reports problems per account, with advice, and continues with the other
          accounts. Run it again to retry the items that could not be copied. The exit code is
          0 if there were no problems.""", (Word("NAME", "names", repeat=True),),
          (Option("--from", "SOURCE", SOURCES, dest="source", required=True),
           Option("--list", "FILE", """Read the accounts from FILE, one per line: NAME, or
                  NAME,OLD-NAME,PASSWORD with the login name and password on the source server.
                  Tabs, semicolons and | also work as separators, and a heading row can name
                  the columns."""),
           *list_options("name", "old", "password", "domain"),
           Option("--master", "NAME", """Log in to the source server as the master user NAME:
                  as ACCOUNT*NAME or, if the server refuses that, by SASL PLAIN with the
                  account as authorization identity."""),
           Option("--separator", "C", """The character between the account and the master user
                  (default: *)."""),
           Option("--oauth-file", "FILE", """Log in with the OAuth access token in FILE, which
                  is read again for each login. FILE may contain %u, %n and %d.""", yields=True),
           Option("--oauth-command", "CMD", """Log in with the token that this shell command
                  prints. It runs for each login, with the login name in $IMAP_USER. The token
                  may be in JSON, as access_token.""", yields=True),
           Option("--auth", "MECHANISM", """Use only login, plain, xoauth2 or oauthbearer
                  (default: what the server offers).""",
                  options.one_of("login", "plain", "xoauth2", "oauthbearer", fold=True),
                  yields=True),
           Option("--patience", "SECONDS", """How long an account waits for a source that
                  throttles it, without any progress, before it is left for the next run
                  (default: 600).""", options.integer, 600),
           Option("--exclude", "PATTERN", """Leave out these folders and their subfolders; what
                  has already arrived stays. Names are the source's, written as Lists/Old, and
                  * matches anything. This option and the next two can be repeated.""",
                  repeat=True),
           Option("--include", "PATTERN", """Import these folders in spite of --exclude, or
                  although they are Exchange's calendar, contacts and tasks, which an account's
                  first import leaves out.""", repeat=True, yields=True),
           Option("--rename", "OLD=NEW", """Import a folder and its subfolders under another
                  name. OLD= moves the subfolders to the top level. The account remembers this;
                  OLD=OLD undoes it.""", repeat=True, yields=True),
           Option("--all-mail", "MODE", """What Gmail's All Mail contributes: rest, the
                  messages that no other folder has (the default of a first import), or full.
                  The account remembers this.""", options.one_of("rest", "full"), yields=True),
           Option("--no-size-limit", "", """Confirm that Gmail's setting "Folder size limits" is
                  off, although the largest folder has or had 1,000, 2,000, 5,000 or 10,000
                  messages.""", yields=True),
           Option("--without-all-mail", "", """Accept that Gmail hides All Mail, and with it the
                  archived messages. The import still deletes nothing.""", yields=True),
           Option("--create", "", """Create accounts that do not exist in Tidemark, with random
                  passwords. Those that the list disables are blocked."""),
           Option("--check", "", """Change no mail; count the messages independently of the
                  import, and compare the content, date and flags of each on both servers. With
                  Gmail, it resumes until it has succeeded once."""),
           Option("--repair", "", """Copy the messages that --check reports as missing or
                  different. A message keeps its UID if that UID is still available;
                  otherwise it gets a new UID, and the command reports that. Messages that
                  users have deleted or moved in Tidemark are not copied again."""),
           Option("--deleted", "", """With --repair: also copy messages that users have deleted
                  or moved in Tidemark."""),
           Option("--keep-truncated", "", "Accept messages that look truncated, unless empty."),
           Option("--names", "STYLE", """How clients see folder names in Tidemark: / (Lists/C),
                  . (Lists.C), INBOX/ or INBOX. (INBOX.Lists.C). The default is the style that
                  the source server reports, unless "tidemark account names" has set a style
                  for the account.""", options.one_of("/", ".", "INBOX/", "INBOX."),
                  dest="style"),
           Option("--jobs", "N", "The number of accounts to copy concurrently (default: 4).",
                  options.integer, 4),
           replace(IMAP_SERVER,
                   help="""The IMAP address of the Tidemark node (default: the one at --admin). You
                   can list several nodes of a cluster, separated by commas: if one node fails,
                   the import continues on the next. List their --sieve, --admin and --token
                   values in the same way and in the same order."""),
           Option("--sieve", "HOST:PORT", """Tidemark's ManageSieve address, needed if there
                  are Sieve scripts (default: port 4190 on the IMAP host; a Dovecot on that
                  machine may be using this port)."""),
           Option("--old-sieve", "HOST:PORT", """The ManageSieve address of a source IMAP
                  server (default: port 4190 on the source host, if that port answers)."""),
           ADMIN,
           TOKEN,
           INSECURE),
          """The last line on stdout is JSON:
          {"accounts":N,"folders":..,"messages":..,"added":..,"changed":..,
          "removed":..,"bytes":..,"scripts":..,"problems":[ACCOUNT,..],"source":..,"here":..,
          "missing":{REASON:N,..},"only_here":..,"uncounted_accounts":..}. The source has
          "source" messages and Tidemark has "here"; "missing" and "only_here" make up the
          difference. Accounts that failed early are not included. The last line on stderr
          states the same in words. A REASON is one of:
          - excluded, calendar_or_contacts: in a folder that is left out.
          - in_other_folders: in Gmail's All Mail, and imported into another folder.
          - unlisted, unreadable: the source counts the message, but does not list or return
            it.
          - not_storable: Tidemark can never accept the message.
          - needs_repair, not_copied: --repair or the next run copies it.
          - deleted_in_tidemark: a user has deleted or moved the copy.""",
          forms=("--from SOURCE [option]... NAME...", "--from SOURCE --list FILE [option]...")),),
    usage_exit=2, abbreviations=True)
