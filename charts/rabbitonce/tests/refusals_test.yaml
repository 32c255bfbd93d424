suite: what is refused
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
tests:
  - it: an unknown value
    set: {replicaCount: 3}
    asserts: [{failedTemplate: {errorPattern: replicaCount}}]
  - it: an unknown value of the sidecar
    set: {rabbitonce.forwardURL: "http://127.0.0.1/"}
    asserts: [{failedTemplate: {errorPattern: forwardURL}}]
  - it: an unknown value of the service
    set: {service.port: 80}
    asserts: [{failedTemplate: {errorPattern: port}}]
  - it: no queue
    set: {rabbitonce.queues: []}
    asserts: [{failedTemplate: {errorPattern: rabbitonce.queues is empty}}]
  - it: no address for the messages
    set: {rabbitonce.forwardUrl: ""}
    asserts: [{failedTemplate: {errorPattern: rabbitonce.forwardUrl is empty}}]
  - it: no image of the service
    set: {service.image.repository: ""}
    asserts: [{failedTemplate: {errorPattern: service.image.repository is empty}}]
  - it: a service image without a tag
    set: {service.image.tag: ""}
    asserts: [{failedTemplate: {errorPattern: needs a tag or a digest}}]
  - it: a secret without a name
    set: {rabbitonce.secrets.REDIS_URL.name: ""}
    asserts: [{failedTemplate: {errorPattern: rabbitonce.secrets.REDIS_URL.name is empty}}]
  - it: a setting with two places
    set: {rabbitonce.env.HEALTH_ADDR: ":9000"}
    asserts: [{failedTemplate: {errorPattern: HEALTH_ADDR}}]
  - it: a prefixed setting with two places
    set: {rabbitonce.env.RABBITONCE_QUEUES: a}
    asserts: [{failedTemplate: {errorPattern: RABBITONCE_QUEUES}}]
  - it: a URL in plain text
    set: {rabbitonce.env.RABBITMQ_URL: "amqp://a:b@c"}
    asserts: [{failedTemplate: {errorPattern: RABBITMQ_URL}}]
  - it: a database URL in plain text
    set: {rabbitonce.env.QUEUE_ORDERS_FORWARD_TABLE_URL: "postgres://a:b@c/d"}
    asserts: [{failedTemplate: {errorPattern: FORWARD_TABLE_URL}}]
  - it: the database URL of a search in plain text
    set: {rabbitonce.env.FORWARD_LOOKUP_URL: "postgres://a:b@c/d"}
    asserts: [{failedTemplate: {errorPattern: rabbitonce.secrets.FORWARD_LOOKUP_URL}}]
  - it: a password in plain text
    set: {rabbitonce.env.REDIS_PASSWORD: hunter2}
    asserts: [{failedTemplate: {errorPattern: REDIS_PASSWORD}}]
  - it: a setting that is also a secret
    set: {rabbitonce.env.LOG_LEVEL: info, rabbitonce.secrets.LOG_LEVEL: {name: a, key: b}}
    asserts: [{failedTemplate: {errorPattern: LOG_LEVEL is in rabbitonce.env and}}]
  - it: a certificate in two places
    set: {rabbitonce.env.REDIS_TLS_CA_FILE: /a, rabbitonce.tls.store.secret: redis-ca}
    asserts: [{failedTemplate: {errorPattern: REDIS_TLS_CA_FILE is in rabbitonce.env and}}]
  - it: a fraction
    set: {rabbitonce.env.FORWARD_CONCURRENCY: 1.5}
    asserts: [{failedTemplate: {errorPattern: FORWARD_CONCURRENCY}}]
  - it: a memory limit in bytes
    set: {rabbitonce.resources.limits.memory: "64000000"}
    asserts: [{failedTemplate: {errorPattern: memory}}]
  - it: a field of the pod that has a value of its own
    set: {podSpec: {volumes: []}}
    asserts: [{failedTemplate: {errorPattern: volumes}}]
  - it: a disabled chart that no condition leaves out
    set: {enabled: false}
    asserts: [{failedTemplate: {errorPattern: give the dependency a condition}}]
  - it: a disabled sidecar that is rendered
    set: {rabbitonce.enabled: false}
    asserts: [{failedTemplate: {errorPattern: rabbitonce.enabled is false}}]
  - it: the store sql without its URL
    set: {rabbitonce.env.DEDUP_STORE: sql}
    asserts: [{failedTemplate: {errorPattern: needs rabbitonce.secrets.DEDUP_URL}}]
  - it: the store's URL in plain text
    set: {rabbitonce.env.DEDUP_URL: "postgres://a:b@c/d"}
    asserts: [{failedTemplate: {errorPattern: DEDUP_URL}}]
