apiVersion: v2
name: tidemark
description: A clustered IMAP and JMAP server
version: 0.1.0
kubeVersion: ">=1.27.0-0"
