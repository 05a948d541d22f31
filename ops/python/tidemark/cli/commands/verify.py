"""The table of ops/verify."""
from tidemark import options
from tidemark.cli.table import Command, Option, Verb

COMMAND = Command(
    "test the consistency of any IMAP server, and optionally its JMAP service, as a client",
    (Verb("", "", "verify.program:main",
          """The test clients claim messages with conditional STOREs, use flags as registers,
          append and move messages, and follow a mailbox with QRESYNC. When a connection
          breaks, the client reconnects, and the outcome of its in-flight command is recorded
          as unknown.

          The command then checks the recorded history. Each claim must have exactly one
          winner. The flags and mod-sequences of each message must be linearizable. Every
          append and copy must take effect exactly once, and every message must be in exactly
          one mailbox. QRESYNC clients must miss no change. A guest must not be able to use a
          right after it was revoked. HIGHESTMODSEQ, UIDNEXT and UIDVALIDITY must never
          decrease.

          Workloads that need an extension that the server lacks are skipped and reported. Each
          violation is reported with the few operations that contradict each other, and with
          the RFC requirement that they violate.

          In the jmap workload, IMAP and JMAP clients change the same mailboxes. Other clients
          maintain caches with Email/changes, Thread/changes and Mailbox/changes (sometimes in
          small steps), and query results with Email/queryChanges. These caches and results
          must match the data that IMAP returns. If several clients send the same ifInState, at
          most one may succeed. A state string must always identify the same data. The server
          must not lose or omit an acknowledged change, or report a change that never happened.
          Concurrent updates of one Email or Mailbox must have the same result as the same
          updates in some sequential order.""", (),
          (Option("--server", "HOST:PORT", """All IMAP endpoints of one service. Each test
                  client is connected to one endpoint at a time.""", options.endpoint,
                  several=True),
           Option("--user", "U", """The account to test with. The test creates mailboxes named
                  verify-... and does not touch existing mail. The password is taken from
                  $IMAP_PASSWORD, a prompt or one line of stdin (--password P also works, but
                  other users of this machine can see it)."""),
           Option("--password", "P", ""),
           Option("--guests", "NAME", """Additional accounts with the same password. The test
                  mailboxes are shared with these accounts (ACL, RFC 4314), and the test
                  clients log in as different users.""", several=True),
           Option("--jmap", "HOST:PORT", "The service's JMAP endpoints, for the jmap workload.",
                  options.endpoint, several=True),
           Option("--jmap-user", "U", """The account for the jmap workload, with the same
                  password (default: the value of --user). In a separate, otherwise idle
                  account, more of the ifInState races have a winner."""),
           Option("--seconds", "N", "The duration of the test (default: 30).", options.real,
                  30.0),
           Option("--clients", "N", "The number of clients per workload (default: 4).",
                  options.integer, 4),
           Option("--pause", "SECONDS", """The minimum time between the starts of two
                  operations of a client, to reduce the load (default: 0).""", options.real, 0.0,
                  yields=True),
           Option("--only", "WORKLOAD,...", """Run only these workloads (default: all): claims,
                  notes (claims that use annotations), registers, appends, moves (includes
                  copies) and replicas. With --guests, there are also rights and seen (per-user
                  \\Seen flags). With --jmap, there is also jmap."""),
           Option("--seed", "S", """The random seed for the clients' actions (default: random,
                  and printed).""", options.integer),
           Option("--history", "FILE", """Record every operation in FILE, as one JSON object
                  per line."""),
           Option("--check", "FILE", """Check this recorded history again, instead of running a
                  test."""),
           Option("--plot", "FILE.html", "Write a plot of latency and stalls over time."),
           Option("--tls", "", "Use implicit TLS."),
           Option("--insecure", "", "Use implicit TLS, and skip certificate verification."),
           Option("--timeout", "N", """Close a connection after N seconds without a response
                  (default: 60).""", options.real, 60.0),
           Option("--strict", "", """Also require guarantees that go beyond the RFCs: a FETCH
                  shows every acknowledged change even without a preceding NOOP; UNCHANGEDSINCE
                  is never lenient (RFC 7162 3.1.12); UIDVALIDITY never changes; an old JMAP
                  state never reappears; and a JMAP /changes call is never refused."""),
           Option("--keep", "", "Do not delete the test mailboxes at the end.")),
          """The last line on stdout is JSON:
          {"ok":..,"violated":..,"violations":[..],"skipped":{..},
          "undecided":[..],"workloads":{..},"stalls":[..],..}. The exit code is 0 if there was
          no violation and every check was conclusive, 1 if there was a violation, and 2 if the
          test reached no verdict.""",
          forms=(
              "--server HOST:PORT... --user U [option]...",
              "--check FILE [--strict] [--plot FILE.html]")),), usage_exit=2,
    empty="--server is missing", abbreviations=True)
