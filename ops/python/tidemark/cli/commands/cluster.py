"""The table of ops/cluster."""
from tidemark import first_accounts, options
from tidemark.cli.common import STATUS_DISPLAY
from tidemark.cli.table import Command, Option, Verb

PROCESSES = """Progress messages go to stderr. The last line on stdout is
    {"nodes":[{"id":1,"pid":..,
    "imap":"HOST:PORT","imaps":..,"lmtp":..,"admin":..,"console":..},..],
    "etcd":[{"id":1,"pid":..,"client":".."},..]}. If the cluster serves JMAP, each node also
    has the keys "jmap" and "jmaps"."""
NODE = Option("--node", "ID", "The node.", options.number)
PROCESS = (NODE, Option("--etcd", "ID", "The etcd member, instead of a node.", options.number))
NEEDS_ETCD = " The command requires a running etcd."

COMMAND = Command(
    "run a complete cluster on this machine, for evaluation and testing",
    (Verb("up", "create or start the cluster", "cluster.up:run",
          """Starts N nodes on 127.0.0.1, creates the accounts, and returns when every
          partition has a leader. If N is greater than 1, the command also starts etcd, with 1
          member or with 3. In a source checkout, it first installs missing packages and builds
          the server. It prompts for the password of each account, or reads one password per
          line from stdin. Without --account or --from, a cluster that has no accounts gets the
          account demo with the password demo, which is meant only for evaluation. For an
          existing cluster, `up` needs only --dir and starts the processes that are not
          running.

          All files of the cluster are stored in DIR. etcd uses the ports starting at the base
          port P (default 11000). Each node uses ten consecutive ports starting at P + 10 * ID,
          in this order: imap, imaps, lmtp, admin, control, bulk, heartbeat, jmap (HTTP), jmaps
          (HTTPS), console. If the last port is in use, the web console gets a free one. `up`
          prints a link that signs you in to the console as the operator.

          To use an existing tidemarkd binary, set the environment variable TIDEMARKD to its
          path. To pass extra options to tidemarkd, set TIDEMARK_ARGS.""", (),
          (Option("--nodes", "N", "The number of nodes.", options.number),
           Option("--etcd", "1|3", "The number of etcd members.", options.number),
           Option("--base-port", "P", "The first port (default: 11000).", options.port),
           Option("--partitions", "P", "The number of partitions (default: 256).",
                  options.number),
           Option("--account", "NAME", "Create this account. You can repeat the option.",
                  first_accounts.account, dest="accounts", repeat=True),
           Option("--from", "DATA", """Start with a copy of the accounts and mail in DATA,
                  which is the data directory of a standalone server or a directory created by
                  `ops/restore`. If its old mail is in an object store, the cluster reads that
                  store and never changes it.""", options.directory, dest="data"),
           Option("--jmap", "", "Also serve JMAP on every node."),
           Option("--cold", "DIR|FILE", """Move message bodies into an object store, as with
                  `ops/run`. It applies when the cluster is created. Later, edit the `cold:`
                  section of each DIR/node*/tidemarkd.yaml and restart the nodes. New nodes
                  inherit that section.""")), PROCESSES),
     Verb("status", "show problems and the state of each node", "cluster.verbs:show_status",
          """Lists current problems and the state of each node, as `ops/status` does. The exit
          code is 0 even if the cluster is unhealthy; scripts should check "healthy" in the
          JSON output. With --json or --quiet, the command prints only the JSON.""", (),
          STATUS_DISPLAY,
          PROCESSES + """ Each node and etcd member also has the key "state" (up, down, paused
          or draining), and the top level has "partitions", "moving", "healthy" and "why"."""),
     Verb("owner", "print the ID of the node that leads an account's partition",
          "cluster.verbs:owner", "", (),
          (Option("--account", "NAME", "The account.", required=True),),
          'With --json, the output is {"account":..,"node":ID}.'),
     Verb("kill", "send SIGKILL to a node or an etcd member", "cluster.verbs:signal_one",
          options=PROCESS),
     Verb("stop", "send SIGTERM to a node or an etcd member, and wait until it exits",
          "cluster.verbs:signal_one", options=PROCESS),
     Verb("start", "start a node or an etcd member that is not running",
          "cluster.verbs:signal_one", options=PROCESS, json=PROCESSES),
     Verb("pause", "send SIGSTOP to a node or an etcd member", "cluster.verbs:signal_one",
          options=PROCESS),
     Verb("resume", "send SIGCONT to a node or an etcd member", "cluster.verbs:signal_one",
          options=PROCESS),
     Verb("restart", "restart one node or all of them", "cluster.changes:restart",
          """Transfers leadership to other nodes, restarts the node, and waits until every
          partition has all its replicas again. Clients of that node receive BYE and reconnect;
          sessions on other nodes continue. The command refuses to restart the node if a
          partition would have fewer replicas than cluster.min-insync. It requires a running
          etcd, unless the cluster was created with a single node.""", (),
          (NODE, Option("--rolling", "", "Restart all nodes, one at a time.")), PROCESSES),
     Verb("add", "add a node", "cluster.changes:add",
          """Adds a node, waits until the partitions are rebalanced, and prints the new node's
          ID.""" + NEEDS_ETCD, json='With --json, the output is {"node":ID}.'),
     Verb("drain", "move all partitions off a node", "cluster.changes:drain",
          """Moves all partitions from the node to other nodes, and returns when the node is
          empty. The command refuses to drain the node if fewer nodes than cluster.min-insync
          would remain, or if the partitions do not fit on their disks.""" + NEEDS_ETCD, (),
          (NODE, Option("--undo", "", "Cancel a drain that is in progress or has finished.")),
          PROCESSES),
     Verb("remove", "remove a drained or lost node", "cluster.changes:remove",
          "Removes a drained node from the cluster." + NEEDS_ETCD, (),
          (NODE,
           Option("--lost", "", """Remove a node that is permanently lost. The command refuses
                  if one of the node's partitions has no intact replica on a running node;
                  use `recover` in that case.""")), PROCESSES),
     Verb("rotate-key", "replace the cluster key", "cluster.keys:rotate",
          "Replaces the cluster key without interrupting service." + NEEDS_ETCD),
     Verb("recover", "rebuild etcd from the nodes", "cluster.recover:recover",
          """Rebuilds etcd after etcd has lost its data or a partition has lost its last
          replica. The command creates a new etcd from the newest partition configurations that
          the nodes know. All nodes should be running; it does not matter whether they have
          been restarted. If a node that is down may have newer changes, the command names that
          node and stops.""", (),
          (Option("--accept-loss", "", """Continue without those changes. The missing node
                  rejoins when it is started again. Mailboxes get a new UIDVALIDITY if clients
                  may have seen changes that are now lost. If only damaged replicas of a
                  partition remain, the command rebuilds etcd, names the node to start once with
                  --accept-loss, and exits with status 1."""),), PROCESSES),
     Verb("finalize", "complete an upgrade", "cluster.verbs:finalize",
          """Completes an upgrade after all nodes run the new version. The cluster may then
          store data that the old version cannot read, so you can no longer downgrade."""
          + NEEDS_ETCD, json="Prints the response of the admin API."),
     Verb("down", "stop all nodes and etcd", "cluster.verbs:down",
          "Use `up` to start the cluster again.")),
    options=(
        Option("--dir", "DIR", "The directory with all files of the cluster.", required=True),),
    around="cluster.verbs:call")
