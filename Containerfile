# The images of Tidemark; see docs/containers.md. The default target is a node. The Compose files
# also use the targets mta, etcd and certbot.
ARG BASE=debian:12-slim

# The build downloads GCC 16 and CMake 4.4 with it, because Debian's are older.
FROM mambaorg/micromamba:2 AS micromamba

FROM ${BASE} AS build
WORKDIR /src
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY ops/lib.sh ops/packages.txt ops/
RUN bash -c '. ops/lib.sh && install_packages build package'
COPY . .
RUN ops/package --out /package && rm -r build

FROM ${BASE} AS etcd
ARG DEBIAN_FRONTEND=noninteractive
RUN groupadd --gid 10002 member && useradd --uid 10002 --gid member member \
 && apt-get update && apt-get install -y --no-install-recommends etcd-server etcd-client \
 && apt-get clean && rm -rf /var/lib/apt/lists/* \
 && install -d -o member -g member -m 700 /data /members
COPY ops/containers/image/start-etcd /usr/local/bin/
RUN chmod 755 /usr/local/bin/start-etcd
USER 10002:10002
CMD ["start-etcd"]

# Packages generate private keys, which an image must not contain. A new volume gets the owner of
# the directory on which it is mounted.
FROM ${BASE} AS runtime
ARG DEBIAN_FRONTEND=noninteractive
COPY --from=build /package /package
RUN groupadd --gid 10001 tidemark \
 && useradd --uid 10001 --gid tidemark --home-dir /var/lib/tidemark tidemark \
 && apt-get update && apt-get install -y --no-install-recommends /package/*.deb \
      ca-certificates dovecot-sieve systemd-standalone-sysusers \
 && apt-get clean && rm -rf /package /var/lib/apt/lists/* /etc/ssl/private/* \
 && install -d -o tidemark -g tidemark -m 700 /var/lib/tidemark /var/backups/tidemark \
      /etc/tidemark/secrets /etc/tidemark/tls /var/lib/tidemark-admin \
 && install -d -o tidemark -g tidemark /var/spool/postfix/tidemark

# Postfix, rspamd, Redis and postsrsd start as root, and then change to their own users. The IDs are
# fixed, because the volumes outlive the image.
FROM runtime AS mta
ARG DEBIAN_FRONTEND=noninteractive
RUN echo 'postfix postfix/main_mailer_type select No configuration' | debconf-set-selections \
 && groupadd --gid 901 postfix && groupadd --gid 902 _rspamd && groupadd --gid 903 postdrop \
 && useradd --system --uid 901 --gid postfix --home-dir /var/spool/postfix postfix \
 && useradd --system --uid 902 --gid _rspamd --groups tidemark --home-dir /var/lib/rspamd _rspamd \
 && apt-get update \
 && apt-get install -y --no-install-recommends postfix postfix-cdb postsrsd redis-server rspamd \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /etc/ssl/private/* /etc/postsrsd.secret \
 && install -d -m 1777 /var/spool/postfix/local-mail
COPY ops/containers/image/tidemarkd.yaml /etc/tidemark/
COPY ops/containers/image/start-mta ops/containers/image/check-mta /usr/local/bin/
EXPOSE 25 465 587
CMD ["start-mta"]

# certbot runs as the nodes' user, so that they can read its keys, and it may use their admin socket.
FROM runtime AS certbot
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update && apt-get install -y --no-install-recommends certbot \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /etc/letsencrypt \
 && install -d -o tidemark -g tidemark -m 700 /etc/letsencrypt
COPY ops/containers/image/start-certbot ops/containers/image/deploy-certificates \
     ops/containers/image/install-certificate /usr/local/bin/
RUN chmod 755 /usr/local/bin/*
ENV XDG_CONFIG_HOME=/tmp
USER 10001:10001
EXPOSE 80
CMD ["start-certbot"]

# `tidemark import` reads mail files with Dovecot's programs, and `tidemark offsite` runs restic.
FROM runtime AS node
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update && apt-get install -y --no-install-recommends dovecot-imapd dovecot-pop3d restic \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /etc/ssl/private/* \
 && ln -s secrets/offsite.env /etc/tidemark/offsite.env
COPY ops/containers/image/tidemarkd.yaml ops/containers/image/spam.sieve /etc/tidemark/
COPY ops/containers/image/start-node ops/containers/image/make-backups \
     ops/containers/image/install-certificate /usr/local/bin/
RUN chmod 644 /etc/tidemark/tidemarkd.yaml /etc/tidemark/spam.sieve && chmod 755 /usr/local/bin/*
USER 10001:10001
VOLUME /var/lib/tidemark
EXPOSE 1143 1993 4190 4443 8443
HEALTHCHECK --interval=10s --start-period=10m \
  CMD ["curl", "-fsS", "--noproxy", "*", "http://127.0.0.1:1080/serving"]
CMD ["tidemarkd", "--config", "/etc/tidemark/tidemarkd.yaml"]
