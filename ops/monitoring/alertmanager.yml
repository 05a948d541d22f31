# Alertmanager configuration for the alerts of alerts.yml, with which one cause sends one
# notification. Add the inhibition rules and the grouping to your own configuration, or use this
# file and tell its receiver where to send notifications.
route:
  receiver: operators
  # Several nodes that report the same problem send one notification.
  group_by: [job, alertname]

receivers:
  - name: operators
    # email_configs: [{to: ops@example.org, from: alerts@example.org, smarthost: "localhost:25"}]

# The head of alerts.yml explains the labels.
inhibit_rules:
  # Problems that explain other alerts in the same cluster.
  - source_matchers: ['problem="node-down"']
    target_matchers: ['covered_by=~"(.* )?node-down( .*)?"']
    equal: [job]
  - source_matchers: ['problem="bad-link"']
    target_matchers: ['covered_by=~"(.* )?bad-link( .*)?"']
    equal: [job]
  - source_matchers: ['problem="slow-node"']
    target_matchers: ['covered_by=~"(.* )?slow-node( .*)?"']
    equal: [job]
  - source_matchers: ['problem="network"']
    target_matchers: ['covered_by=~"(.* )?network( .*)?"']
    equal: [job]
  - source_matchers: ['problem="no-leader"']
    target_matchers: ['covered_by=~"(.* )?no-leader( .*)?"']
    equal: [job]
  - source_matchers: ['problem="etcd"']
    target_matchers: ['covered_by=~"(.* )?etcd( .*)?"']
    equal: [job]
  - source_matchers: ['problem="damaged"']
    target_matchers: ['covered_by=~"(.* )?damaged( .*)?"']
    equal: [job]
  - source_matchers: ['problem="disk-full"']
    target_matchers: ['covered_by=~"(.* )?disk-full( .*)?"']
    equal: [job]
  - source_matchers: ['problem="all-refused"']
    target_matchers: ['covered_by=~"(.* )?all-refused( .*)?"']
    equal: [job]
  - source_matchers: ['problem="password-server"']
    target_matchers: ['covered_by=~"(.* )?password-server( .*)?"']
    equal: [job]
  - source_matchers: ['problem="relay"']
    target_matchers: ['covered_by=~"(.* )?relay( .*)?"']
    equal: [job]
  - source_matchers: ['problem="cold-store"']
    target_matchers: ['covered_by=~"(.* )?cold-store( .*)?"']
    equal: [job]
  - source_matchers: ['problem="deferred"']
    target_matchers: ['covered_by=~"(.* )?deferred( .*)?"']
    equal: [job]

  # Problems that explain other alerts of the same node.
  - source_matchers: ['problem="disk-full"']
    target_matchers: ['covered_on_node_by=~"(.* )?disk-full( .*)?"']
    equal: [job, instance]
  - source_matchers: ['problem="disk-filling"']
    target_matchers: ['covered_on_node_by=~"(.* )?disk-filling( .*)?"']
    equal: [job, instance]
  - source_matchers: ['problem="damaged"']
    target_matchers: ['covered_on_node_by=~"(.* )?damaged( .*)?"']
    equal: [job, instance]
  - source_matchers: ['problem="unrepaired"']
    target_matchers: ['covered_on_node_by=~"(.* )?unrepaired( .*)?"']
    equal: [job, instance]
