apiVersion: v2
name: holdfast
description: An operator for web applications with sticky sessions, rolling releases, MariaDB failover and migrations.
type: application
version: 0.6.0
appVersion: '0.6.0'
kubeVersion: '>=1.30.0-0'
keywords: [stateful, sessions, migrations, mariadb, haproxy, controller]
annotations:
  artifacthub.io/category: integration-delivery
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: 'true'
  artifacthub.io/operatorCapabilities: Full Lifecycle
  artifacthub.io/crds: |
    - kind: App
      version: v1alpha1
      name: apps.holdfast.dev
      displayName: App
      description: An application of services and a database. Its spec is a holdfast.yaml.
