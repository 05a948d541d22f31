"""The table of ops/bench."""
import re
from dataclasses import replace

from tidemark import options
from tidemark.cli.common import ADMIN
from tidemark.cli.table import Command, Option, Verb, Word, function_of

IMAP_MODES = """
    - flags-shared: all clients set and clear flags in one mailbox, each on its own messages.
    - flags-people: as flags-shared, with one account per client and a shared mailbox (ACL).
    - flags-own: each client sets and clears flags in its own mailbox.
    - flags-rest: --mailboxes sessions, each with its own mailbox, change one flag in turn;
      --clients of them work at a time.
    - flags-mixed: clients switch between --mailboxes mailboxes; the n-th mailbox is visited
      1/n as often as the first.
    - annotations: as flags-shared, with a message annotation (RFC 5257) instead of a flag.
    - claims: a queue: clients claim each message exactly once with STORE (UNCHANGEDSINCE).
    - jobs: workers speak the protocol for backlogs of docs/queues.md, with --messages jobs
      waiting. An operation enqueues, claims, reads, completes and removes --batch jobs.
    - changedsince: a client resynchronizes after --changes changes with FETCH (CHANGEDSINCE).
    - qresync: as changedsince, with SELECT (QRESYNC).
    - append, lmtp: new messages are stored (lmtp also requires --lmtp HOST:PORT).
    - fetch: whole messages are fetched and compared.
    - idle: the time from a STORE until all other clients, in IDLE, are notified; with several
      --server, only the writing client connects to the first.
    - select: a mailbox of --messages messages is selected.
    - noop: NOOP: the highest rate that the sockets and the load generator allow.
    - sort, thread: a mailbox of --messages messages is sorted by date, sender and subject in
      turn, or threaded.
    - sort-page: pages of 50 messages in those sort orders, as a webmail client requests them.
    - conversation: as thread, with all --messages messages in one conversation.
    - saved: a search saves half of --messages messages ("$", RFC 5182), which are then counted
      and fetched.
    - search: a mailbox of --messages messages is searched in turn for a word in one message,
      part of that word, a word in every 50th message, a phrase, and Chinese text.
    - list-own: LIST of the user's own --mailboxes mailboxes.
    - list-status: as list-own, with message counts; each mailbox has --messages messages.
    - list-shared: LIST of --mailboxes mailboxes shared by --accounts other accounts (default
      1).
    - logins: new connections, until the login is complete; with --tls this is the typical
      behavior of a client that polls.
    - reconnects: as logins, until INBOX is selected.
    - connections: idle connections: the time to open them, and the memory of each (with
      --pid).
    - idling: as connections, but in IDLE on INBOX; each must be notified of all deliveries.
    - day: a realistic mix of commands: that of the user "normal" in the profile of imaptest,
      Dovecot's load generator."""
JMAP_MODES = """
    - jmap-seen-shared: all clients set and clear $seen in one account with Email/set.
    - jmap-seen-own: as jmap-seen-shared, with one account per client.
    - jmap-changes: Email/changes after one change; the change itself is not timed.
    - jmap-page: Email/query for the newest 50 threads of --messages messages, with the total.
      "first_us" is the time of the very first page.
    - jmap-page-mails: as jmap-page, plus Email/get of the properties that a message list
      shows.
    - jmap-page-changed: as jmap-page, with an untimed change before each page.
    - jmap-events: the time from an Email/set until the account's event streams are notified;
      all other clients are streams, and --accounts accounts are changed in turn."""
MODES = tuple(mode for names in re.findall("^ *- (.*?): ", IMAP_MODES + JMAP_MODES, re.M)
              for mode in names.split(", "))
