# Prometheus alerting rules for Tidemark. List this file under rule_files. Define one scrape job for
# each cluster, with a name that begins with "tidemark":
#
#	scrape_configs:
#	  - job_name: tidemark
#	    static_configs: [{targets: ["10.0.0.1:1081", "10.0.0.2:1081", "10.0.0.3:1081"]}]
#
# Severity "critical" means that users are affected now, or will be after one more failure.
# Severity "warning" means that the problem needs attention within days.
groups:
  - name: tidemark
    rules:
      - alert: TidemarkNodeDown
        expr: up{job=~"tidemark.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Tidemark node {{ $labels.instance }} is down or unreachable"
          description: >-
            Prometheus cannot scrape this node. If the node is down, its partitions fail over to the
            other nodes of the cluster, and its clients have to reconnect. Run
            `systemctl status tidemarkd` on the node. If the machine is permanently lost, run
            `tidemark node remove --lost ID` on another node.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-lost-damaged-or-stolen-node

      - alert: TidemarkNodesCutOff
        expr: tidemark_peers_silent > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot reach {{ $value }} other nodes"
          description: >-
            The other nodes are down, or the network between the nodes has failed. Run
            `tidemark status` to see which nodes cannot reach each other.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#failures

      - alert: TidemarkPartitionWithoutLeader
        expr: tidemark_partitions_unavailable > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader that {{ $labels.instance }} can reach"
          description: >-
            Users whose accounts are in these partitions can neither read nor receive mail through
            this node. Run `tidemark status` to see the cause and which nodes to start or repair.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#failures

      - alert: TidemarkCopyDamaged
        expr: tidemark_partitions_damaged > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partition replicas on {{ $labels.instance }} are damaged"
          description: >-
            Replicas on other nodes serve the affected accounts. Check this node's disk, then
            replace the node by following the procedure for a lost node.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-lost-damaged-or-stolen-node

      # When a node has been down for ten minutes (cluster.replace-after), the other nodes create
      # new replicas of its partitions.
      - alert: TidemarkCopiesMissing
        expr: tidemark_partitions_short_of_copies > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.instance }} have too few replicas"
          description: >-
            One more node failure may make the accounts in these partitions unavailable. Start the
            node that is down, or add a new node with `tidemark node join`.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-lost-damaged-or-stolen-node

      - alert: TidemarkDiskFull
        expr: tidemark_log_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The data disk of {{ $labels.instance }} is full"
          description: >-
            New messages are deferred and stay in the queue of the MTA. Users can still read and
            delete messages. Free some disk space; the node then resumes accepting writes
            automatically.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-full-disk

      - alert: TidemarkDiskFillsUp
        expr: predict_linear(tidemark_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The data disk of {{ $labels.instance }} will be full within 24 hours"
          description: >-
            This forecast is based on the growth of disk usage in the last six hours. Free some
            space, enlarge the disk, or add a node. `tidemark account list` shows how much storage
            each account uses.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-full-disk

      - alert: TidemarkSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum by (job, instance, le) (rate(tidemark_log_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Disk writes on {{ $labels.instance }} take {{ $value | humanizeDuration }} (99th
            percentile)"
          description: >-
            Every change to a mailbox waits for a write to the log on disk, so clients see slow
            responses. Check for other processes that use the disk, for a dead battery in the disk
            controller, and for a failing disk (`smartctl -a`).
          runbook_url: file:///usr/share/doc/tidemark/ops/monitoring.md#metrics

      - alert: TidemarkCertificateExpires
        expr: tidemark_certificate_expiry_time_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate for {{ $labels.use }} on {{ $labels.instance }} expires in
            {{ $value | humanizeDuration }}"
          description: >-
            When the certificate expires, mail clients will refuse to connect or, if it is an etcd
            certificate, the node will lose its connection to etcd. Renew a mail certificate and
            run `systemctl reload tidemarkd`. To renew an etcd certificate, run
            `tidemark node restart`.
          runbook_url: file:///usr/share/doc/tidemark/ops/README.md#certificates

      - alert: TidemarkMailDeferred
        expr: >-
          sum by (job) (rate(tidemark_lmtp_deliveries_total{outcome="deferred"}[15m]))
          / sum by (job) (rate(tidemark_lmtp_deliveries_total[15m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of incoming messages are being deferred"
          description: >-
            Deferred messages stay in the queue of the MTA, which retries them and bounces them
            after several days. Common causes are a full disk and partitions without a leader. Run
            `journalctl -u tidemarkd -p warning` to find the cause in the log.
          runbook_url: file:///usr/share/doc/tidemark/ops/monitoring.md#metrics

      - alert: TidemarkMailRefused
        expr: >-
          sum by (job) (rate(tidemark_lmtp_deliveries_total{outcome="refused"}[1h]))
          / sum by (job) (rate(tidemark_lmtp_deliveries_total[1h])) > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of incoming messages are being rejected"
          description: >-
            Rejected messages bounce back to their senders. The usual cause is accounts that are
            over quota. Run `tidemark account list` to find these accounts.
          runbook_url: file:///usr/share/doc/tidemark/ops/people.md#quotas

      - alert: TidemarkManyFailedLogins
        expr: sum by (job) (rate(tidemark_auth_attempts_total{outcome="failed"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} logins per second are failing"
          description: >-
            An attacker may be guessing passwords, or a client may be using an outdated password.
            Run `journalctl -u tidemarkd -g "not authenticated"` to see the client addresses.
            fail2ban can block these addresses automatically.
          runbook_url: file:///usr/share/doc/tidemark/ops/people.md#fail2ban

      - alert: TidemarkEtcdAway
        expr: tidemark_coordinator_health != 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot use etcd"
          description: >-
            Users are not affected yet, but failover does not work without etcd: if a node fails
            now, no other node takes over its partitions. Run `tidemark status` to see the cause,
            and `systemctl status tidemark-etcd` on the machines that run etcd.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-lost-etcd

      - alert: TidemarkEtcdShortOfMembers
        expr: tidemark_etcd_members_missing + tidemark_etcd_members_silent > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} etcd members are missing or unreachable"
          description: >-
            etcd may lose its quorum if one more member fails. Run `tidemark status` to see which
            machine is affected. Then start etcd on that machine, or remove the machine from the
            cluster.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#a-lost-etcd

      - alert: TidemarkVersionsDiffer
        expr: count by (job) (count by (job, build) (tidemark_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} run {{ $value }} different Tidemark versions"
          description: >-
            A rolling upgrade has not been completed. Install the new package on all machines, then
            run `tidemark node restart` on each machine in turn.
          runbook_url: file:///usr/share/doc/tidemark/ops/trouble.md#upgrade-and-the-way-back

      # tidemark-backup.timer makes a backup every hour.
      - alert: TidemarkBackupOld
        expr: time() - tidemark_backup_time_seconds > 3 * 3600
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has not been backed up in the last three hours"
          description: >-
            Run `journalctl -u tidemark-backup` to see why backups are failing. If backups are not
            set up yet, enable them with `systemctl enable --now tidemark-backup.timer`.
          runbook_url: file:///usr/share/doc/tidemark/ops/backup.md#backup-and-restore

      - alert: TidemarkSearchIndexBehind
        expr: tidemark_search_index_behind_seconds > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The search index on {{ $labels.instance }} is {{ $value | humanizeDuration }}
            behind"
          description: >-
            Full-text searches are slow for messages that are not indexed yet. A backlog is normal
            after an import and clears by itself. Otherwise, the node is short of CPU time or its
            disk is full.
          runbook_url: file:///usr/share/doc/tidemark/ops/monitoring.md#metrics
