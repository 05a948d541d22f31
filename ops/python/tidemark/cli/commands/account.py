"""The table of ops/account."""
from dataclasses import replace

from tidemark import options
from tidemark.account import values
from tidemark.cli.common import RUNNING_ADMIN, TOKEN, YES, list_options
from tidemark.cli.table import Command, Option, Verb, Word

NAME = Word("NAME", "name", "the name of the account", options.nonempty)
DONE = 'Prints {"name":..,"done":"%s"}.'
DRY_RUN = Option("--dry-run", "", "Only list the accounts.")
CHANGED = DONE % "changed"
WITHOUT_LIST = """Without %s, the command shows the current ones in a terminal. If stdin or stdout
    is not a terminal, as in a script or a pipe, it removes them like --clear."""
SPECIAL_LIMITS = """SIZE and N may also be "none" (no limit) or "default" (the value in the
    server's configuration)."""
PASSWORD_INPUT = """Prompts for the password, or reads it as one line from stdin (ops/account
    add joe <FILE)."""
SECRET = (
    Option("--hash", "", """The input is a password hash from another server, such as
           {SHA512-CRYPT}$6$.."""),
    Option("--no-password", "", """Store no password. Either password logins fail, or an
           external authentication server checks the password."""),
    Option("--password", "P", """Use this password instead of prompting. Every user of this
           machine can read it while the command runs."""))
QUOTA = (
    Option("--storage", "SIZE", """The maximum total size of the account's messages, such as
           500M, 5GB or 1.5G (K, M, G and T are powers of 1024).""", values.limit),
    Option("--messages", "N", """The maximum number of messages in all of the account's
           mailboxes together.""", values.limit),
    Option("--mailboxes", "N", "The maximum number of mailboxes.", values.limit))
SENDING = (
    Option("--per-hour", "N", """The maximum number of recipients per hour, "none" for no limit,
           or "default" for the configured one.""", values.limit),
    Option("--per-day", "N", "Like --per-hour, but per 24 hours.", values.limit),
    Option("--reset", "", "Clear the counts, so that mail can be sent again immediately."))
SENDING_JSON = """With --json, or if stdout is not a terminal, the command prints the response of
    the admin API."""
RATES = (
    Option("--commands", "N", """The maximum number of commands per second, averaged over one
           minute.""", values.limit),
    Option("--traffic", "SIZE", """The maximum amount of data that the clients send and receive
           per day.""", values.limit))
REVOKE_TOKENS = Option("--revoke-tokens", "", """Also revoke the admin tokens that the account has
                       created. Otherwise the command names them, and asks in a terminal.""",
                       yields=True)

