# Three nodes, each with an etcd member, Postfix and rspamd. Set the variables in .env; see
# docs/containers.md.
x-logging: &logging
  driver: json-file
  options: {max-size: 20m, max-file: "5"}

x-etcd: &etcd
  image: localhost/tidemark-etcd:${TAG:-latest}
  environment: {MEMBERS: etcd-0 etcd-1 etcd-2}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: unless-stopped
  logging: *logging
  healthcheck: {test: etcdctl endpoint health}
  networks: [etcd]

x-node: &node
  image: localhost/tidemark:${TAG:-latest}
  command: [start-node]
  env_file: [../options.env]
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: unless-stopped
  logging: *logging
  tmpfs: [/tmp]
  sysctls: [net.ipv4.ip_unprivileged_port_start=0]
  stop_grace_period: 60s
  healthcheck:
    test: curl -fsS --noproxy 127.0.0.1 http://127.0.0.1:1080/serving
    interval: 10s
    start_period: 10m
  networks: [default, etcd]

x-options: &options
  TIDEMARKD_HOSTNAME: ${MAIL_HOSTNAME:-mail.localhost}
  TIDEMARKD_LMTP_POSTMASTER: ${POSTMASTER:-postmaster@localhost}
  TIDEMARKD_AUTH_NOTIFY_OWNER: ${NOTIFY_OWNER:-false}
  TIDEMARKD_CLUSTER_INITIAL_PEERS: mail-0,mail-1,mail-2
  TIDEMARKD_CLUSTER_KEY: /etc/tidemark/secrets/cluster.key
  TIDEMARKD_CLUSTER_ETCD: http://etcd-0:2379,http://etcd-1:2379,http://etcd-2:2379
  TIDEMARKD_CLUSTER_ETCD_PLAIN_HTTP: "true"
  TIDEMARKD_CLUSTER_SNAPSHOT_BANDWIDTH: auto
  TIDEMARKD_RSPAMD_PASSWORD_FILE: /var/spool/postfix/tidemark/rspamd.password

x-mta: &mta
  image: localhost/tidemark-mta:${TAG:-latest}
  env_file: [../options.env]
  environment:
    TIDEMARKD_HOSTNAME: ${MAIL_HOSTNAME:-mail.localhost}
    CHECK_FROM: ${CHECK_FROM:-false}
    ENFORCE_DMARC: ${ENFORCE_DMARC:-false}
    SRS_DOMAIN: ${SRS_DOMAIN:-none}
    POSTFIX_SETTINGS: ${POSTFIX_SETTINGS:-relayhost=}
  restart: unless-stopped
  logging: *logging
  healthcheck:
    test: check-mta
    start_period: 10m

