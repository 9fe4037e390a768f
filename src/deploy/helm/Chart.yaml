apiVersion: v2
name: kv
description: A clustered in-memory store that Redis clients can use.
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: '>=1.27.0-0'
