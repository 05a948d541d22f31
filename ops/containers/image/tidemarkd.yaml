# The defaults of the image. Variables such as TIDEMARKD_IMAP_LISTEN override them.
data: /var/lib/tidemark/mail
imap: {listen: "*:1143"}
imaps: {listen: "*:1993"}
managesieve: {listen: "*:4190"}
jmap: {tls: "*:4443", client-workarounds: true}
console: {tls: "*:8443"}
lmtp: {listen: "127.0.0.1:1024", detail-folders: false, announce-dsn: true}
accounts: {folders: [Sent, Drafts, Trash, Junk]}
auth: {min-password-length: 8, reject-weak-passwords: true}
limits: {commands: 2000, traffic: 200G, command-length: 2M, idle-notice: 2m}
push: {enabled: true}
sieve: {enabled: true}
sending: {limit-smtp: true, domain-mails-per-hour: 2000, domain-mails-per-day: 12000}
quota-warnings: {percent: [80, 95]}
users: {follow-userdb: true}
