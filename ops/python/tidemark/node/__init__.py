"""tidemark.node: ops/node. Each verb is a module with run(); __main__.py starts it, options.py
reads what was said. They share

    node.py         this machine's node: what it says, its service, its etcd
    remote.py       the verbs that also work through the admin API alone
    anew.py         a machine that was a node becomes a new one; invitation.py: with a token
    leaving.py      what belongs to a cluster goes from this machine
    locking.py      one verb at a time changes this machine's member of etcd
    hand_over.py    how far a node is that is being restarted
    lock_steps.py   how keys and certificates change when a machine was stolen
    witness.py      the verbs on a witness; witness_join.py sets it up, and offers min_insync.py
    services.py     the systemd units; installing.py and paths.py set them up
    etcd_member.py  the local etcd member; etcd_joining.py and etcd_keeping.py maintain membership
    etcd_program.py the local copy of etcd; etcd_upgrade.py replaces it under a running member

and with ops/cluster, in the folder above

    cluster_wait.py   waits until partitions have moved, and counts those that are left
    progress.py       shows that, and how long the rest will take
"""
