name: Bug
description: Something does not work as the documentation says
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        First try the guide `docs/guides/troubleshooting.md`.
        Do not report a vulnerability here. `SECURITY.md` says how to report it.
        Remove passwords and private names from all output.
  - type: textarea
    id: problem
    attributes:
      label: What happens, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Include the CabloyCluster and the commands.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Status
      description: Output of `kubectl describe cabloycluster NAME`
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: |
        Agent: `kubectl logs POD --container cabloy-agent`
        Operator: `kubectl --namespace cabloy-system logs --selector app.kubernetes.io/name=cabloy-operator --prefix`
      render: text
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Cabloy operator, Kubernetes, Redis, and CabloyJS or Vona
      placeholder: operator X.Y.Z, Kubernetes 1.35, Redis 7.2, CabloyJS 4
    validations:
      required: true
