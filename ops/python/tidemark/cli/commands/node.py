"""The table of ops/node."""
import re

from tidemark import options
from tidemark.cli.common import STATUS_DISPLAY
from tidemark.cli.table import Command, Option, Verb, Word
from tidemark.messages import Usage


def node_id(_: str, value: str) -> int:
    if not re.fullmatch("[1-9][0-9]{0,8}", value):
        raise Usage("'%s' is not the ID of a node" % value)
    return int(value)


TOKENS = 'The last line on stdout is {"tokens":["..",..]}.'
PLAN = "The JSON is the response to GET /cluster/plan of the admin API."
JOINING = (
    Option("--advertise", "HOST", """The address or host name at which the other machines reach
           this machine.""", options.host),
    Option("--zone", "ZONE", """The failure domain of this machine, such as a rack. The
           replicas of a partition are placed in different zones."""),
    Option("--domain", "DOMAIN", """A domain for which this server accepts mail. Use the same
           domains on all machines. With one domain, account names can omit the domain (joe).
           With several domains (repeat the option), account names must include the domain
           (joe@DOMAIN).""", options.domain, dest="domains", repeat=True),
    Option("--jmap", "HOW", """Whether to serve JMAP to webmail and mobile clients. HOW is
           https (serve on port 443), proxy (serve on 127.0.0.1:8080, behind a reverse proxy)
           or off (the default). If you omit this option in a terminal and the machine has no
           configuration file yet, the command prompts for the value.""",
           options.one_of("https", "proxy", "off")),
    Option("--jmap-port", "PORT", "The port for JMAP, instead of 443 or 8080.", options.port))
API_TOKEN = Option("--token", "FILE", """The file with an API token. The command then uses only the
                   admin API, and needs neither root nor systemd. From another machine, add
                   --admin https://HOST:PORT.""", dest="token_file")
NODE = Option("--node", "ID", "Act on node ID instead of the node at the admin port.", node_id)
WITNESS = (
    Option("--witness", "", """Run only an etcd member here, and store no mail, so that a cluster
           of two nodes or two sites can fail over. It replaces a witness that does not
           respond."""),
    Option("--min-insync", "N", """With --witness, set cluster.min-insync on all nodes, and
           restart them in turn. When one of two nodes fails, the other accepts changes on a
           single disk if N is 1, and is read-only if N is 2. If you omit this option in a
           terminal, the command prompts for the value.""", options.one_of("1", "2")))
STANDBY = Option("--standby", "", """Become the standby of a cluster or a standalone server, with a
                 token of `ops/standby token`. The other options apply when it takes over.""")
PORTS = """Ports 7143 to 7148 must be open between the machines of a cluster, and closed to all
    other hosts."""

