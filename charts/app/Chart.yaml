apiVersion: v2
name: app
description: One application that Holdfast runs. The values are its holdfast.yaml.
type: application
version: 0.6.0
appVersion: '0.6.0'
kubeVersion: '>=1.30.0-0'
keywords: [holdfast, stateful, application]
annotations:
  artifacthub.io/category: integration-delivery
  artifacthub.io/license: Apache-2.0
