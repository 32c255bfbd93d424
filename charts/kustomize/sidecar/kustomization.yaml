# Puts rabbitonce beside the service of each workload with the label rabbitonce/inject: "true". Its settings come from a ConfigMap
# and a Secret, both named rabbitonce; see ../README.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: sidecar.yaml
    target:
      kind: Deployment|StatefulSet|Job
      labelSelector: rabbitonce/inject=true

  # The rest raises the grace period to 80 seconds: SHUTDOWN_GRACE + the service's own stop (10 s) + 5 s. It keeps a longer one.
  # A patch cannot depend on a field, only on labels. So the pod's spec stands in for the labels, until the last patch puts them back.
  - target:
      kind: Deployment|StatefulSet|Job
      labelSelector: rabbitonce/inject=true
    patch: |-
      - {op: move, from: /metadata/labels, path: /metadata/rabbitonceLabels}
      - {op: copy, from: /spec/template/spec, path: /metadata/labels}
      - {op: add, path: /metadata/labels/rabbitonce~1comparing, value: "true"}
  - target: {labelSelector: "rabbitonce/comparing,!terminationGracePeriodSeconds"}
    patch: |-
      - {op: add, path: /spec/template/spec/terminationGracePeriodSeconds, value: 80}
  - target: {labelSelector: "rabbitonce/comparing,terminationGracePeriodSeconds<80"}
    patch: |-
      - {op: add, path: /spec/template/spec/terminationGracePeriodSeconds, value: 80}
  - target: {labelSelector: rabbitonce/comparing}
    patch: |-
      - {op: remove, path: /metadata/labels}
      - {op: move, from: /metadata/rabbitonceLabels, path: /metadata/labels}