COMMAND = Command(
    "set up and manage this machine as a standalone server or cluster node",
    (Verb("init", "set up a standalone server, or the first node of a cluster", "node.init:run",
          """Sets up this machine as a standalone mail server. The command installs missing
          software, writes a configuration file if none exists, starts the service and prints
          the next steps.

          With --advertise, it creates a cluster with this machine as its first node. A
          standalone server keeps its accounts and mail. The command also installs etcd,
          generates the cluster's UUID, key and certificates, starts both services, and prints
          join tokens for two more machines. The node accepts mail immediately, but stores it
          on only one disk until the second node has its replicas. From then on, a change is
          acknowledged only after it is on the disks of at least two machines. """ + PORTS, (),
          (*JOINING,
           Option("--partitions", "P", """The number of partitions over which accounts are
                  distributed. The default is 256.""", options.number),
           Option("--from", "DIR", """Start with the accounts and mail in DIR, which must be
                  the data directory of a stopped standalone server. DIR is moved to
                  /var/lib/tidemark.""", options.directory, dest="from_data"),
           Option("--restored", "", """The directory given with --from is a backup, so every
                  mailbox gets a new UIDVALIDITY. The backup must come from a standalone server
                  or from a cluster node that held every partition, as each node of a
                  three-node cluster does.""", dest="is_backup")), TOKENS,
          forms=("[option]...", "--advertise HOST [--zone ZONE] [option]...")),
     Verb("join", "add this machine to a cluster", "node.join:run",
          """Adds this machine to a cluster. You need a join token from a machine that is
          already in the cluster. The command prompts for the token or reads it from stdin.
          (The form `join TOKEN` also works, but other local users can then see the token.) The
          second and third machines also become etcd members. Partitions are copied to the new
          node automatically. In a terminal, the command shows the progress of the copy until
          it finishes or you press Ctrl-C. A machine that has lost its disk or was removed from
          the cluster joins as a new node.

          """ + PORTS, (Word("TOKEN", "token"),), (*JOINING, *WITNESS, STANDBY),
          forms=("--advertise HOST [option]...", "--witness --advertise HOST [--min-insync N]",
                 "--standby [option]...")),
     Verb("token", "print a join token", "node.token:run",
          """Prints a join token, which lets one machine join the cluster within the next hour.
          Port 7146 needs to be open only during that hour.""", json=TOKENS),
     Verb("status", "show problems and the state of each node", "node.status:run",
          "The output and the exit code are as for `ops/status`.", (), (*STATUS_DISPLAY, API_TOKEN),
          "The JSON is as for `ops/status`."),
     Verb("restart", "restart the node, or start it", "node.restart:run",
          """Restarts the node, or starts it if it is stopped. In a cluster, the command first
          transfers leadership to other nodes, and afterward waits until every partition has
          all its replicas again. Clients of this node receive BYE and reconnect; sessions on
          other nodes continue. Restart only one node at a time. The command refuses to restart
          a running node if etcd does not respond or if a partition would have fewer replicas
          than cluster.min-insync. It also renews this machine's etcd certificates if they
          expire within a year. If apt offers a newer etcd, the command installs it and
          restarts this machine's etcd member, provided that all other members respond."""),
     Verb("upgrade", "install the new version and restart the node", "node.upgrade:run",
          """Builds and installs tidemarkd from this source checkout, then restarts the node as
          `restart` does. To install an existing binary instead, set TIDEMARKD to its path. If
          Tidemark was installed from a package, `upgrade` is the same as `restart`, which
          starts the most recently installed version."""),
     Verb("drain", "move all partitions off this node", "node.drain:run",
          """Moves all partitions from this node to other nodes, and returns when the node is
          empty. The command first prints what will move, and refuses if it does not fit.""", (),
          (Option("--undo", "", "Cancel a drain that is in progress or has finished."), NODE,
           API_TOKEN)),
     Verb("set-aside", "let the cluster continue without waiting for this node",
          "node.set_aside:run",
          """Sets this node aside, for example while its disk is being repaired. It leads no
          partitions, and changes do not wait for it, but it keeps its replicas current and serves
          clients. A partition still waits for it if fewer than two replicas, fewer than
          cluster.min-insync or only one zone would remain. The setting survives restarts. Only one
          node can be set aside at a time.""", (),
          (Option("--undo", "", "Bring the node back."), NODE, API_TOKEN)),
     Verb("balance", "show or change how replicas are divided", "node.weights:balance",
          """Prints how many replicas each node will hold, and what has to be copied. With BY, it
          first changes how the cluster divides them: `size` in proportion to the nodes' weights,
          or `count` in equal numbers. New clusters use `size`. The replicas move in the
          background.""", (Word("BY", "basis", "", options.one_of("size", "count")),),
          (Option("--dry-run", "", "Print what BY would move, and change nothing."), API_TOKEN),
          json=PLAN),
     Verb("weight", "set the weight of this node", "node.weights:weight",
          """Gives this node as many replicas as if its disk had this SIZE, such as 4T. With `auto`,
          the weight is the size of the disk again. The replicas move in the background.""",
          (Word("SIZE", "weight", "the weight"),), (NODE, API_TOKEN), json=PLAN),
     Verb("remove", "remove this machine or a lost node from the cluster", "node.remove:run",
          "Removes this machine from the cluster. You must drain the node first.", (),
          (Option("--witness", "", "Instead, remove the cluster's witness."),
           Option("--lost", "ID", """Instead, remove node ID, whose machine is permanently
                  lost. The command refuses to remove a node that holds the last intact replica
                  of a partition. For that case, see the manual: troubleshooting.md, "The last
                  copy".""", options.number), NODE, API_TOKEN)),
     Verb("etcd", "make this machine an etcd member, or upgrade etcd", "node.etcd:run",
          """Makes this machine an etcd member if etcd has too few members. Every machine
          checks for this automatically every 20 seconds, so the command only saves you the
          wait. It also upgrades etcd as `restart` does, without restarting the node."""),
     Verb("rotate-key", "replace the cluster key", "node.rotate_key:run",
          """Replaces the cluster key without interrupting service. Run the command on every
          machine, in any order. Each run waits until the command is running on all machines."""),
     Verb("lock-out", "lock out a stolen or compromised machine", "node.lock_out:run",
          """Locks out node ID after its machine was stolen or compromised. The remaining
          machines get a new cluster key and a new CA for etcd, and node ID is removed. All
          console sessions and push subscriptions end, because their secret is replaced. First
          run `lock-out ID` on one remaining machine, which prints a token for each of the
          others. Then run `lock-out` without an ID on each of the others and enter a token.
          The machines wait for each other, and service is not interrupted. See the manual:
          troubleshooting.md, "A stolen machine".""", (Word("ID", "stolen", "", node_id),),
          (Option("--witness", "", "Lock out the witness instead of node ID."),),
          json='With an ID, the command prints {"tokens":["..",..]}.'),
     Verb("report", "print this node's view of the cluster, for `recover`", "node.report:run",
          """Prints this node's view of the cluster as JSON, unless stdout is a terminal. Save the
          output to a file and pass the file to `recover` on another machine.""", (), (API_TOKEN,),
          json="The JSON is the response to GET /cluster of the admin API."),
     Verb("recover", "rebuild etcd from the nodes", "node.recover:run",
          """Rebuilds etcd after it has lost its data or has permanently lost its quorum. The
          command creates a new etcd on this machine from the newest partition configurations
          that the nodes know. Pass one REPORT file, written by `ops/node report`, for each of
          the other machines. If a node without a report may have newer changes, the command
          names that node and stops.""", (Word("REPORT", "reports", repeat=True),),
          (Option("--accept-loss", "", """Continue without the changes that only a node without
                  a report may have, or that damaged replicas have lost."""),
           Option("--with", "HOST", """Connect this machine to the new etcd that `recover`
                  created on HOST. Run this command on each of the other machines after
                  `recover` has finished.""", dest="with_host"),
           Option("--etcd", "URL", """Write into this empty etcd, which you run yourself at the
                  address in cluster.etcd, instead of creating one."""),
           Option("--etcd-tls", "DIR", """For an https:// URL, the directory with ca.pem,
                  client.pem and client.key.""", options.directory), API_TOKEN),
          forms=("[--accept-loss] [REPORT]...", "--with HOST",
                 "--etcd URL [option]... [REPORT]...")),
     Verb("take-over", "continue without the other of two machines", "node.take_over:run",
          """Lets this node serve all mail after the other machine of a cluster without a witness
          has failed. The command asks you to confirm that the machine is off, and refuses while
          it answers. It then rebuilds etcd as `recover` does, and removes the other node. Every
          mailbox gets a new UIDVALIDITY. Changes are stored on one disk until a second node has
          joined.""", (),
          (Option("--other-is-off", "", "Confirm that the other machine is off, without a prompt."),
           Option("--accept-loss", "", """Continue although this node may lack acknowledged
                  changes, because it was out of sync or cluster.min-insync is 1."""))),
     Verb("rejoin", "join again after this node was removed in its absence", "node.rejoin:run",
          """Adds this machine to its cluster as a new node, after `take-over` or `remove --lost`
          on another machine. It needs no token, and keeps the configuration. The old data
          directory is renamed, by default to /var/lib/tidemark.removed, and all partitions are
          copied again.""", (),
          (Option("--accept-loss", "", """Rejoin although this machine has taken over too. Its
                  changes since then remain only in the old data directory."""),)),
     Verb("finalize", "complete an upgrade", "node.finalize:run",
          """Completes an upgrade after all nodes run the new version. The cluster may then
          store data that the old version cannot read, so you can no longer downgrade.""", (),
          (API_TOKEN,),
          json="Prints the response of the admin API.")),
    """The server runs under systemd. Run this command as root. The configuration file is
    /etc/tidemark/tidemarkd.yaml. You may edit it after it has been created, and these commands
    preserve your settings. If a command is interrupted, you can safely run it again. The
    subcommands that take --token also manage nodes in containers, from any machine.""",
    (Option("--admin", "HOST:PORT", """The address of the admin port, if it is not
            127.0.0.1:1080, or https://HOST:PORT for its TLS port.""", options.admin),),
    around="node.verbs:call")
