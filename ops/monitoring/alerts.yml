# Prometheus alerting rules for Tidemark. List this file under rule_files. Define one scrape job for
# each cluster, with a name that begins with "tidemark":
#
#	scrape_configs:
#	  - job_name: tidemark
#	    static_configs: [{targets: ["10.0.0.1:1081", "10.0.0.2:1081", "10.0.0.3:1081"]}]
#
# Severity "critical" means that users are affected now, or will be after one more failure.
# Severity "warning" means that the problem needs attention within days.
#
# With the inhibition rules of alertmanager.yml, one cause sends one notification. The rules use
# three labels:
#
#   problem             names the failure that this alert reports
#   covered_by          lists the problems that mute this alert, if they occur in the same cluster
#   covered_on_node_by  lists the problems that mute this alert, if they occur on the same node
#
# Give an alert a longer `for` than the alerts that cover it.
#
# An alert's runbook_url is its section of docs/reference/alerts.md, which is generated from the
# annotations condition, description and procedure_url (the section of the manual that applies).
groups:
  - name: tidemark
    rules:
      - alert: TidemarkNodeDown
        expr: up{job=~"tidemark.*"} == 0
        for: 2m
        labels: {severity: critical, problem: node-down}
        annotations:
          summary: "Tidemark node {{ $labels.instance }} is down or unreachable"
          condition: Prometheus cannot scrape a node.
          description: >-
            Prometheus cannot scrape this node. If the node is down, its partitions fail over to the
            other nodes of the cluster, and its clients have to reconnect. Run
            `systemctl status tidemarkd` on the node. If the machine is permanently lost, run
            `tidemark node remove --lost ID` on another node.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarknodedown
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#replacing-a-node

      # The verdict outlasts each interruption, so a flapping link does not reset this alert.
      - alert: TidemarkLinkBad
        expr: max by (job, link) (tidemark_link_state) > 0
        for: 45s
        labels: {severity: critical, problem: bad-link}
        annotations:
          summary: "The link between the nodes {{ $labels.link }} is bad:
            {{ if ge $value 4.0 }}large packets are lost{{ else if ge $value 3.0 }}heartbeats are
            lost{{ else if ge $value 2.0 }}heartbeats are often late{{ else }}it has failed
            repeatedly{{ end }}"
          condition: The link between two running nodes is cut, flaps or drops large packets.
          description: >-
            Replicas that reach both nodes lead their partitions, and mail may become unavailable
            if one of those fails. Check the cables, switches, routes, firewalls and the MTU between
            the two nodes. The alert ends at most 10 minutes after the repair.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarklinkbad
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-bad-link

      # The peers report the node too, because a starved one may not answer Prometheus.
      - alert: TidemarkNodeSlow
        expr: max by (job, slow_node) (tidemark_slow_node_state) >= 0
        for: 45s
        labels: {severity: warning, problem: slow-node}
        annotations:
          summary: "Node {{ $labels.slow_node }} {{ if ge $value 3.0 }}is starved of CPU
            time{{ else if ge $value 2.0 }}has a slow disk{{ else if ge $value 1.0 }}has been slow
            repeatedly{{ else }}is set aside by the operator{{ end }}"
          condition: A node is much slower than its peers, or is set aside.
          description: >-
            Partitions that can spare this node have one in-sync replica fewer. Check
            its disk and its CPU time; `tidemark status` shows the delays. The alert ends at most 10
            minutes after the repair, or with `tidemark node set-aside --undo`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarknodeslow
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-slow-node

      - alert: TidemarkNodesCutOff
        expr: tidemark_peers_silent > 0
        for: 3m
        labels: {severity: critical, problem: network, covered_by: node-down bad-link}
        annotations:
          summary: "Node {{ $labels.instance }} cannot reach {{ $value }} other nodes"
          condition: A node cannot reach other nodes.
          description: >-
            The other nodes are down, or the network between the nodes has failed. Run
            `tidemark status` to see which nodes cannot reach each other.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarknodescutoff
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#nodes-cannot-reach-each-other

      - alert: TidemarkPartitionWithoutLeader
        expr: tidemark_partitions_unavailable > 0
        for: 1m
        labels: {severity: critical, problem: no-leader}
        annotations:
          summary: "{{ $value }} partitions have no leader that {{ $labels.instance }} can reach"
          condition: A partition has no leader that a node can reach.
          description: >-
            Users whose accounts are in these partitions can neither read nor receive mail through
            this node. Run `tidemark status` to see the cause and which nodes to start or repair.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkpartitionwithoutleader
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#accounts-are-unavailable

      - alert: TidemarkPortBlocked
        expr: tidemark_lane_blocked_peers{direction="out"} > 0
        for: 1m
        labels: {severity: critical, problem: network, covered_by: bad-link}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the {{ $labels.lane }} port of {{ $value }}
            running nodes"
          condition: A node cannot reach one cluster port of a running node.
          description: >-
            A firewall rule is probably missing. Mail may be slow, and is unavailable through nodes
            that have no working lane. Run `tidemark status` to see which port to open.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkportblocked
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-blocked-port

      - alert: TidemarkDiskNotWorking
        expr: tidemark_disk_probe_ok == 0
        for: 2m
        labels: {severity: critical, covered_on_node_by: disk-full}
        annotations:
          summary: "Test writes to the data disk of {{ $labels.instance }} fail or hang"
          condition: Test writes to a node's disk fail or hang.
          description: >-
            Other nodes take over its partitions if they can. Check the disk and the kernel's log.
            If the disk is broken, replace the node.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdisknotworking
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-failed-disk

      # The metric itself waits for ten seconds. This alert therefore precedes those that name the
      # cause, which then mute its repetitions.
      - alert: TidemarkPartitionCannotCommit
        expr: tidemark_partitions_stalled > 0
        labels: {severity: critical, covered_by: no-leader disk-full}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} cannot commit changes"
          condition: A partition has not been able to commit for ten seconds, whatever the cause.
          description: >-
            Users whose accounts are in these partitions can neither change nor receive mail. Run
            `tidemark status` to see the cause.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkpartitioncannotcommit
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#accounts-are-unavailable

      - alert: TidemarkCopyDamaged
        expr: tidemark_partitions_damaged > 0
        for: 5m
        labels: {severity: critical, problem: damaged}
        annotations:
          summary: "{{ $value }} partition replicas on {{ $labels.instance }} are damaged"
          condition: A replica of a partition is damaged.
          description: >-
            Replicas on other nodes serve the affected accounts. Run `tidemark scrub` to see
            whether the node is repairing itself. If it cannot, check its disk, then replace the
            node by following the procedure for a lost node.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcopydamaged
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#damaged-data

      - alert: TidemarkChangesSetAside
        expr: tidemark_aside_items{reason="discarded"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has set aside acknowledged changes"
          condition: A node keeps acknowledged changes that its partitions have lost.
          description: >-
            Disks were rolled back or damaged, and partitions have continued without these changes.
            Restore the missing messages from aside/ in the node's data directory, and then delete
            the items there.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkchangessetaside
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#acknowledged-changes-were-set-aside

      - alert: TidemarkMessagesLost
        expr: tidemark_scrub_affected_messages > 0
        for: 10m
        labels: {severity: critical, problem: unrepaired, covered_on_node_by: damaged}
        annotations:
          summary: "{{ $value }} messages on {{ $labels.instance }} have no intact copy"
          condition: A node has messages of which it finds no intact copy.
          description: >-
            Run `tidemark scrub`. It names each message by account, folder and UID, and prints the
            command that restores it from a backup.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkmessageslost
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#lost-messages

      - alert: TidemarkDataDamaged
        expr: tidemark_scrub_damaged > 0
        for: 1h
        labels: {severity: critical, problem: unrepaired, covered_on_node_by: damaged unrepaired}
        annotations:
          summary: "{{ $labels.instance }} has damaged data that is not repaired yet"
          condition: A node has damaged data that it has not repaired.
          description: >-
            Run `tidemark scrub` to see what prevents the repair, which messages are affected and
            which backup has them. Check the node's disk.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdatadamaged
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#damaged-data

      - alert: TidemarkScrubOverdue
        expr: >-
          tidemark_scrub_due_time_seconds > 0
          and time() - tidemark_scrub_due_time_seconds > 6 * 3600
        for: 2h
        labels: {severity: warning, covered_on_node_by: damaged unrepaired}
        annotations:
          summary: "{{ $labels.instance }} has not verified its data within scrub.period"
          condition: A node's verification of all its data is more than six hours late.
          description: >-
            Damage may go unnoticed. Run `tidemark scrub` to see the progress. Raise
            `scrub.bandwidth` and `scrub.cpu-percent`, or run `tidemark scrub --now` at a quiet
            time.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkscruboverdue
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#damaged-data

      - alert: TidemarkColdPackUnreadable
        expr: tidemark_cold_unreadable_pack > 0
        labels: {severity: critical}
        annotations:
          summary: "Object {{ $labels.object }} is {{ $labels.state }} in store {{ $labels.store }}"
          condition: A pack of old mail is missing or damaged. The alert names the object.
          description: >-
            The old messages in this pack are unavailable. Copy the object back from an earlier
            version or a mirror. `tidemark cold check --read` names the affected messages. Packing
            pauses while the store lacks many packs; after a change of its URL, finish the copy.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldpackunreadable
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#failures

      - alert: TidemarkColdReadsFailing
        expr: increase(tidemark_cold_read_failures_total[10m]) > 0
        labels: {severity: critical, problem: cold-store}
        annotations:
          summary: "{{ $labels.instance }} cannot read old messages from the object store"
          condition: >-
            A node could not read an old message from its object store in the last ten minutes.
          description: >-
            Clients get a temporary error for these messages. Run `tidemark cold status` to see
            why the store fails, and `tidemark cold check` to find missing packs.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldreadsfailing
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#failures

      - alert: TidemarkColdStoreWrong
        expr: tidemark_cold_store_wrong + tidemark_cold_store_unconfigured > 0
        labels: {severity: critical, problem: cold-store}
        annotations:
          summary: "{{ $labels.instance }} has a wrong URL, or none, for store {{ $labels.store }}"
          condition: A store that holds mail has a wrong URL, or is not configured.
          description: >-
            Old messages may be unavailable, and nothing is packed into this store. Correct the
            `cold` section and reload. `tidemark cold status` has the details.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldstorewrong
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#the-identity-of-a-store

      - alert: TidemarkColdRuleDeletesPacks
        expr: tidemark_cold_rules_deleting > 0
        labels: {severity: critical, problem: cold-store}
        annotations:
          summary: "A lifecycle rule deletes the packs in store {{ $labels.store }}"
          condition: A lifecycle rule of a store deletes packs.
          description: >-
            The provider will destroy old mail, so packing is paused. Remove the rule that
            `tidemark cold check` names.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldruledeletespacks
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#lifecycle-rules

      - alert: TidemarkColdRulesDoubtful
        expr: tidemark_cold_rules_archiving + tidemark_cold_rules_unreadable > 0
        for: 1h
        labels: {severity: warning, covered_by: cold-store}
        annotations:
          summary: "The lifecycle rules of store {{ $labels.store }} archive packs or are unreadable"
          condition: A store's lifecycle rules archive packs, or cannot be read.
          description: >-
            Old mail may become unreadable. `tidemark cold check` reports what to do.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldrulesdoubtful
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#lifecycle-rules

      - alert: TidemarkColdUnknownObjects
        expr: sum by (job) (increase(tidemark_cold_unknown_total[25h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The object store has objects that this cluster did not write"
          condition: An object store has new objects that this cluster did not write.
          description: >-
            No pack is deleted for cold.keep, and at least for a week. This is normal after a restore.
            Otherwise, a copy of the cluster is running: stop it, or set cold.read-only on it.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldunknownobjects
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#restores-and-clones

      - alert: TidemarkColdHeartbeatOld
        expr: tidemark_cold_heartbeat_age_seconds > 2 * 86400
        for: 1h
        labels: {severity: warning, covered_by: cold-store no-leader, covered_on_node_by: disk-full}
        annotations:
          summary: "{{ $labels.instance }} has written no heartbeat to {{ $labels.store }} for two days"
          condition: A node has written no heartbeat to an object store for two days.
          description: >-
            Without heartbeats, a restored copy of the cluster may eventually delete this cluster's
            packs. Run `tidemark cold status` to see why the store cannot be written.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldheartbeatold
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#restores-and-clones

      - alert: TidemarkColdBacklog
        expr: tidemark_cold_due_bytes > 0 and delta(tidemark_cold_due_bytes[1h]) >= 0
        for: 6h
        labels: {severity: warning, covered_by: cold-store node-down no-leader}
        annotations:
          summary: "The backlog of packing on {{ $labels.instance }} has not shrunk for six hours"
          condition: Old mail is due for packing, and the backlog does not shrink.
          description: >-
            Old mail stays on the nodes' disks. Run `tidemark cold status` to see why packing is
            paused.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldbacklog
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#failures

      - alert: TidemarkColdExpiredPacks
        expr: tidemark_cold_expired_bytes > 0
        for: 6h
        labels: {severity: warning, covered_by: cold-store}
        annotations:
          summary: "{{ $labels.instance }} cannot delete expired packs from {{ $labels.store }}"
          condition: A node cannot delete expired packs.
          description: >-
            Check that the store's credentials allow listing and deleting objects, and that the
            bucket has no object lock. `tidemark cold status` shows the error.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcoldexpiredpacks
          procedure_url: file:///usr/share/doc/tidemark/docs/old-mail.md#deletion

      # When a node has been down for ten minutes (cluster.replace-after), the other nodes create
      # new replicas of its partitions.
      - alert: TidemarkCopiesMissing
        expr: tidemark_partitions_short_of_copies > 0
        for: 20m
        labels:
          severity: warning
          covered_by: node-down network no-leader damaged disk-full slow-node bad-link
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} have too few replicas"
          condition: A partition has fewer replicas than `cluster.copies`.
          description: >-
            One more node failure may make the accounts in these partitions unavailable. Start the
            node that is down, or add a new node with `tidemark node join`. If no disk has space for
            the replicas, `tidemark status` names the one to enlarge.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcopiesmissing
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#replacing-a-node

      # A node that is down does not cover this alert, because that alone puts no mail at risk.
      - alert: TidemarkSingleCopy
        expr: tidemark_partitions_single_copy > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the only current copy of {{ $value }} partitions"
          condition: A partition of a cluster has only one in-sync replica.
          description: >-
            If this node's disk fails, the changes that it has accepted alone are lost. Start the
            node that is down, or add a new node with `tidemark node join`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarksinglecopy
          procedure_url: file:///usr/share/doc/tidemark/docs/cluster.md#two-machines

      - alert: TidemarkDiskFull
        expr: tidemark_log_full == 1
        for: 1m
        labels: {severity: critical, problem: disk-full}
        annotations:
          summary: "The data disk of {{ $labels.instance }} is full"
          condition: A node's data disk is full.
          description: >-
            New messages are deferred and stay in the queue of the MTA. Users can still read and
            delete messages. Free some disk space; the node then resumes accepting writes
            automatically.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdiskfull
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-full-disk

      - alert: TidemarkDiskFillsUp
        expr: predict_linear(tidemark_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning, problem: disk-filling, covered_on_node_by: disk-full}
        annotations:
          summary: "The data disk of {{ $labels.instance }} will be full within 24 hours"
          condition: At the current rate of growth, a node's data disk will be full within 24 hours.
          description: >-
            This forecast is based on the growth of disk usage in the last six hours. Free some
            space, enlarge the disk, or add a node. `tidemark account list` shows how much storage
            each account uses.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdiskfillsup
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-full-disk

      - alert: TidemarkDiskAlmostFull
        expr: tidemark_disk_free_bytes / tidemark_disk_total_bytes < 0.1
        for: 15m
        labels: {severity: warning, covered_on_node_by: disk-full disk-filling}
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the data disk of
            {{ $labels.instance }} is free"
          condition: Less than 10% of a node's data disk is free.
          description: >-
            When the disk is full, new messages are deferred. Free some space, enlarge the disk, or
            add a node. `tidemark account list` shows how much storage each account uses.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdiskalmostfull
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-full-disk

      - alert: TidemarkSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum by (job, instance, le) (rate(tidemark_log_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning, covered_by: slow-node, covered_on_node_by: disk-full}
        annotations:
          summary: "Disk writes on {{ $labels.instance }} take {{ $value | humanizeDuration }} (99th
            percentile)"
          condition: The 99th percentile of a node's fsync latency is above 100 ms.
          description: >-
            Every change to a mailbox waits for a write to the log on disk, so clients see slow
            responses. Check for other processes that use the disk, for a dead battery in the disk
            controller, and for a failing disk (`smartctl -a`).
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkslowdisk
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-slow-disk

      - alert: TidemarkCertificateExpires
        expr: tidemark_certificate_expiry_time_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate for {{ $labels.use }} on {{ $labels.instance }} expires in
            {{ $value | humanizeDuration }}"
          condition: A certificate for clients or for etcd expires in less than 14 days.
          description: >-
            When the certificate expires, mail clients will refuse to connect or, if it is an etcd
            certificate, the node will lose its connection to etcd. Replace the files of a mail
            certificate, and the node loads them. To renew an etcd certificate, run
            `tidemark node restart`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkcertificateexpires
          procedure_url: file:///usr/share/doc/tidemark/docs/install.md#tls-certificates

      - alert: TidemarkDomainCertificateExpires
        expr: >-
          min by (job, domain, name) (tidemark_domain_certificate_expiry_time_seconds) - time()
          < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.name }} of {{ $labels.domain }} needs renewal"
          condition: A domain's certificate has expired, or expires in less than 14 days.
          description: >-
            Mail clients refuse an expired certificate. Upload a new one with
            `tidemark domain upload-certificate`, or delete it if it is no longer used.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdomaincertificateexpires
          procedure_url: file:///usr/share/doc/tidemark/docs/install.md#customers-certificates

      - alert: TidemarkDomainKeysOutdated
        expr: tidemark_domain_keys_outdated == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "DKIM keys and certificates are not updated on {{ $labels.instance }}"
          condition: A node cannot read the domains' keys, or cannot write them for the MTA.
          description: >-
            The node keeps using the keys that it has. Check `tidemark status` for unavailable
            partitions, and the log for `cannot write the key files for the MTA`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdomainkeysoutdated
          procedure_url: file:///usr/share/doc/tidemark/docs/sending.md#key-files

      - alert: TidemarkAllMailRefused
        expr: >-
          count by (job) ((sum by (job, instance)
          (increase(tidemark_lmtp_deliveries_total{outcome=~"refused|unknown-recipient"}[15m]))
          >= 5) / sum by (job, instance) (increase(tidemark_lmtp_deliveries_total[15m])) > 0.9)
        for: 5m
        labels: {severity: critical, problem: all-refused}
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} reject almost all incoming messages"
          condition: >-
            A node rejects more than 90% of incoming messages, and at least five in 15 minutes.
            Unknown recipients count as rejections.
          description: >-
            Rejected messages bounce and are not delivered later. Common causes are a domain that
            is missing from lmtp.domains, and a server-wide Sieve script that rejects messages. Run
            `journalctl -u tidemarkd -g 'not delivered.*reply="5'` on each node; the field "why" has
            the cause.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkallmailrefused
          procedure_url: file:///usr/share/doc/tidemark/docs/domains-and-aliases.md#how-an-address-finds-its-account

      - alert: TidemarkSendingLimitReached
        expr: >-
          sum by (job) (increase(tidemark_sending_limited_total[15m])) > 0
          or sum by (job) (increase(tidemark_sieve_mails_total{outcome="limited"}[15m])) > 0
        labels: {severity: warning, problem: sending-limit}
        annotations:
          summary: "An account or a domain of {{ $labels.job }} has reached a sending limit"
          condition: A sending limit held back mail in the last 15 minutes.
          description: >-
            A stolen password may be sending spam. Run `tidemark status` within an hour to find the
            account, or later `journalctl -u tidemarkd -g 'many mails|sending limit'`. Check its
            logins with `tidemark account show`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarksendinglimitreached
          procedure_url: file:///usr/share/doc/tidemark/docs/sending.md#sending-limits

      - alert: TidemarkRelayUnavailable
        expr: >-
          sum by (job) (increase(tidemark_jmap_mails_total{outcome=~"unavailable|unknown"}[15m]))
          >= 5
          or sum by (job) (increase(tidemark_sieve_mails_total{outcome="unavailable"}[15m])) >= 5
        for: 5m
        labels: {severity: critical, problem: relay}
        annotations:
          summary: "The outgoing SMTP relay of {{ $labels.job }} does not accept messages"
          condition: The outgoing SMTP relay did not accept five messages in 15 minutes.
          description: >-
            JMAP clients cannot send, and messages that Sieve scripts redirect are deferred. Run
            `journalctl -u tidemarkd -g 'the relay (takes no|has not)'` to see the error, and check
            the server that sending.relay names.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkrelayunavailable
          procedure_url: file:///usr/share/doc/tidemark/docs/jmap-and-push.md#sending-by-jmap

      - alert: TidemarkLdapEntriesVanished
        expr: max by (job) (tidemark_ldap_vanished) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Many accounts of {{ $labels.job }} have lost their LDAP entries"
          condition: Many entries have vanished from the LDAP directory at the same time.
          description: >-
            Mail for these accounts is deferred. Check the directory and the service account's
            rights. If the users have left, run `tidemark account confirm-departures`. If their
            entries were recreated, run `tidemark account rebind --all`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkldapentriesvanished
          procedure_url: file:///usr/share/doc/tidemark/docs/accounts.md#departures

      - alert: TidemarkPasswordServerDown
        expr: >-
          count by (job) ((sum by (job, instance)
          (increase(tidemark_users_answers_total{answer="unavailable"}[5m])) >= 3)
          / sum by (job, instance) (increase(tidemark_users_answers_total[5m])) > 0.5)
        for: 2m
        labels: {severity: critical, problem: password-server}
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} get no answer from the password server"
          condition: The external authentication server does not answer most of a node's requests.
          description: >-
            Users cannot log in unless their login is cached. Check the LDAP servers, Dovecot's
            authentication service with its database, or the HTTP service. Run
            `journalctl -u tidemarkd -g 'no (answer|connection)|outcome=unavailable'` to see the
            errors and the affected accounts.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkpasswordserverdown
          procedure_url: file:///usr/share/doc/tidemark/docs/accounts.md#external-authentication

      # The next alerts look back in time. These two rules keep them from reporting the effects of a
      # problem after it has ended, when it no longer mutes them.
      - record: job:tidemark_problem_ended:15m
        expr: >-
          count by (job, problem) (max_over_time(ALERTS{problem!="", alertstate="firing"}[15m]))
          unless count by (job, problem) (ALERTS{problem!="", alertstate="firing"})

      - record: job:tidemark_problem_ended:1h
        expr: >-
          count by (job, problem) (max_over_time(ALERTS{problem!="", alertstate="firing"}[1h]))
          unless count by (job, problem) (ALERTS{problem!="", alertstate="firing"})

      # An MTA retries one message at most four times in 15 minutes. Deferrals for accounts that are
      # over quota are not a failure of the server.
      - alert: TidemarkMailDeferred
        expr: >-
          (sum by (job) (increase(tidemark_lmtp_deliveries_total{outcome="deferred"}[15m]))
          - (sum by (job) (increase(tidemark_lmtp_deferred_over_quota_total[15m]))
          or 0 * count by (job) (tidemark_lmtp_deliveries_total)) >= 5)
          / sum by (job) (increase(tidemark_lmtp_deliveries_total[15m])) > 0.05
          unless on (job) job:tidemark_problem_ended:15m{
          problem=~"node-down|network|no-leader|disk-full|password-server|relay"}
        for: 10m
        labels:
          severity: critical
          problem: deferred
          covered_by: node-down network no-leader disk-full password-server relay
        annotations:
          summary: "{{ $value | humanizePercentage }} of incoming messages are being deferred"
          condition: >-
            More than 5% of incoming messages, and at least five in 15 minutes, are deferred.
            Deferrals for accounts that are over quota do not count.
          description: >-
            Deferred messages stay in the queue of the MTA, which retries them and bounces them
            after several days. Run `journalctl -u tidemarkd -g 'not delivered.*reply="4'` on each
            node; the field "why" has the cause.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkmaildeferred
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#mail-is-deferred

      - alert: TidemarkMailRefused
        expr: >-
          (sum by (job) (increase(tidemark_lmtp_deliveries_total{outcome="refused"}[1h])) >= 5)
          / sum by (job) (increase(tidemark_lmtp_deliveries_total[1h])) > 0.1
          unless on (job) job:tidemark_problem_ended:1h{problem="all-refused"}
        for: 30m
        labels: {severity: warning, covered_by: all-refused}
        annotations:
          summary: "{{ $value | humanizePercentage }} of incoming messages are being rejected"
          condition: More than 10% of incoming messages, and at least five in an hour, are rejected.
          description: >-
            Rejected messages bounce back to their senders. The usual causes are accounts that are
            over quota, and Sieve scripts. Run
            `journalctl -u tidemarkd -g 'not delivered.*reply="5'` to see the accounts and causes.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkmailrefused
          procedure_url: file:///usr/share/doc/tidemark/docs/accounts.md#when-an-account-is-over-quota

      # Lack of memory also defers deliveries. The critical alert then notifies, not this warning.
      - alert: TidemarkClientMemoryShort
        expr: rate(tidemark_client_memory_refusals_total{limit="node"}[10m]) > 0
        for: 15m
        labels: {severity: warning, covered_by: no-leader deferred}
        annotations:
          summary: "{{ $labels.instance }} is refusing commands for lack of memory"
          condition: A node refuses commands because its memory for clients is running out.
          description: >-
            Clients hold more than half of the node's memory budget. Run
            `journalctl -u tidemarkd -g 'memory limit reached'` to see the refused accounts and how
            much they hold. Block abusive accounts, or raise `memory.clients`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkclientmemoryshort
          procedure_url: file:///usr/share/doc/tidemark/docs/imap.md#memory-limits

      - alert: TidemarkManyUnknownRecipients
        expr: >-
          (sum by (job)
          (increase(tidemark_lmtp_deliveries_total{outcome="unknown-recipient"}[1h])) >= 20)
          / sum by (job) (increase(tidemark_lmtp_deliveries_total[1h])) > 0.25
          unless on (job) job:tidemark_problem_ended:1h{problem="all-refused"}
        for: 30m
        labels: {severity: warning, covered_by: all-refused}
        annotations:
          summary: "{{ $value | humanizePercentage }} of incoming mail is for unknown recipients"
          condition: >-
            More than 25% of incoming messages, and at least 20 in an hour, are for addresses that
            no account has.
          description: >-
            A domain may be missing from lmtp.domains, or the MTA may not check recipients. Run
            `journalctl -u tidemarkd -g 'not delivered.*reply="550 5.1.1'` to see the addresses.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkmanyunknownrecipients
          procedure_url: file:///usr/share/doc/tidemark/docs/domains-and-aliases.md#how-an-address-finds-its-account

      - alert: TidemarkLoginsUnavailable
        expr: >-
          (sum by (job) (increase(tidemark_auth_attempts_total{outcome="unavailable"}[5m])) >= 3)
          / sum by (job) (increase(tidemark_auth_attempts_total[5m])) > 0.1
          unless on (job) job:tidemark_problem_ended:15m{
          problem=~"password-server|no-leader|network"}
        for: 8m
        labels: {severity: critical, covered_by: password-server no-leader network}
        annotations:
          summary: "{{ $value | humanizePercentage }} of logins fail because of a server problem"
          condition: >-
            More than 10% of logins, and at least three in five minutes, fail because of a server
            problem.
          description: >-
            The nodes cannot check passwords or tokens. Run
            `journalctl -u tidemarkd -g 'outcome=unavailable'` to see the affected accounts, and
            `tidemark account show NAME` to see the reason.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkloginsunavailable
          procedure_url: file:///usr/share/doc/tidemark/docs/support.md#checking-an-account

      - alert: TidemarkManyFailedLogins
        expr: sum by (job) (rate(tidemark_auth_attempts_total{outcome="failed"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} logins per second are failing"
          condition: More than one login per second fails.
          description: >-
            An attacker may be guessing passwords, or a client may be using an outdated password.
            Run `journalctl -u tidemarkd -g "not authenticated"` to see the client addresses.
            fail2ban can block these addresses automatically.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkmanyfailedlogins
          procedure_url: file:///usr/share/doc/tidemark/docs/accounts.md#failed-logins-and-fail2ban

      - alert: TidemarkEtcdAway
        expr: tidemark_coordinator_health != 0
        for: 4m
        labels: {severity: critical, problem: etcd, covered_by: node-down network no-leader}
        annotations:
          summary: "Node {{ $labels.instance }} cannot use etcd"
          condition: >-
            A node cannot use etcd, for example because etcd is unreachable or has lost its quorum.
          description: >-
            Users are not affected yet, but failover does not work without etcd: if a node fails
            now, no other node takes over its partitions. Run `tidemark status` to see the cause,
            and `systemctl status tidemark-etcd` on the machines that run etcd.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarketcdaway
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#recovering-etcd

      - alert: TidemarkEtcdShortOfMembers
        expr: tidemark_etcd_members_missing + tidemark_etcd_members_silent > 0
        for: 15m
        labels: {severity: warning, covered_by: node-down network no-leader etcd}
        annotations:
          summary: "{{ $value }} etcd members are missing or unreachable"
          condition: An etcd member is missing or does not respond.
          description: >-
            etcd may lose its quorum if one more member fails. Run `tidemark status` to see which
            machine is affected. Then start etcd on that machine, or remove the machine from the
            cluster.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarketcdshortofmembers
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#recovering-etcd

      - alert: TidemarkDoubleTakeover
        expr: max by (job) (tidemark_double_takeover) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Both machines of {{ $labels.job }} have taken over"
          condition: Each of two machines has removed the other, and serves mail alone.
          description: >-
            Each accepts mail that the other does not get. Run `tidemark node rejoin --accept-loss`
            on one of them, and rescue its mail.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkdoubletakeover
          procedure_url: file:///usr/share/doc/tidemark/docs/cluster.md#without-a-witness

      - alert: TidemarkVersionsDiffer
        expr: count by (job) (count by (job, build) (tidemark_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} run {{ $value }} different Tidemark versions"
          condition: The nodes of a cluster run different builds of Tidemark.
          description: >-
            A rolling upgrade has not been completed. Install the new package on all machines, then
            run `tidemark node restart` on each machine in turn.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkversionsdiffer
          procedure_url: file:///usr/share/doc/tidemark/docs/upgrade.md#a-cluster

      # tidemark-backup.timer makes a backup every hour. While a partition lacks one, the alert fires
      # for the nodes whose backup is old, or for all nodes if there is no such node. Standalone
      # servers and releases before 0.15.0 report no partitions, so a job with such a node is judged
      # node by node.
      - alert: TidemarkBackupOld
        expr: >-
          time() - tidemark_backup_time_seconds > 3 * 3600
          and on (job) (time() - max by (job, partition)
          (max_over_time(tidemark_backup_partition_time_seconds[3h])) > 3 * 3600
          or tidemark_backup_time_seconds
          unless on (job, instance) tidemark_backup_partition_time_seconds)
          or time() - tidemark_backup_time_seconds
          and on (job) (time() - max by (job, partition)
          (max_over_time(tidemark_backup_partition_time_seconds[3h])) > 3 * 3600)
          unless on (job) (time() - tidemark_backup_time_seconds > 3 * 3600
          or tidemark_backup_time_seconds
          unless on (job, instance) tidemark_backup_partition_time_seconds)
        for: 30m
        labels: {severity: warning, covered_on_node_by: disk-full}
        annotations:
          summary: >-
            {{ if gt $value 10800.0 }}Node {{ $labels.instance }} has not been backed up in the last
            three hours{{ else }}The backup of node {{ $labels.instance }} does not cover the
            cluster{{ end }}{{ range $i, $p := printf "time() - max by (partition)
            (max_over_time(tidemark_backup_partition_time_seconds{job=%[1]q}[3h])) > 3 * 3600
            unless on () (tidemark_backup_time_seconds{job=%[1]q}
            unless on (job, instance) tidemark_backup_partition_time_seconds)"
            $labels.job | query | sortByLabel "partition" }}{{ if eq $i 0 }}; partitions without a
            backup:{{ end }}{{ if lt $i 20 }}
            {{ $p.Labels.partition }}{{ else if eq $i 20 }} ...{{ end }}{{ end }}
          condition: >-
            A partition has no complete backup of a current replica from the last three hours. While
            a node is older than 0.15.0, every node needs a backup.
          description: >-
            `tidemark status` names the node to back up. There, run `journalctl -u tidemark-backup`
            to see why backups are failing. If backups are not set up yet, enable them with
            `systemctl enable --now tidemark-backup.timer`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkbackupold
          procedure_url: file:///usr/share/doc/tidemark/docs/backup.md#making-backups

      - alert: TidemarkBackupIncomplete
        expr: tidemark_backup_incomplete > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of node {{ $labels.instance }} is incomplete"
          condition: A node's last backup lacks mail or has damaged files.
          description: >-
            `journalctl -u tidemark-backup` names the missing messages. Run `tidemark scrub --now`,
            follow its advice, and then make another backup.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkbackupincomplete
          procedure_url: file:///usr/share/doc/tidemark/docs/backup.md#incomplete-backups

      - alert: TidemarkStandbyBehind
        expr: max by (job) (tidemark_standby_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The standby is {{ $value | humanizeDuration }} behind"
          condition: >-
            The standby's copy is incomplete or more than a minute old, for example because it is
            down.
          description: >-
            Run `tidemark standby status` on the standby to see why.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkstandbybehind
          procedure_url: file:///usr/share/doc/tidemark/docs/standby.md#monitoring

      - alert: TidemarkSiteStopped
        expr: max by (job) (tidemark_standby_switching) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The site refuses changes because of a switch to its standby"
          condition: >-
            A switch was interrupted, or the retired site is still running.
          description: >-
            Repeat `tidemark standby switch`, or cancel it with `tidemark standby resume`. If the
            standby has taken over, shut this site down.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarksitestopped
          procedure_url: file:///usr/share/doc/tidemark/docs/standby.md#a-planned-switch

      # The metric is -1 on a node that makes no off-site copies.
      - alert: TidemarkOffsiteOld
        expr: time() - (tidemark_offsite_time_seconds >= 0) > 6 * 3600
        for: 30m
        labels: {severity: warning, covered_on_node_by: disk-full}
        annotations:
          summary: "Node {{ $labels.instance }} has no off-site copy from the last six hours"
          condition: >-
            A node makes off-site copies, but the newest complete backup in them is more than six
            hours old.
          description: >-
            Run `journalctl -u tidemark-offsite` to see why copies are failing, and
            `tidemark offsite list` to see what can be restored.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkoffsiteold
          procedure_url: file:///usr/share/doc/tidemark/docs/backup.md#off-site-copies

      - alert: TidemarkErasureOverdue
        expr: tidemark_erasure_pending_seconds > (tidemark_erasure_deadline_seconds > 0)
        for: 15m
        labels:
          severity: warning
          covered_by: no-leader
          covered_on_node_by: disk-full damaged unrepaired
        annotations:
          summary: "Node {{ $labels.instance }} still has data that was deleted
            {{ $value | humanizeDuration }} ago"
          condition: A node still has deleted data after `erasure.deadline`.
          description: >-
            The deadline for erasing deleted data has passed. Run
            `journalctl -u tidemarkd -g 'erasure is delayed'`; the field "why" has the cause. If
            there is no such line, increase `erasure.rate`.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkerasureoverdue
          procedure_url: file:///usr/share/doc/tidemark/docs/erasure.md#an-overdue-erasure

      - alert: TidemarkClockWrong
        expr: tidemark_clock_ahead_seconds > 0 or tidemark_clock_jump_seconds != 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.instance }} has jumped, or is ahead of another's"
          condition: A clock has jumped in the last day, or two clocks differ by over a minute.
          description: >-
            Nothing expires early, but old mail and backups may stay longer. `tidemark status` names
            the node. Correct its time synchronization.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkclockwrong
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#a-wrong-clock

      - alert: TidemarkNodeUnencrypted
        expr: tidemark_disk_encrypted == 0 and on (job) max by (job) (tidemark_disk_encrypted) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} stores mail unencrypted, unlike other nodes"
          condition: A node's data is not encrypted, although that of another node is.
          description: >-
            A stolen disk of this node would reveal mail. Convert the node, and set
            `encryption: required` so that it cannot start without its encrypted disk.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarknodeunencrypted
          procedure_url: file:///usr/share/doc/tidemark/docs/encryption.md#converting-a-cluster

      # If most nodes agree, the median is their digest.
      - alert: TidemarkOptionsDiffer
        expr: >-
          tidemark_option_digest != on (job, option) group_left ()
          quantile by (job, option) (0.5, tidemark_option_digest)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.option }} differs between {{ $labels.instance }} and other nodes"
          condition: The nodes disagree on a global Sieve script, or on an option that must be equal.
          description: >-
            Run `tidemark status` to see which nodes agree. Correct the others, and reload or
            restart them.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkoptionsdiffer
          procedure_url: file:///usr/share/doc/tidemark/docs/cluster.md#options-that-must-be-equal

      - alert: TidemarkPushFailing
        expr: >-
          sum by (job, instance)
          (increase(tidemark_push_requests_total{outcome=~"failed|rejected|denied"}[30m]))
          > 50 + sum by (job, instance)
          (increase(tidemark_push_requests_total{outcome="accepted"}[30m]))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Most push messages from {{ $labels.instance }} are not delivered"
          condition: >-
            In 30 minutes, a node's failed push messages outnumber the delivered ones by more than
            50.
          description: >-
            JMAP clients learn about new mail late. Run
            `journalctl -u tidemarkd -g 'a push service did not accept a message'` to see the
            errors, and check the node's DNS, its outgoing HTTPS and its clock.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkpushfailing
          procedure_url: file:///usr/share/doc/tidemark/docs/jmap-and-push.md#monitoring-web-push

      - alert: TidemarkQueueIsStuck
        expr: >-
          max by (job, account, folder) (tidemark_queue_oldest_job_seconds{folder="INBOX"}) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A job of the queue {{ $labels.account }} has waited for
            {{ $value | humanizeDuration }}"
          condition: The oldest job in a queue's INBOX arrived more than an hour ago.
          description: >-
            The workers are down or too slow, or a job keeps failing. Run `tidemark account show`
            to see the depth and the sessions. This rule is an example: raise its limit if you
            delay jobs for longer, and add your other folders.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarkqueueisstuck
          procedure_url: file:///usr/share/doc/tidemark/docs/queues.md#the-queue-setting

      - alert: TidemarkSearchIndexBehind
        expr: tidemark_search_index_behind_seconds > 3600
        for: 15m
        labels: {severity: warning, covered_on_node_by: disk-full}
        annotations:
          summary: "The search index on {{ $labels.instance }} is {{ $value | humanizeDuration }}
            behind"
          condition: The search index lags more than one hour behind new messages.
          description: >-
            Full-text searches are slow for messages that are not indexed yet. A backlog is normal
            after an import and clears by itself. Otherwise, the node is short of CPU time or its
            disk is full.
          runbook_url: file:///usr/share/doc/tidemark/docs/reference/alerts.md#tidemarksearchindexbehind
          procedure_url: file:///usr/share/doc/tidemark/docs/troubleshooting.md#rebuilding-the-search-index
