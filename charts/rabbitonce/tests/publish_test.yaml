suite: publishing
templates: [workload.yaml]
values: [../ci/publish-only-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: a native sidecar needs no queues, Redis or linger
    asserts:
      - contains: {path: &native "spec.template.spec.initContainers[0].env", content: {name: PUBLISH_TO, value: "shop/orders.*,amq.default/mails"}}
      - notContains: {path: *native, content: {name: QUEUES}, any: true}
      - notContains: {path: *native, content: {name: FORWARD_URL}, any: true}
      - notContains: {path: *native, content: {name: REDIS_URL}, any: true}
      - notContains: {path: *native, content: {name: PUBLISH_LINGER}, any: true}

  - it: a plain sidecar lingers while the service stops
    set: {rabbitonce.sidecar: plain, rabbitonce.serviceStopSeconds: 90}
    asserts:
      - contains: {path: &plain "spec.template.spec.containers[1].env", content: {name: PUBLISH_LINGER, value: 90s}}
      - contains: {path: *plain, content: {name: SHUTDOWN_GRACE, value: 155s}}
      - equal: {path: spec.template.spec.terminationGracePeriodSeconds, value: 160}

  - it: queues still need Redis
    set: {rabbitonce.queues: [orders], rabbitonce.forwardUrl: "http://127.0.0.1:8080/"}
    asserts:
      - failedTemplate: {errorPattern: REDIS_URL.name is empty}

  - it: PUBLISH_TO in env would miss the linger
    set: {rabbitonce.env.PUBLISH_TO: shop/a}
    asserts:
      - failedTemplate: {errorPattern: use rabbitonce.publishTo}
---
suite: publishing with KEDA
templates: [keda.yaml]
values: [../ci/publish-only-values.yaml]
tests:
  - it: there is no queue to scale by
    set: {keda.enabled: true, keda.managementUrl.name: rabbitmq}
    asserts:
      - failedTemplate: {errorPattern: keda scales by the length of queues}
