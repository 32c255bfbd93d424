suite: bindings
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: become a variable for each queue
    set: {rabbitonce.queues: [eu-orders, mails], rabbitonce.bind: {eu-orders: [shop/orders.*, logs/], mails: []}}
    asserts:
      - contains: {path: &env "spec.template.spec.initContainers[0].env", content: {name: QUEUE_EU_ORDERS_RABBITMQ_BIND, value: "shop/orders.*,logs/"}}
      - notContains: {path: *env, any: true, content: {name: QUEUE_MAILS_RABBITMQ_BIND}}
  - it: need a queue that is consumed
    set: {rabbitonce.bind: {order: [shop/#]}}
    asserts: [{failedTemplate: {errorPattern: not in rabbitonce.queues}}]
  - it: need an exchange and a key
    set: {rabbitonce.bind: {orders: [shop]}}
    asserts: [{failedTemplate: {errorPattern: bind}}]
