apiVersion: v2
name: cabloy-operator
description: Runs CabloyJS apps on Kubernetes without lost schedules, failed requests or stalled jobs
type: application
version: 0.8.0
appVersion: "0.8.0"
# Kubernetes 1.30 is the first one with admission policies in v1, and with preStop.sleep by default.
kubeVersion: ">=1.30.0-0"
keywords:
  - cabloyjs
  - vona
  - redis
  - redlock
  - scheduler
annotations:
  artifacthub.io/category: integration-delivery
  artifacthub.io/license: MIT
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Seamless Upgrades
  artifacthub.io/prerelease: "true"
  artifacthub.io/crds: |
    - kind: CabloyCluster
      version: v1alpha1
      name: cabloyclusters.cabloy.io
      displayName: Cabloy cluster
      description: The Redis servers, schedules and startup tasks of a CabloyJS app