services:
  etcd-0:
    <<: *etcd
    build:
      context: ../../..
      dockerfile: Containerfile
      target: etcd
      args: {BASE: "${BASE:-debian:12-slim}"}
    hostname: etcd-0
    volumes: ["etcd-0:/data", "members:/members"]

  etcd-1:
    <<: *etcd
    hostname: etcd-1
    volumes: ["etcd-1:/data", "members:/members"]

  etcd-2:
    <<: *etcd
    hostname: etcd-2
    volumes: ["etcd-2:/data", "members:/members"]

  mail-0:
    <<: *node
    build:
      context: ../../..
      dockerfile: Containerfile
      target: node
      args: {BASE: "${BASE:-debian:12-slim}"}
    hostname: mail-0
    environment:
      <<: *options
      TIDEMARKD_SENDING_RELAY: smtp://mta-0:10025
      TIDEMARKD_RSPAMD_URL: http://mta-0:11334
      TIDEMARKD_ADMIN_SOCKET: /var/lib/tidemark-admin/socket
      BACKUP_MINUTES: ${BACKUP_MINUTES:-60}
      BACKUP_KEEP: ${BACKUP_KEEP:-all}
    ports:
      - "${ADDRESS_0:-127.0.0.1}:${IMAP_PORT:-143}:143"
      - "${ADDRESS_0:-127.0.0.1}:${IMAPS_PORT:-993}:993"
      - "${ADDRESS_0:-127.0.0.1}:${JMAP_PORT:-443}:443"
      - "${ADDRESS_0:-127.0.0.1}:${SIEVE_PORT:-4190}:4190"
      - "${ADDRESS_0:-127.0.0.1}:${CONSOLE_PORT:-8443}:8443"
      - "${ADDRESS_0:-127.0.0.1}:${STANDBY_PORT:-7149}:7149"
      - "${ADMIN_ADDRESS:-127.0.0.1}:${ADMIN_PORT:-1443}:1443"
    volumes:
      - data-0:/var/lib/tidemark
      - shared-0:/var/spool/postfix/tidemark
      - backups:/var/backups/tidemark
      - secrets:/etc/tidemark/secrets
      - tls:/etc/tidemark/tls
      - admin:/var/lib/tidemark-admin

  mail-1:
    <<: *node
    hostname: mail-1
    environment:
      <<: *options
      TIDEMARKD_SENDING_RELAY: smtp://mta-1:10025
      TIDEMARKD_RSPAMD_URL: http://mta-1:11334
    ports:
      - "${ADDRESS_1:-127.0.0.2}:${IMAP_PORT:-143}:143"
      - "${ADDRESS_1:-127.0.0.2}:${IMAPS_PORT:-993}:993"
      - "${ADDRESS_1:-127.0.0.2}:${JMAP_PORT:-443}:443"
      - "${ADDRESS_1:-127.0.0.2}:${SIEVE_PORT:-4190}:4190"
      - "${ADDRESS_1:-127.0.0.2}:${CONSOLE_PORT:-8443}:8443"
      - "${ADDRESS_1:-127.0.0.2}:${STANDBY_PORT:-7149}:7149"
    volumes:
      - data-1:/var/lib/tidemark
      - shared-1:/var/spool/postfix/tidemark
      - backups:/var/backups/tidemark
      - secrets:/etc/tidemark/secrets
      - tls:/etc/tidemark/tls

  mail-2:
    <<: *node
    hostname: mail-2
    environment:
      <<: *options
      TIDEMARKD_SENDING_RELAY: smtp://mta-2:10025
      TIDEMARKD_RSPAMD_URL: http://mta-2:11334
    ports:
      - "${ADDRESS_2:-127.0.0.3}:${IMAP_PORT:-143}:143"
      - "${ADDRESS_2:-127.0.0.3}:${IMAPS_PORT:-993}:993"
      - "${ADDRESS_2:-127.0.0.3}:${JMAP_PORT:-443}:443"
      - "${ADDRESS_2:-127.0.0.3}:${SIEVE_PORT:-4190}:4190"
      - "${ADDRESS_2:-127.0.0.3}:${CONSOLE_PORT:-8443}:8443"
      - "${ADDRESS_2:-127.0.0.3}:${STANDBY_PORT:-7149}:7149"
    volumes:
      - data-2:/var/lib/tidemark
      - shared-2:/var/spool/postfix/tidemark
      - backups:/var/backups/tidemark
      - secrets:/etc/tidemark/secrets
      - tls:/etc/tidemark/tls

  mta-0:
    <<: *mta
    build:
      context: ../../..
      dockerfile: Containerfile
      target: mta
      args: {BASE: "${BASE:-debian:12-slim}"}
    ports:
      - "${ADDRESS_0:-127.0.0.1}:${SMTP_PORT:-25}:25"
      - "${ADDRESS_0:-127.0.0.1}:${SUBMISSIONS_PORT:-465}:465"
      - "${ADDRESS_0:-127.0.0.1}:${SUBMISSION_PORT:-587}:587"
    volumes:
      - queue-0:/var/spool/postfix
      - rspamd-0:/var/lib/rspamd
      - shared-0:/var/spool/postfix/tidemark:ro
      - tls:/etc/tidemark/tls:ro

  mta-1:
    <<: *mta
    ports:
      - "${ADDRESS_1:-127.0.0.2}:${SMTP_PORT:-25}:25"
      - "${ADDRESS_1:-127.0.0.2}:${SUBMISSIONS_PORT:-465}:465"
      - "${ADDRESS_1:-127.0.0.2}:${SUBMISSION_PORT:-587}:587"
    volumes:
      - queue-1:/var/spool/postfix
      - rspamd-1:/var/lib/rspamd
      - shared-1:/var/spool/postfix/tidemark:ro
      - tls:/etc/tidemark/tls:ro

  mta-2:
    <<: *mta
    ports:
      - "${ADDRESS_2:-127.0.0.3}:${SMTP_PORT:-25}:25"
      - "${ADDRESS_2:-127.0.0.3}:${SUBMISSIONS_PORT:-465}:465"
      - "${ADDRESS_2:-127.0.0.3}:${SUBMISSION_PORT:-587}:587"
    volumes:
      - queue-2:/var/spool/postfix
      - rspamd-2:/var/lib/rspamd
      - shared-2:/var/spool/postfix/tidemark:ro
      - tls:/etc/tidemark/tls:ro

networks:
  default:
  # etcd has no authentication, so the MTAs are not on its network.
  etcd: {internal: true}

volumes:
  data-0:
  data-1:
  data-2:
  etcd-0:
  etcd-1:
  etcd-2:
  queue-0:
  queue-1:
  queue-2:
  rspamd-0:
  rspamd-1:
  rspamd-2:
  shared-0:
  shared-1:
  shared-2:
  members:
  backups:
  secrets:
  tls:
  admin:
