# Required: the image that you have built from the Containerfile, with its tag.
image: ""
imagePullSecrets: []
# Required: the public host name.
hostname: ""
# Required: a Secret with the entries cluster.key and admin-token.
secret: ""
# A Secret of the type kubernetes.io/tls. Without it, each node has a self-signed certificate.
# The nodes notice a renewal without a restart.
tlsSecret: ""

etcd:
  # Required: the client URLs of etcd 3.4 or later.
  urls: []
  # Set either a Secret with ca.crt, tls.crt and tls.key, or plainHttp.
  tlsSecret: ""
  plainHttp: false

# At least 3. Before you lower it, drain and remove the last node. Afterward, delete its volume
# claim, because a removed node's volume refuses to start.
replicas: 3
# No two pods run on machines that have the same value of this label.
topologyKey: kubernetes.io/hostname
storage: {size: 50Gi, className: ""}
resources:
  requests: {cpu: 500m, memory: 2Gi}

# The service for IMAP, JMAP, ManageSieve and the console.
service: {type: ClusterIP, annotations: {}}

# Each list holds NetworkPolicy peers, such as {podSelector: {matchLabels: {app: postfix}}}.
# An empty list closes the ports.
allow:
  mta: []     # LMTP (1024), which has no authentication, and the MTA services (7151 to 7153)
  admin: []   # the admin API over TLS (1443)
  metrics: [] # port 1081
  standby: [] # port 7149, through the service RELEASE-standby

# Further options as variables. An MTA needs these:
#   TIDEMARKD_MTA_NETWORKS: postfix    # its headless service
#   TIDEMARKD_SENDING_RELAY: smtp://postfix:25
# In a new installation, also set resources.limits.memory and these:
#   TIDEMARKD_AUTH_MECHANISMS: PLAIN,LOGIN,EXTERNAL,XOAUTH2,OAUTHBEARER
#   TIDEMARKD_MEMORY_PAGES: auto
#   TIDEMARKD_MEMORY_BLOCK_CACHE: auto
#   TIDEMARKD_MEMORY_OPEN_FILES: auto
#   TIDEMARKD_SEARCH_CACHE: auto
#   TIDEMARKD_SEARCH_OPEN_FILES: auto
#   TIDEMARKD_SEARCH_COMPACTION_THREADS: auto
#   TIDEMARKD_SCRUB_CPU_PERCENT: auto
#   TIDEMARKD_CLUSTER_SNAPSHOT_BANDWIDTH: auto
env: {}
# For backups, and for options that name files.
volumes: []
volumeMounts: []
