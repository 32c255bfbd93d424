suite: replies
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: are off by default
    asserts:
      - notContains: {path: "spec.template.spec.initContainers[0].env", any: true, content: {name: REPLY_TO}}
  - it: have a value
    set: {rabbitonce.replyTo: ["amq.*", replies]}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: REPLY_TO, value: "amq.*,replies"}}
  - it: allow only a final wildcard
    set: {rabbitonce.replyTo: ["*.replies"]}
    asserts: [{failedTemplate: {errorPattern: replyTo}}]
