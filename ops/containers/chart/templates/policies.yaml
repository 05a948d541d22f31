{{- $labels := include "tidemark.labels" . }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{ $labels }}
spec:
  podSelector:
    matchLabels: {{ $labels }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range include "tidemark.clientPorts" . | fromYaml }}
        - port: {{ . }}
        {{- end }}
    - ports: [{port: 7143}, {port: 7144}, {port: 7145}]
      from:
        - podSelector:
            matchLabels: {{ $labels }}
    {{- /* A rule with an empty `from` would admit all sources. */}}
    {{- with .Values.allow.mta }}
    - ports: [{port: 1024}, {port: 7151}, {port: 7152}, {port: 7153}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.allow.admin }}
    - ports: [{port: 1443}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.allow.metrics }}
    - ports: [{port: 1081}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.allow.standby }}
    - ports: [{port: 7149}]
      from: {{ toJson . }}
    {{- end }}
