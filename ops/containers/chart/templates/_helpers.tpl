{{- define "tidemark.labels" -}}
{app.kubernetes.io/name: tidemark, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{/* DNS records and autoconfig announce the ports of the pods, so these are the standard ones. */}}
{{- define "tidemark.clientPorts" -}}
{imap: 143, imaps: 993, jmap: 443, sieve: 4190, console: 8443}
{{- end }}

{{- define "tidemark.options" -}}
{{- $name := .Release.Name }}
TIDEMARKD_HOSTNAME: {{ required "set hostname" .Values.hostname | quote }}
TIDEMARKD_IMAP_LISTEN: "*:143"
TIDEMARKD_IMAPS_LISTEN: "*:993"
TIDEMARKD_JMAP_TLS: "*:443"
{{- if .Values.allow.mta }}
TIDEMARKD_LMTP_LISTEN: "*:1024"
TIDEMARKD_MTA_SASL: "*:7151"
TIDEMARKD_MTA_LOOKUP: "*:7152"
TIDEMARKD_MTA_POLICY: "*:7153"
{{- end }}
TIDEMARKD_ADMIN_METRICS: "*:1081"
TIDEMARKD_ADMIN_TLS: "*:1443"
TIDEMARKD_ADMIN_TOKEN_FILE: /etc/tidemark/secrets/admin-token
TIDEMARKD_PROXY_DRAIN_TIME: 5s
{{- if .Values.tlsSecret }}
TIDEMARKD_TLS_CERTIFICATES: "{certificate: /etc/tidemark/tls/tls.crt, key: /etc/tidemark/tls/tls.key}"
{{- end }}
TIDEMARKD_CLUSTER_KEY: /etc/tidemark/secrets/cluster.key
TIDEMARKD_CLUSTER_INITIAL_PEERS: {{ printf "%[1]s-0.%[1]s-nodes,%[1]s-1.%[1]s-nodes,%[1]s-2.%[1]s-nodes" $name }}
TIDEMARKD_CLUSTER_ETCD: {{ join "," .Values.etcd.urls | required "set etcd.urls" | quote }}
{{- if eq (empty .Values.etcd.tlsSecret) (not .Values.etcd.plainHttp) }}
{{- fail "set either etcd.tlsSecret or etcd.plainHttp" }}
{{- else if .Values.etcd.plainHttp }}
TIDEMARKD_CLUSTER_ETCD_PLAIN_HTTP: "true"
{{- else }}
TIDEMARKD_CLUSTER_ETCD_CA: /etc/tidemark/etcd/ca.crt
TIDEMARKD_CLUSTER_ETCD_CERT: /etc/tidemark/etcd/tls.crt
TIDEMARKD_CLUSTER_ETCD_KEY: /etc/tidemark/etcd/tls.key
{{- end }}
{{- end }}
