suite: the statuses for success and health
templates: [workload.yaml]
values: [required-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: keep their defaults
    asserts:
      - notContains: {path: &env "spec.template.spec.initContainers[0].env", any: true, content: {name: FORWARD_STATUS_DONE}}
      - notContains: {path: *env, any: true, content: {name: FORWARD_HEALTH_STATUS}}
  - it: take a number or a list
    set: {rabbitonce.forwardStatusDone: "201,204", rabbitonce.forwardHealthPath: /health, rabbitonce.forwardHealthStatus: 204}
    asserts:
      - contains: {path: *env, content: {name: FORWARD_STATUS_DONE, value: "201,204"}}
      - contains: {path: *env, content: {name: FORWARD_HEALTH_PATH, value: /health}}
      - contains: {path: *env, content: {name: FORWARD_HEALTH_STATUS, value: "204"}}
  - it: can be set in env instead
    set: {rabbitonce.env: {FORWARD_STATUS_DONE: 204, FORWARD_HEALTH_PATH: /health}}
    asserts:
      - contains: {path: *env, content: {name: FORWARD_STATUS_DONE, value: "204"}}
  - it: must be statuses
    set: {rabbitonce.forwardHealthStatus: 2xx}
    asserts: [{failedTemplate: {errorPattern: forwardHealthStatus}}]
