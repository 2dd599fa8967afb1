apiVersion: v2
name: synod
description: An etcd-compatible key-value store or a replicated SQLite server, with credentials, backups and monitoring
version: 0.5.0
appVersion: 0.5.0
# The first version with the sleep action of preStop.
kubeVersion: '>=1.30.0-0'
