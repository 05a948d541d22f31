# A standalone node with Postfix and rspamd. Set the variables in .env; see docs/containers.md.
x-logging: &logging
  driver: json-file
  options: {max-size: 20m, max-file: "5"}

services:
  mail:
    build:
      context: ../../..
      dockerfile: Containerfile
      target: node
      args: {BASE: "${BASE:-debian:12-slim}"}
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
    environment:
      TIDEMARKD_HOSTNAME: ${MAIL_HOSTNAME:-mail.localhost}
      TIDEMARKD_LMTP_POSTMASTER: ${POSTMASTER:-postmaster@localhost}
      TIDEMARKD_AUTH_NOTIFY_OWNER: ${NOTIFY_OWNER:-false}
      TIDEMARKD_SENDING_RELAY: smtp://mta:10025
      TIDEMARKD_RSPAMD_URL: http://mta:11334
      TIDEMARKD_RSPAMD_PASSWORD_FILE: /var/spool/postfix/tidemark/rspamd.password
      TIDEMARKD_ADMIN_SOCKET: /var/lib/tidemark-admin/socket
      BACKUP_MINUTES: ${BACKUP_MINUTES:-60}
      BACKUP_KEEP: ${BACKUP_KEEP:-all}
    ports:
      - "${ADDRESS:-0.0.0.0}:${IMAP_PORT:-143}:143"
      - "${ADDRESS:-0.0.0.0}:${IMAPS_PORT:-993}:993"
      - "${ADDRESS:-0.0.0.0}:${JMAP_PORT:-443}:443"
      - "${ADDRESS:-0.0.0.0}:${SIEVE_PORT:-4190}:4190"
      - "${ADDRESS:-0.0.0.0}:${CONSOLE_PORT:-8443}:8443"
      - "${ADDRESS:-0.0.0.0}:${STANDBY_PORT:-7149}:7149"
      - "${ADMIN_ADDRESS:-127.0.0.1}:${ADMIN_PORT:-1443}:1443"
    volumes:
      - data:/var/lib/tidemark
      - shared:/var/spool/postfix/tidemark
      - backups:/var/backups/tidemark
      - secrets:/etc/tidemark/secrets
      - tls:/etc/tidemark/tls
      - admin:/var/lib/tidemark-admin

  mta:
    build:
      context: ../../..
      dockerfile: Containerfile
      target: mta
      args: {BASE: "${BASE:-debian:12-slim}"}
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
    ports:
      - "${ADDRESS:-0.0.0.0}:${SMTP_PORT:-25}:25"
      - "${ADDRESS:-0.0.0.0}:${SUBMISSIONS_PORT:-465}:465"
      - "${ADDRESS:-0.0.0.0}:${SUBMISSION_PORT:-587}:587"
    volumes:
      - queue:/var/spool/postfix
      - rspamd:/var/lib/rspamd
      - shared:/var/spool/postfix/tidemark:ro
      - tls:/etc/tidemark/tls:ro

volumes:
  data:
  queue:
  rspamd:
  shared:
  backups:
  secrets:
  tls:
  admin:
