suite: replies
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: are off by default
    asserts:
      - notContains: {path: "spec.template.spec.initContainers[0].env", any: true, content: {name: REPLY_TO}}
  - it: have a value
    set: {rabbitonce.replyTo: ["amq.*", replies], rabbitonce.forwardStatusDone: "201,204"}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: REPLY_TO, value: "amq.*,replies"}}
  - it: allow only a final wildcard
    set: {rabbitonce.replyTo: ["*.replies"]}
    asserts: [{failedTemplate: {errorPattern: replyTo}}]
  - it: need a status with a body
    set: {rabbitonce.replyTo: [replies], rabbitonce.forwardStatusDone: 204}
    asserts: [{failedTemplate: {errorPattern: "201,204"}}]
  - it: may get that status from the queue's own setting
    set: {rabbitonce.replyTo: [replies], rabbitonce.forwardStatusDone: 204, rabbitonce.env.QUEUE_ORDERS_FORWARD_STATUS_DONE: 201}
    asserts: [{notFailedTemplate: {}}]
