{{- $labels := include "tidemark.labels" . }}
# Gives each pod a name, which its peers need before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports: [{name: metrics, port: 1081}, {name: admin, port: 1443}]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Login delays and limits need the client's address.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{ $labels }}
  ports:
    {{- range $name, $port := include "tidemark.clientPorts" . | fromYaml }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
{{- if .Values.allow.standby }}
---
# During a switch, the standby must also reach pods that no longer serve clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-standby
  labels: {{ $labels }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  externalTrafficPolicy: Local
  {{- end }}
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports: [{name: standby, port: 7149}]
{{- end }}
{{- if .Values.allow.mta }}
{{- range until (int .Values.replicas) }}
---
# An MTA must use a single node. Unlike the pod's name, this one resolves during a restart, so that
# the MTA does not bounce its queue.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-mta-{{ . }}
  labels: {{ $labels }}
spec:
  selector: {statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ . }}}
  ports:
    - {name: lmtp, port: 1024}
    - {name: sasl, port: 7151}
    - {name: lookup, port: 7152}
    - {name: policy, port: 7153}
{{- end }}
{{- end }}
