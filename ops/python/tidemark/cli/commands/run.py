"""The table of ops/run."""
from tidemark import first_accounts, options
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "run a standalone Tidemark server on this machine, for evaluation",
    (Verb("", "", "cluster.run:main",
          """The command generates a self-signed certificate, starts tidemarkd on 127.0.0.1 and
          prints how to connect. In a source checkout, it first installs missing packages with
          apt and builds the server. Unless you pass --detach, the command stays in the
          foreground, and Ctrl-C stops the server.

          To use an existing tidemarkd binary, set the environment variable TIDEMARKD to its
          path.""", (),
          (Option("--detach", "", """Return as soon as the server is ready. To stop the server
                  later, run `ops/stop` with the same --data, if any."""),
           Option("--data", "DIR", """The directory for the mail, the configuration and the
                  log. The default is ./tidemark-data."""),
           Option("--imap", "PORT", "The IMAP port. The default is 1143.", options.port),
           Option("--imaps", "PORT", "The port for IMAP with implicit TLS. The default is 1993.",
                  options.port),
           Option("--lmtp", "PORT", "The LMTP port. The default is 1024.", options.port),
           Option("--admin", "PORT", "The admin port. The default is 1080.", options.port),
           Option("--managesieve", "PORT", """The ManageSieve port, on which users edit their
                  Sieve filters. The default is 14190, if that port is free.""", options.port),
           Option("--jmap", "PORT", """Also serve JMAP on this port, over plain HTTP. Each
                  start rewrites DIR/tidemarkd.yaml, but keeps your changes to its `push:`
                  section.""", options.port),
           Option("--mta", "PORT", """Also serve SASL, lookups and policy checks for an MTA, on
                  this port and the next two. See `ops/mta postfix --config
                  DIR/tidemarkd.yaml`.""", options.port),
           Option("--cold", "DIR|FILE", """Move message bodies into an object store. With a
                  directory, all bodies are packed into it within seconds, and the packs of
                  deleted mail are deleted after minutes instead of days. For S3 or other
                  settings, pass a YAML file that has only a `cold:` section, with absolute
                  paths. Later starts use the same store."""),
           Option("--console", "PORT", """The port of the web console. The default is any free
                  port. The command prints a link that signs you in as the operator.""",
                  options.port),
           Option("--account", "NAME", """Create this account, or set its password if the
                  account exists. You can repeat the option. The command prompts for the
                  password or reads it from stdin. (The form NAME:PASSWORD also works, but
                  other local users can then see the password.) Without this option, a server
                  that has no accounts gets the account demo with the password demo, which is
                  meant only for evaluation.""", first_accounts.account, dest="accounts",
                  repeat=True),
           Option("--restored", "", """DIR was restored from a backup. Every mailbox gets a new
                  UIDVALIDITY, because clients may have seen changes that are newer than the
                  backup.""")),
          """The last line on stdout is
          {"pid":..,"imap":"127.0.0.1:1143","imaps":..,"lmtp":..,"admin":..,
          "console":..,"data":".."}."""),))
