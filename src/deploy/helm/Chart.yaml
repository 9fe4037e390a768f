apiVersion: v2
name: kv
description: A clustered in-memory store that Redis clients can use.
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.27.0-0'