LOAD = (
    Option("--server", "HOST:PORT", """The server. The option may be repeated. Clients are
           spread over the servers and reconnect to the next when a connection breaks (without
           --kill-at, that ends the run)."""),
    Option("--lmtp", "HOST:PORT", "The LMTP address, for the mode lmtp."),
    Option("--jmap", "HOST:PORT", "The JMAP address, for the JMAP modes."),
    Option("--user", "U", """The account (default: demo). %u in U is replaced by a number from
           1, so that each client has its own account; modes with shared mailboxes use the
           first. The password is taken from $IMAP_PASSWORD, or else is demo (--password P also
           works, but other users of the machine can see it)."""),
    Option("--tls", "", "Use implicit TLS and accept any certificate."),
    Option("--tickets", "", """With --tls, logins and reconnects offer the previous TLS session;
           "resumed" counts how often the server accepted it."""),
    Option("--queue-ids", "", "In the mode lmtp, send XFORWARD IDENT as Postfix does."),
    Option("--in-turn", "", "Open --mailboxes sessions, of which --clients work at a time."),
    Option("--clients", "N", "Number of clients (default 8; 10000 for connections and idling)."),
    Option("--threads", "N", "Threads of the load generator (default: one per core)."),
    Option("--seconds", "S", "Measured time (default 5)."),
    Option("--warm-up", "S", "Unmeasured time before it (default 1)."),
    Option("--rate", "R", """Open loop: start R operations per second in total, even if the
           server falls behind; latency counts from the scheduled start. Without --rate, each
           client starts its next operation after the previous reply."""),
    Option("--messages", "N", "Messages per mailbox (default 1000)."),
    Option("--mailboxes", "N", "Mailboxes for flags-mixed, flags-rest and list-* (default 100)."),
    Option("--changes", "N", "Changes for changedsince and qresync (default 10)."),
    Option("--batch", "N", "Jobs for each command in the mode jobs (default 1)."),
    Option("--size", "MIN-MAX", "Message size in bytes (default 1024-4096)."),
    Option("--text", "BYTES", "The text in each message; the rest is an attachment."),
    Option("--from", "FILE", """Send the messages in FILE in turn, instead of generated ones. Each
           ends with CRLF and a NUL byte, and none of its lines begins with a dot."""),
    Option("--accounts", "N", """The highest number for %u (default: the number of clients; 1
           for flags-mixed)."""),
    Option("--numbers", "N,...", "The numbers for %u, instead of 1, 2, 3 and so on."),
    Option("--seed", "N", "Seed of the clients' random choices (default 1)."),
    Option("--pid", "PID", """Report the CPU time and memory of this server process and its
           children; may be repeated."""),
    Option("--course", "", "Also report results over time, in slices of 100 ms."),
    Option("--paced", "", """Connect, and then run one slice of load for each line "SECONDS
           [OPERATIONS]" on stdin; each slice prints a JSON line."""),
    Option("--at", "S:COMMAND", "Run a shell command S seconds into the measured time."),
    Option("--password", "P", ""))
OUT = Option("--out", "DIR", """The directory for the results (default: build/bench, or
             ~/.cache/tidemark/bench for an installed copy).""",
             default=lambda: function_of("bench.tool:OUT"))
DATA = Option("--data", "DIR", """The servers store their data in a temporary directory below
              DIR, which should be on a real disk (default: /var/tmp).""", default="/var/tmp")
QUICK = Option("--quick", "", """A small, short run that tests the setup; do not quote its
               results.""")
SECONDS = Option("--seconds", "S", "The measured time of each run.", options.real)
JSON_LINES = "With --json, or if stdout is not a terminal, each run prints one line of JSON."
RESULTS = """ The results go to %s.jsonl in the --out directory, and the report to report.html
    and report.md."""
COSTS = (
    Option("--loads", "LOAD,...", """NAME[:CLIENTS[/node][:OPERATIONS]]. The names are
           own, shared and rest (the flags-* modes), claims, append, lmtp, large (APPEND of
           10 MB), login and resume (with a full and a resumed TLS handshake),
           and idle (what connections in IDLE on their own mailboxes add per second, in
           runs of 10 s).
           The default is own,own:288,shared,claims,rest,append,large with 32 clients,
           or 3 for large. own:1 shows the latency of one client at the leader, and with
           --roles also at another node. With OPERATIONS, a run has that many per client instead
           of lasting --seconds. The mailboxes of own then have 4 messages instead of 100, as
           they do with more than 300 CLIENTS.""", default=""),
    Option("--roles", "", """Repeat each load on the first cluster of three or more nodes, with
           one leader and one front end, to show the cost of each role."""),
    Option("--mailboxes", "N", """A run of rest changes each of this many mailboxes once
           (default 2000).""", options.integer, 2000),
    OUT)