COMMAND = Command(
    "create, change, delete and list the accounts of a running server, and set their quotas",
    (Verb("add", "create an account", "account.verbs:Account.add",
          PASSWORD_INPUT + " " + SPECIAL_LIMITS, (NAME,), SECRET + QUOTA + RATES, DONE % "added",
          aliases=("create",)),
     Verb("passwd", "change an account's password", "account.verbs:Account.passwd",
          PASSWORD_INPUT, (NAME,), SECRET, CHANGED),
     Verb("secure", "lock out an intruder who has an account's password",
          "account.verbs:Account.secure",
          """Generates a new password, and ends all application passwords, sessions, access
          tokens, push subscriptions and open submissions. It pauses forwarding, sending by
          filters, the vacation reply and recent shares, and shows what an intruder may have left.
          An account without a local password gets one only if you specify it.""", (NAME,),
          (Option("--ask-password", "", """Prompt for the new password, or read it from
                  stdin."""), SECRET[-1],
           Option("--remove-second-factor", "", "Also remove the account's second factor."),
           REVOKE_TOKENS),
          "With --json, the command prints the response of the admin API instead."),
     Verb("review", "show, remove or confirm what an intruder may have left",
          "account.verbs:Account.review",
          """Shows the account's forwarding, filters, vacation reply, Bcc and Reply-To addresses,
          signatures, retention periods, shares and second factor, after applying the options.
          The exit code is 1 if a part could not be read.""", (NAME,),
          (Option("--stop-forwarding", "", "Stop forwarding the account's mail."),
           Option("--stop-filters", "", "Deactivate the active Sieve script."),
           Option("--delete-filter", "SCRIPT", "Delete this Sieve script.", default=""),
           Option("--stop-vacation", "", "Turn off the vacation reply."),
           Option("--clear-identity", "ID", "Remove this JMAP identity's Bcc and Reply-To.",
                  default=""),
           Option("--clear-signature", "ID", "Remove this JMAP identity's signature.", default=""),
           Option("--stop-deleting", "FOLDER", "Keep this folder's messages forever.", default=""),
           Option("--unshare", "WHO", "Remove this user or group from the ACLs of all folders.",
                  default=""),
           Option("--confirm", "SETTING", "End the pause of forwarding, filters or vacation.",
                  repeat=True),
           Option("--confirm-share", "WHO", "End the pause of the shares with this user or group.",
                  repeat=True)),
          "With --json, the command prints the response of the admin API instead."),
     Verb("app-password", "list, create or revoke application passwords",
          "account.verbs:Account.app_password",
          """Lists the account's application passwords. An application password lets a client
          log in without knowing the account's main password.""", (NAME,),
          (Option("--new", "LABEL", """Create an application password and print it. It cannot
                  be displayed again."""),
           Option("--scope", "SCOPE", """Limit the new password to send-only or no-send, as
                  `account scope` limits an account.""", values.scope),
           Option("--revoke", "LABEL", """Delete this application password and end all sessions
                  of the account.""")),
          """Prints {"app_passwords":[{"name":LABEL,"scope":..,"created":..,"created_by":..,
          "last_used":..},..]}, or
          {"name":LABEL,"password":..} for a new password. last_used is accurate to the hour,
          and is null if the password was never used."""),
     Verb("import", "create accounts from a list, with their password hashes",
          "account.verbs:Account.import_list",
          """Creates the accounts listed in FILE (- means stdin), with their password hashes.
          FILE has one account per line, in one of these formats:
          - NAME:HASH[:..]: a Dovecot passwd-file, including its quotas, nologin, reason and
            allow_nets; or /etc/shadow, whose system users and users who cannot log in are
            skipped.
          - NAME,PASSWORD: a table from a spreadsheet or a database query, separated by commas,
            tabs, semicolons or |, such as docker-mailserver's postfix-accounts.cf. A heading
            row can name the columns, such as email, password, quota, domain and active. Passwords
            are read only below password, password hash, hash, pass, passwd, pwd, pw, crypt,
            userPassword, old password, source password, Passwort, Kennwort, mot de passe or
            contraseña, which [Required] may follow. Other headings need --column.
          - NAME: an account without a password, as printed by doveadm user '*'.

          HASH is in Dovecot's {SCHEME}.. notation, or in a format of crypt(3), Argon2 or
          Mailu. PASSWORD is such a hash, or plaintext if the table contains no hashes.
          Existing accounts are not changed, so you can repeat the import. The command reports
          each rejected line and imports the remaining lines.""",
          (Word("FILE", "name", "the name of the file", options.nonempty),),
          (Option("--scheme", "SCHEME", """The scheme of passwords without a {SCHEME} prefix,
                  such as PLAIN or PLAIN-MD5, like Dovecot's default_pass_scheme.""", default=""),
           Option("--update", "", """Also apply the passwords and settings in FILE to existing
                  accounts."""),
           *list_options("name", "password", "quota", "domain")),
          'Prints {"added":N,"changed":N,"existing":N,"failed":N}.'),
     Verb("rename", "give an account a new name", "account.verbs:Account.rename",
          """Gives an account a new name, also in another domain. No mail is moved, and clients
          download nothing again, but they must reconnect. The old name still receives mail and
          logs in.""",
          (Word("OLD", "name", "the name of the account", options.nonempty),
           Word("NEW", "new_name", "the new name", options.nonempty)),
          (Option("--release", "", "Also release the old name."),),
          'Prints {"name":NEW,"from":OLD,"done":"renamed"}.'),
     Verb("release", "free a former name", "account.verbs:Account.release",
          "Ends the use of a former name. The name is then free for a new account or an alias.",
          (Word("OLD", "name", "the former name", options.nonempty),), json=DONE % "released"),
     Verb("set-aside", "free a former user's name for a new user",
          "account.verbs:Account.set_aside",
          """Blocks an account, renames it to NEW (by default with .left-DATE, and a number if that
          name is taken), and releases its name. Its mail stays. An account is refused while its
          LDAP entry exists.""",
          (NAME, Word("NEW", "new_name", "", options.nonempty)), (REVOKE_TOKENS,),
          json='Prints {"name":NEW,"from":NAME,"done":"set aside"}.'),
     Verb("rebind", "bind an account to a recreated LDAP entry", "account.verbs:Account.rebind",
          """Binds an account to the LDAP entry that now has its name, whose user then reads its
          mail. It also ends a departure and a detachment. The exit status is 1 if an account was
          skipped.""",
          (replace(NAME, missing=""),),
          (Option("--all", "", """Rebind all accounts whose entries are missing, as after a change
                  of directory, except those whose users have left."""), DRY_RUN),
          'Prints {"rebound":[NAME,..],"skipped":{NAME:WHY,..},"dry_run":..}.'),
     Verb("detach", "make an account local", "account.verbs:Account.detach",
          """Ends an account's binding and departure. No external server then checks its password,
          renames it or locks it out, so it needs a local password.""", (NAME,),
          json=DONE % "detached"),
     Verb("confirm-departures", "accept that many LDAP entries are gone",
          "account.verbs:Account.confirm_departures",
          """Records the departure of every bound account whose LDAP entry is missing. Their
          sessions end and new mail is rejected, but the stored mail stays.""", (),
          (DRY_RUN, Option("--yes", "", "Do not ask for confirmation in a terminal.")),
          'Prints {"departed":[NAME,..],"dry_run":..}.'),
     Verb("delete", "delete an account and its mail", "account.verbs:Account.delete",
          """Removes an account and all of its mail. The nodes erase the data from their files
          within the time erasure.deadline (30 days by default).""", (NAME,),
          (YES, REVOKE_TOKENS), DONE % "deleted"),
     Verb("erase", "erase a deleted account from all nodes' files now",
          "account.verbs:Account.erase",
          """Erases a deleted account from the files of all nodes now, and waits until that is
          done. It rewrites most of the nodes' data, which can take hours, and also erases all
          other deleted accounts. It fails if a node stays unreachable. Existing backups are
          not changed.""", (NAME,),
          (Option("--earlier", "", """NAME belongs to a new account; erase the deleted accounts
                  that had the name."""),),
          """Prints {"name":..,"done":"erased","nodes":[ID,..]}, with "abandoned_backups":[DIR,..]
          if this machine has backups of replaced or reinstalled nodes."""),
     Verb("kick", "end an account's sessions", "account.verbs:Account.kick",
          "Ends all sessions of the account, on all nodes. The user can log in again.", (NAME,),
          json=DONE % "kicked"),
     Verb("groups", "show or set an account's groups", "account.verbs:Account.groups",
          """Sets the groups that the account belongs to. Users can share a mailbox with a
          group under the identifier "$GROUP". The account's sessions end, and its clients must
          log in again. """ + WITHOUT_LIST % "GROUP",
          (NAME, Word("GROUP", "lists", "", values.split, repeat=True)),
          (Option("--clear", "", "Remove the account from all groups."),),
          CHANGED + ' When it shows them, the JSON is {"name":..,"groups":[..]}.'),
     Verb("second-factor", "show or remove an account's second factor",
          "account.verbs:Account.second_factor",
          "Shows whether the user has set up a second factor in the web console.", (NAME,),
          (Option("--remove", "", """Remove it, so that the password alone opens the account
                  again. The account's sessions end."""),),
          """Prints {"name":..,"second_factor":{"created":..,"recovery_codes":N}}, with null if
          there is none, or {"name":..,"done":"changed"} after --remove."""),
     Verb("provider-link", "show or change an account's link to the identity provider",
          "account.verbs:Account.provider_link",
          """Shows which user of the OpenID Connect provider may sign in to the web console as the
          account. After a refused sign-in, `tidemark account show` has the user's subject.""",
          (NAME,),
          (Option("--subject", "SUB", "Link the account to the user with this claim sub."),
           Option("--remove", "", "Remove the link. The account's console sessions end.")),
          """Prints {"name":..,"provider_link":{"issuer":..,"sub":..,"created":..,"made_by":..}},
          with null if there is none, or {"name":..,"done":"changed"} after a change."""),
     Verb("role", "show or set an account's role in the web console",
          "account.verbs:Account.role",
          """Sets what the account may do in the web console: operator (everything), support
          (the accounts of all domains), domain-admin (the account's own domain) or user (only
          the account itself, which is the default). Without ROLE, the command shows the
          current role.""", (NAME, Word("ROLE", "role", "", values.role)),
          json=CHANGED + ' Without ROLE, it prints {"name":..,"role":ROLE}.'),
     Verb("block", "reject all logins to an account", "account.verbs:Account.block",
          """Rejects all logins to the account, with any kind of credentials, and ends its
          sessions. Rejected clients receive the text WHY. Mail is still delivered, and master
          users can still log in to the account.""", (NAME, Word("WHY", "why")),
          (Option("--pause-forwarding", "", """Until the block ends, send no mail for the account's
                  forwarding, filters or vacation reply.""", yields=True), REVOKE_TOKENS),
          json=DONE % "blocked"),
     Verb("unblock", "allow logins to a blocked account again", "account.verbs:Account.unblock",
          "", (NAME,), json=DONE % "unblocked"),
     Verb("networks", "show or set the networks from which an account may log in",
          "account.verbs:Account.networks",
          """Restricts the account's logins to the given networks, such as 192.0.2.0/24
          2001:db8::/32. """ + WITHOUT_LIST % "NETWORK",
          (NAME, Word("NETWORK", "lists", "", values.networks, repeat=True)),
          (Option("--clear", "", "Allow logins from any address."),),
          CHANGED + ' When it shows them, the JSON is {"name":..,"networks":[..]}.'),
     Verb("scope", "limit an account to sending, or to everything but sending",
          "account.verbs:Account.scope",
          """Sets what the account's logins may do: send-only (only SMTP), no-send (everything
          except SMTP and JMAP submissions) or all, which is the default. A change ends the
          account's sessions. Without SCOPE, the command shows the current one.""",
          (NAME, Word("SCOPE", "scope", "", values.scope)),
          json=CHANGED + ' Without SCOPE, it prints {"name":..,"scope":SCOPE}.'),
     Verb("addresses", "show or set an account's additional sender addresses",
          "account.verbs:Account.addresses",
          """Sets the sender addresses that the account may use in addition to its
          own, such as info@example.org, or '*@example.org' for a whole domain. "none" removes
          all additional addresses. If you specify no address, the command shows the current
          ones. This setting does not affect incoming mail: your MTA decides where mail for
          these addresses is delivered.""",
          (NAME, Word("ADDRESS", "lists", "", values.split, repeat=True)),
          json=CHANGED + ' Without ADDRESS, it prints {"addresses":[..]}.'),
     Verb("forward", "show, set or stop the forwarding of an account's mail",
          "account.verbs:Account.forward",
          """Forwards the account's incoming mail to at most four addresses. Without an address,
          the command shows the current ones.""",
          (NAME, Word("ADDRESS", "lists", "", values.split, repeat=True)),
          (Option("--no-copy", "", "Keep no copy of forwarded messages in the account."),
           Option("--off", "", "Stop forwarding.")),
          CHANGED + ' Without a change, it prints {"to":[..],"keep_copy":true,"available":true}.'),
     Verb("vacation", "show, set or stop an account's vacation reply",
          "account.verbs:Account.vacation",
          """With --message, replaces the account's vacation reply and turns it on. Without
          options, the command shows the current one.""", (NAME,),
          (Option("--message", "TEXT", "The text of the reply.", options.nonempty),
           Option("--subject", "TEXT", "The subject of the reply."),
           Option("--first-day", "DATE", """Start on this day, such as 2030-07-01, in this
                  machine's time zone (default: now).""", values.day_start),
           Option("--last-day", "DATE", "Stop after this day (default: never).", values.day_end),
           Option("--off", "", "Turn the reply off, and keep its text.")),
          CHANGED + ' Without options, it prints {"isEnabled":true,"textBody":..,..}.'),
     Verb("names", "show or set the style of an account's mailbox names",
          "account.verbs:Account.names",
          """Sets how clients see the account's mailbox names, so that a migrated account keeps
          the names that it had on the old server. STYLE is / (Lists/C), . (Lists.C), INBOX/
          (INBOX/Lists/C), INBOX. (INBOX.Lists.C), or "default" (the value of accounts.names in
          the configuration). A change ends the account's sessions. Without STYLE, the command
          shows the style in effect.""", (NAME, Word("STYLE", "style")),
          json=CHANGED + ' Without STYLE, it prints {"names":STYLE,"own":true}.'),
     Verb("keep-deleted", "show or set how long deleted messages are kept",
          "account.verbs:Account.keep_deleted",
          """Sets for how many days deleted messages stay in the account's "Deleted mail"
          folder. 0 removes that folder and the messages in it. "default" uses the value of
          accounts.keep-deleted in the configuration. Without DAYS, the command shows the
          retention in effect.""", (NAME, Word("DAYS", "days", "", values.days)), (YES,),
          json=CHANGED + ' Without DAYS, it prints {"days":N,"own":true}.'),
     Verb("queue", "show or set whether an account is a queue", "account.verbs:Account.queue",
          """A queue has no search index and no threads, keeps no deleted messages, drops keywords
          that have been unused for two to four minutes, and frees removed jobs within seconds.
          From its next login, it may have 25 times limits.sessions-per-account, and only its own
          rate limits apply. The metrics, which need no token, show its name and folders. "on"
          destroys the account's recoverable mail, for which a script must pass --yes. "off"
          rebuilds the index and restores the former retention.""",
          (NAME, Word("on|off", "state", "", values.on_or_off)), (YES,),
          json=CHANGED + ' Without on or off, it prints {"name":..,"queue":true}.'),
     Verb("quota", "show or change an account's quota", "account.verbs:Account.quota",
          """Shows the account's usage and quota limits. With options, it changes the limits
          that you specify and keeps the other limits. A SIZE after NAME means --storage SIZE. """
          + SPECIAL_LIMITS, (NAME, Word("SIZE", "storage", "", values.limit)),
          (*QUOTA,
           Option("--clear", "", """Remove the account's own limits, so that the configured
                  defaults apply again.""")),
          """Prints {"name":..,"storage":{"used":BYTES,"limit":BYTES,"own":true},"messages":..,
          "mailboxes":..}. A limit of null means no limit, and "own" is true if the limit was
          set for this account."""),
     Verb("limits", "show or change an account's rate limits", "account.verbs:Account.limits",
          """Shows or changes the account's rate limits, which apply per protocol and per node.
          The server delays its responses to clients that exceed a limit. New limits take
          effect at the next login. """ + SPECIAL_LIMITS, (NAME,), RATES,
          'Prints {"commands":{"limit":N,"own":true},"traffic":..}.'),
     Verb("sending", "show or change an account's sending limits",
          "account.verbs:Account.sending_limits",
          """Shows to how many recipients the account has sent mail, on all nodes together.
          Changes take effect immediately.""", (NAME,), SENDING, SENDING_JSON),
     Verb("show", "show an overview of one account", "account.verbs:Account.show",
          """Prints an overview of one account, starting with any warnings. The overview lists
          the folders and the users they are shared with, the sessions on all nodes, recent
          logins, the reasons for failed logins, and recent actions of filters and clients.
          Each node remembers logins only since its last start.""", (NAME,),
          json="With --json, the command prints the response of the admin API instead."),
     Verb("list", "list the accounts", "account.verbs:Account.list",
          """Prints a table of all accounts if stdout is a terminal. The largest accounts and
          those near their quota come last. With --json, or if stdout is not a terminal, the
          command prints JSON.""", (),
          (Option("--domain", "DOMAIN", "List only the accounts of this domain."),
           Option("--search", "TEXT", "List only the accounts whose names contain TEXT."),
           Option("--by-alias", "", "With --search, also find accounts by their aliases."),
           Option("--with-role", "", """List only the operators, the support staff and the
                  domain administrators."""),
           Option("--limit", "N", "List only the first N accounts by name (up to 1000)."),
           Option("--after", "NAME", """List only the accounts after this one, to get the next
                  page.""")),
          """The JSON is
          {"accounts":[{"name":..,"created":..,"storage":BYTES,"messages":N,"quota":{..},
          "groups":[..],"blocked":WHY,"networks":[..],"names":STYLE,"last_login":TIME,
          "role":ROLE},..]}, with the accounts of the whole cluster."""),
     Verb("busy", "list the accounts whose clients are most active",
          "account.verbs:Account.busy",
          """Measures the activity on this node for five seconds and lists the accounts whose
          clients are most active, with the busiest account last. Incoming mail is not counted.""",
          json="""With --json, or if stdout is not a terminal, the command prints
          {"accounts":[{"name":..,"service":..,"commands":N,"traffic":BYTES},..]}, where
          commands and traffic are per second.""")),
    """If an account name begins with a hyphen, put it last, after --: ops/account delete --
    -x. New accounts cannot have such names.""",
    (RUNNING_ADMIN, replace(TOKEN, check=values.readable), Option("--password", "P", "")),
    around="account.verbs:call")
