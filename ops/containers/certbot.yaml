# An optional service for both Compose files, which gets and renews certificates. To enable it, link
# this file as compose.override.yaml; see docs/containers.md.
services:
  certbot:
    build:
      context: ../../..
      dockerfile: Containerfile
      target: certbot
      args: {BASE: "${BASE:-debian:12-slim}"}
    image: localhost/tidemark-certbot:${TAG:-latest}
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    restart: unless-stopped
    logging:
      driver: json-file
      options: {max-size: 20m, max-file: "5"}
    tmpfs: [/tmp]
    sysctls: [net.ipv4.ip_unprivileged_port_start=0]
    environment:
      MAIL_HOSTNAME: ${MAIL_HOSTNAME:-mail.localhost}
      POSTMASTER: ${POSTMASTER:-postmaster@localhost}
      CERTIFICATE_NAMES: ${CERTIFICATE_NAMES:-none}
      ACME_SERVER: ${ACME_SERVER:-https://acme-v02.api.letsencrypt.org/directory}
    ports:
      - "${ADDRESS:-0.0.0.0}:${HTTP_PORT:-80}:80"
    volumes:
      - certbot:/etc/letsencrypt
      - tls:/etc/tidemark/tls
      - admin:/var/lib/tidemark-admin

volumes:
  certbot:
