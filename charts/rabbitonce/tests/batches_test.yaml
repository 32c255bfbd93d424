suite: batches
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: are off by default
    asserts:
      - notContains: {path: "spec.template.spec.initContainers[0].env", any: true, content: {name: FORWARD_BATCH}}
  - it: have a value
    set: {rabbitonce.forwardBatch: 100, rabbitonce.env.FORWARD_ON_UNKNOWN: retry}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: FORWARD_BATCH, value: "100"}}
  - it: need a policy, without which the pod would not start
    set: {rabbitonce.forwardBatch: 100}
    asserts: [{failedTemplate: {errorPattern: needs rabbitonce.env.FORWARD_ON_UNKNOWN}}]
  - it: may get their policy from a ConfigMap
    set: {rabbitonce.forwardBatch: 100, rabbitonce.envFrom: [{configMapRef: {name: orders}}]}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: FORWARD_BATCH, value: "100"}}
  - it: have a limit
    set: {rabbitonce.forwardBatch: 1001}
    asserts: [{failedTemplate: {errorPattern: forwardBatch}}]