COMMAND = Command(
    "measure any IMAP or JMAP server, or compare Tidemark with others on this machine",
    (Verb("MODE", "run one load against any server; `ops/bench noop --help` lists the modes",
          "bench.trial_cluster:main",
          """At the end of a run, the load generator
          verifies every flag, mod-sequence and message. A wrong result fails the run: the
          details go to stderr, "ok" is false and the exit code is 1. Exit code 2 means that
          the run could not be performed.

          The modes are:""" + IMAP_MODES + """

          JMAP modes also require --jmap HOST:PORT. They fill and verify the mailbox by IMAP
          (OBJECTID):""" + JMAP_MODES, (),
          (*(replace(option, repeat=bool(option.value)) for option in LOAD),
           Option("--cluster", "DIR", """Take the servers, LMTP ports and processes from this
                  cluster, which `ops/cluster up` created.""", yields=True),
           Option("--kill-at", "S", """After S seconds, kill the leader of the account's
                  partition with SIGKILL, and restart it after the run. The result reports the
                  longest stall of a client, the NO replies, and all lost, duplicated or
                  reordered changes.""", options.real, yields=True)),
          forms=(
              "--server HOST:PORT... --user U [option]...",
              "--cluster DIR [--kill-at S] [option]..."),
          json=JSON_LINES, choices=MODES),
     Verb("compare", "compare Tidemark with Dovecot and Cyrus", "bench.compare:main",
          """Installs Dovecot and Cyrus from Debian's packages; this needs root and does not
          affect the system's services. It measures them, one Tidemark node and a three-node
          cluster in alternation, and reports the ratios. The report states what each server
          has made durable when it replies OK.""" + RESULTS % "compare", (),
          (QUICK,
           Option("--rounds", "N", "The number of runs of each row (default 3).",
                  options.integer),
           SECONDS,
           Option("--rows", "REGEX", """Only rows whose name matches, e.g. 'claims|idle'; also
                  rates, kill. '^jmap' selects the JMAP rows, which run last, on empty servers.""",
                  default=""),
           Option("--servers", "A,B", """Any of dovecot, dovecot-always, cyrus, tidemark,
                  tidemark-3.""", default=""),
           Option("--large", "N", """Messages in a large mailbox (default 10,000; creating a
                  million takes several minutes).""", options.integer),
           Option("--connections", "N", """Idle connections (default 1,000). The JMAP rows use
                  ten times as many event streams, and an additional mailbox of ten times
                  --large.""", options.integer),
           DATA,
           OUT), JSON_LINES),
     Verb("growth", "show how time and memory grow with the size of the data",
          "bench.growth:main",
          """Shows how Tidemark's time and memory change with the number of messages in a
          mailbox, in "$" (up to 10^6) and in a conversation, and with the number of mailboxes,
          own and shared folders, accounts (up to 10^5), connections and nodes."""
          + RESULTS % "growth", (),
          (QUICK,
           Option("--max", "N", "The upper limit of all these numbers.", options.integer),
           Option("--only", "WHAT,...", """Any of messages, saved, conversation, mailboxes,
                  folders, shared, accounts, connections, nodes."""),
           SECONDS,
           DATA,
           OUT), JSON_LINES),
     Verb("cost", "measure what one operation costs", "bench.cost:main",
          """Measures what one operation costs: CPU time, syncs, context switches, frames and
          bytes between nodes, and rows. It starts each PROGRAM (a tidemarkd of any release;
          default: this one) as each of the clusters of --nodes, with
          OpenSSL's default settings.
          All clusters run at the same time and get their load in
          alternating slices of 0.2 s. A run ends when the rows are written, and the cost of an
          idle cluster is subtracted. The tables on stdout show medians, and ratios to the
          first PROGRAM and to the first cluster size. The event loops and the load generator count
          as busy while they run or wait for a core. Nodes that are not saturated form smaller
          batches, which cost more. cost.jsonl in the --out directory has all runs.""",
          (Word("[NAME=]PROGRAM", "builds", repeat=True),),
          (Option("--nodes", "N[xLOOPS],...", """Nodes, and event loops of each (default: 3
                  nodes that share the cores).""", default="3"),
           Option("--partitions", "P", "The partitions of each cluster (default 256).",
                  options.integer, 256),
           Option("--one-core", "", """Run all nodes on one core and at a lower priority, so that
                  the load generator can saturate them."""),
           Option("--index", "", """Enable the search index. A run then ends when every node has
                  indexed its messages, which takes at least 10 s."""),
           Option("--runs", "N", "The runs of each load (default 5).", options.integer, 5),
           Option("--seconds", "S", "The load of each run (default 1).", options.real, 1.0),
           DATA,
           *COSTS)),
     Verb("hoster", "calculate how many users a machine serves", "bench.hoster:main",
          """Reports how many users fit on a machine, and whether CPU, memory, connections or disk
          limit them. Each user has two connections in IDLE, and per day 50 deliveries, 100
          reconnects, 100 fetches and 30 STOREs, with the mail of `space`.
          IMAP uses TLS with OpenSSL's default settings, and Tidemark maintains its search index.
          Further rows show the size of a full backup, and the users if mail moves to an object
          store after 90 days.

          The command starts the servers and measures each kind of operation as `cost` does,
          which takes about 15 minutes. Its calculation adds a password hash of 4 ms per
          user and hour, and assumes a peak of four times the mean rate. It fills half of the CPU
          and memory, and 90% of the disk; limits.connections is that of a new configuration.
          Dovecot is installed as for `compare`, and runs with mail_fsync=always, zstd and no
          full-text index. The results are also in hoster.jsonl in the --out directory.""", (),
          (Option("--servers", "A,B", "Any of tidemark, tidemark-3, dovecot (default: all).",
                  default="tidemark,tidemark-3,dovecot"),
           Option("--users", "N", """The connected users (default 1000, at most 2000). Up to 200
                  of them are active.""", options.integer, 1000),
           Option("--runs", "N", "The runs of each load (default 3).", options.integer, 3),
           Option("--cores", "N", "The cores of the planned machine (default 8).",
                  options.integer, 8),
           Option("--memory", "SIZE", "Its memory (default 32G).", default="32G"),
           Option("--disk", "SIZE", "Its disk (default 16T).", default="16T"),
           Option("--mail", "SIZE", "The mail of each user on that disk (default 5G).",
                  default="5G"),
           DATA,
           OUT)),
     Verb("large", "show which costs grow with the size of a node", "bench.large:main",
          """Fills one node for each size, with mailboxes of 1,000 messages of 500 bytes. The
          nodes then run like a node of twenty times their size: with a twentieth of the default
          caches, and of the open files and the index's cache of a new configuration with 32 GiB.
          Each size serves the same number of accounts. TIDEMARKD selects another build.

          The table compares the largest size with the smallest. Bytes read (rchar) and CPU time
          may at most double for a delivery, the indexing of a lone message, a FETCH, a first
          SELECT, an incremental backup and
          an idle period, as may the time of a start. For peaks of memory, it gives the growth
          per million messages. large.jsonl in the --out directory has the details. The exit code
          is 1 if the server returns a wrong result.

          The mail stays in DIR/tidemark-large until you delete it. A later run verifies it, and
          continues an interrupted fill. The command refuses to start without enough free
          space.""", (),
          (Option("--messages", "N,...", "The sizes (default: 1000000,10000000)."),
           Option("--mail", "SIZE,...", """Use this much of the mail of `space` instead, such as
                  1G,10G, in mailboxes of 128 messages."""),
           Option("--only", "STEP,...", """Any of fill, start, clients, lone, kill, check, backup,
                  scrub, rebuild, snapshot, reindex, idle. The fill always runs."""),
           Option("--idle", "S", "The idle period (default 3600).", options.real, 3600.0),
           Option("--set", "OPTION=VALUE", """An option of the measured nodes; may be repeated.
                  search.index=false also shortens the fill.""", repeat=True),
           replace(DATA, help="The directory for the mail (default: /var/tmp)."),
           OUT)),
     Verb("space", "measure the disk space of mail, and what erasures cost", "bench.space:main",
          """Stores generated mail in 256 accounts of each PROGRAM (a tidemarkd since 0.14.0;
          default: this one). Messages average 75 KB: 61% of the bytes have attachments, 23% are
          newsletters, and the rest are short or duplicates. zstd reduces them to about 0.6.

          The table shows each node's disk space per byte of mail, without the log and the
          reserve: at rest, after an erasure, a rebuild and the replacement of a node, and after
          a third was expunged. It also shows what erasing 1 and 50 accounts costs, and compares
          the CPU time with that of the program zstd, which must be installed. All messages are
          compared at the end. A run takes about 20 minutes, mostly for the server's timers. The
          results are also in space.jsonl in the --out directory.""",
          (Word("[NAME=]PROGRAM", "builds", repeat=True),),
          (Option("--nodes", "N", "1 or 3 nodes (default 1).", options.one_of("1", "3"), "1"),
           Option("--messages", "N", "The messages of each account (default 32).", options.integer,
                  32),
           Option("--settle", "S", """After expunges, wait until the files have not changed for
                  this long (default 330).""", options.real, 330.0),
           DATA,
           OUT)),
     Verb("queue", "compare a mailbox as a job queue with PostgreSQL", "bench.queues:main",
          """Measures the whole cycle of a job of 500 bytes: enqueue, claim with a lease, read,
          complete and remove. It starts one Tidemark node (TIDEMARKD selects another build) and a
          private PostgreSQL server, with SKIP LOCKED and synchronous commits. If Debian's package
          is missing, it is installed without its service. Each worker is a Python process on a
          loopback socket that enqueues one job and completes one in turn. For Tidemark, it is the
          example of docs/queues.md.

          The queues first hold a backlog of --jobs jobs, and are measured again after all of those
          were claimed, completed and removed in batches of 100. Each run alternates with one on
          a new, empty server. CPU time includes writing rows, the search index and a checkpoint,
          but not PostgreSQL's VACUUM. The exit code is 1 if a job is lost, changed or completed
          twice. The results are also in queue.jsonl in the --out directory.

          With --lean, the clients are in C: the load generator's mode jobs on an account that is
          marked as a queue, and pgbench with prepared statements. Each enqueue is a commit, and
          each completion shares its round trip with the next claim, for PostgreSQL also its
          commit. CPU time then includes VACUUM, compactions and the collection of bodies. The
          servers take turns in --runs slices, with the highest number of --workers. With N as
          --jobs, the parts are:

          - compare: N/5 jobs pass a backlog of 10,000.
          - batches: N jobs pass a backlog of 50,000, in batches of 100.
          - cluster: as compare, on three Tidemark nodes.
          - turnover: N jobs pass a backlog of N, and one of 1,000.
          - endurance: N/2 jobs pass a backlog of 1,000 after N jobs, and again after 5 N.""", (),
          (Option("--lean", "PART,...", "Run these parts instead, or all.", default=""),
           Option("--jobs", "N", "The size of the backlog (default 1,000,000).", options.integer,
                  1000000),
           Option("--workers", "N,...", "The numbers of workers (default: 1,32).", default="1,32"),
           Option("--servers", "A,B", "Any of tidemark, postgresql (default: both).",
                  default="tidemark,postgresql"),
           Option("--no-index", "", """Disable the search index, which a queue does not need. On a
                  busy machine, waiting for it can take hours."""),
           Option("--runs", "N", "The runs of each load (default 5).", options.integer, 5),
           Option("--seconds", "S", "The load of each run (default 1).", options.real, 1.0),
           Option("--settle", "S", """After removing the backlog, wait at least this long for the
                  deletion of its bodies (default 130).""", options.real, 130.0),
           DATA,
           OUT)),
     Verb("cluster", "measure a running cluster", "bench.real_cluster:main",
          """Measures the rates and costs of a running cluster: flag updates, deliveries
          (APPEND without --lmtp) and messages of 10 MB. Give --server, --metrics and --lmtp
          once for each node, in the same order. The command creates temporary accounts and
          deletes them afterwards. The load slows down other users, and stores as much mail as
          the cluster accepts in that time. The results go to cluster.jsonl in the --out
          directory.""", (),
          (Option("--server", "HOST:PORT", "A node's IMAP address.", repeat=True),
           Option("--metrics", "HOST:PORT", "The node's admin.metrics or admin.listen.",
                  repeat=True),
           Option("--lmtp", "HOST:PORT", "The node's LMTP address.", repeat=True),
           Option("--tls", "", "Use implicit TLS and accept any certificate."),
           replace(ADMIN,
                   help="""The admin port through which the accounts are created (default: this
                   machine's node)."""),
           Option("--token-file", "FILE", "The file with an API token for --admin.", default=""),
           Option("--domain", "D", "The domain of the temporary accounts.", default=""),
           Option("--runs", "N", "The runs of each load (default 3).", options.integer, 3),
           Option("--seconds", "S", "The load of each run (default 3).", options.real, 3.0),
           *COSTS)),
     Verb("cold", "measure old mail in an object store", "bench.cold:main",
          """Starts one node and a store on loopback, and packs the messages. The command
          reports the requests, time and CPU time for opening, fetching and searching them,
          flag updates during packing and while the store hangs, and the local bytes per packed
          message. The results are also in cold.jsonl in the --out directory.""", (),
          (Option("--messages", "N", "The number of messages (default 10,000).", options.integer,
                  10000),
           Option("--size", "BYTES", "The size of each (default 75,000).", options.integer,
                  75000),
           Option("--latency", "MS", "The store's delay of each request (default 50).",
                  options.integer, 50),
           Option("--mail", "DIR", """Report only the local bytes, for the message files below
                  DIR."""),
           DATA,
           OUT), JSON_LINES),
     Verb("report", "write the report from stored results", "bench.report:main", "",
          (Word("FILE.jsonl", "files", repeat=True),),
          (Option("--html", "FILE", "Write the report to this file."),
           Option("--markdown", "FILE", "Write its table to this file."),
           OUT))), around="bench.verbs:call", usage_exit=2, abbreviations=True)
