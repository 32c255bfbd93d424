suite: a queue with a comma in its name
values: [../ci/comma-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: makes QUEUES a JSON list, and keeps its own settings
    template: workload.yaml
    asserts:
      - contains: {path: &env "spec.template.spec.initContainers[0].env", content: {name: QUEUES, value: '["Shop.OrderPlaced, Shop_billing","refunds"]'}}
      - contains: {path: *env, content: {name: QUEUE_SHOP_ORDERPLACED__SHOP_BILLING_RABBITMQ_BIND, value: "Shop.OrderPlaced%2C%20Shop/#"}}

  - it: is found by KEDA, and so is its work queue
    template: keda.yaml
    documentIndex: 1
    set: {rabbitonce.env.QUEUE_SHOP_ORDERPLACED__SHOP_BILLING_FORWARD_WORK_MAX: 1h}
    asserts:
      - isSubset: {path: "spec.triggers[0].metadata", content: {useRegex: "true", queueName: '^Shop\.OrderPlaced,\x20Shop_billing$'}}
      - isSubset: {path: "spec.triggers[1].metadata", content: {useRegex: "true", queueName: '^Shop\.OrderPlaced,\x20Shop_billing\.work$'}}
      - equal: {path: "spec.triggers[2].metadata.queueName", value: refunds}
      - notExists: {path: "spec.triggers[2].metadata.useRegex"}

  - it: leaves other names between commas, which every image reads
    template: workload.yaml
    set: {rabbitonce.queues: ["[eu]", a b], rabbitonce.bind: null}
    asserts: [{contains: {path: *env, content: {name: QUEUES, value: "[eu],a b"}}}]

  - it: keeps a name that looks like a JSON list
    template: workload.yaml
    set: {rabbitonce.queues: ['["orders"]'], rabbitonce.bind: null}
    asserts: [{contains: {path: *env, content: {name: QUEUES, value: '["[\"orders\"]"]'}}}]
