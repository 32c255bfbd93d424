# Required: queues, forwardUrl, RABBITMQ_URL and REDIS_URL. Everything else has a default that works.

image:
  # -- The repository of the image. A published chart names the published image. In a clone, set it to where you pushed yours.
  repository: rabbitonce
  # -- The version that these templates were made for.
  tag: "0.14.0"
  # -- `sha256:...`, wins over the tag.
  digest: ""
  # -- As in a pod.
  pullPolicy: IfNotPresent

# -- Required: names of the queues to consume (`QUEUES`). Put a name with a comma in quotes.
queues: []

# -- [Bindings](../../docs/5-reference/rabbitmq.md#bindings) to keep (`RABBITMQ_BIND`), as a list for each queue, such as `{orders: [shop/orders.*]}`.
bind: {}

# -- What the service may [publish](../../docs/4-options/publishing.md) (`PUBLISH_TO`), such as `shop/orders.*`. If it only publishes, omit `queues`, `forwardUrl` and the store. With `sidecar: plain`, publishing continues for `serviceStopSeconds` after SIGTERM.
publishTo: []

# -- The [outbox](../../docs/4-options/outbox.md) table (`PUBLISH_TABLE`), such as `outbox`. Needs `publishTo` and `secrets.PUBLISH_TABLE_URL`.
publishTable: ""

# -- Required: where the messages go (`FORWARD_URL`), for example `http://127.0.0.1:8080/orders`. The service is in the same pod: 127.0.0.1 and the port it listens on.
forwardUrl: ""

# -- RabbitMQ's management API (`RABBITMQ_MANAGEMENT_URL`), if it is [not found](../../docs/5-reference/policies.md#if-the-api-is-not-found) on the broker's host; `none` reads no policies. A URL with a password belongs in `secrets`.
managementUrl: ""

# -- Time limit of one request (`FORWARD_TIMEOUT`). Keep it at 1.5 times the service's own limit or more. The pod's grace period is derived from it.
forwardTimeoutSeconds: 60

# -- Statuses that mean success (`FORWARD_STATUS_DONE`). Set `204`, and let the handler [answer 204 after its commit](../../docs/1-learn/how-it-works.md#answer-204-after-the-commit). Empty: any 2xx.
forwardStatusDone: ""

# -- The service's [health path](../../docs/5-reference/http.md#the-health-path) (`FORWARD_HEALTH_PATH`), such as `/health`, or `lookup` for the search. The queues wait while it fails.
forwardHealthPath: ""

# -- Statuses of the health path that mean the service is up (`FORWARD_HEALTH_STATUS`). With `204`, a login or maintenance page holds the queues. Empty: any 2xx.
forwardHealthStatus: ""

# -- Messages in one request (`FORWARD_BATCH`), if the service understands [batches](../../docs/4-options/batches.md). It needs `env.FORWARD_ON_UNKNOWN`. 0 is off.
forwardBatch: 0

# -- The reply queues that may get the service's answer as a [reply](../../docs/2-adopt/replies.md) (`REPLY_TO`), such as `amq.*`. Set `forwardStatusDone` to `201,204` with it. Empty: no replies.
replyTo: []

# Variables from existing Secrets of the namespace; their text is never in the Deployment. Any secret setting may be added, such as `RABBITMQ_PASSWORD: {name: broker, key: password}`. The default key is the setting's name.
secrets:
  RABBITMQ_URL:
    # -- Required: name of the Secret, unless `envFrom`, `env.RABBITMQ_URL` or `env.RABBITMQ_URL_FILE` provides the URL.
    name: ""
    # -- Key in the Secret.
    key: RABBITMQ_URL
  REDIS_URL:
    # -- Name of the Secret. Required as for the broker, unless `env.DEDUP_STORE` is `memory`, or `sql` with `secrets.DEDUP_URL`.
    name: ""
    # -- Key in the Secret.
    key: REDIS_URL

# -- How the sidecar gets `secrets`: `env`, as variables, read at its start; or `files`, as mounted files, read again at each new connection, so that a changed password needs no restart.
secretsAs: env

# -- Whole ConfigMaps and Secrets as variables, as in a pod.
envFrom: []

# -- All other settings, by their names in [configuration.md](../../docs/5-reference/configuration.md). Set `FORWARD_ON_UNKNOWN: retry` here only if the service skips repeats; `ORDERING` and `DEADLETTER_MODE: reject` need some value of that setting. Numbers and booleans become strings. Settings that have their own chart value are refused. `RABBITMQ_URL` and `REDIS_URL` may stand here without a password, which goes into `secrets.RABBITMQ_PASSWORD` or `secrets.REDIS_PASSWORD`. Put a [template](../../docs/5-reference/templates.md#in-a-chart), `FORWARD_DONE_TEXT` and `FORWARD_LOOKUP_TEXT` in single quotes.
env: {}

# Certificates from Secrets of the namespace, mounted as files and read again at each new connection. cert-manager's Secrets fit as they are.
tls:
  broker:
    # -- Secret for `amqps://`. Empty: the system's CA certificates.
    secret: ""
    # -- Key of the CA certificates that the broker's certificate is checked against. Empty: the system's.
    ca: ca.crt
    # -- Key of the client certificate, such as `tls.crt`. Empty: none.
    cert: ""
    # -- Key of its private key, such as `tls.key`.
    key: ""
  store:
    # -- Secret for `rediss://`. Empty: the system's CA certificates.
    secret: ""
    # -- As for the broker.
    ca: ca.crt
    # -- As for the broker.
    cert: ""
    # -- As for the broker.
    key: ""
  service:
    # -- Secret for a service with `https://`. Empty: the system's CA certificates.
    secret: ""
    # -- Key of the CA certificates. Empty: the system's.
    ca: ca.crt
    # -- As for the broker.
    cert: ""
    # -- As for the broker.
    key: ""

# -- `native`: an init container that runs beside the service, as Kubernetes has them since 1.29. `plain`: an ordinary container. `auto`: native where the cluster has it.
sidecar: auto

# -- The sidecar gets a preStop hook that drains. The service's container gets one that waits for running requests and jobs (`HEALTH_DRAIN`), unless it has a hook of its own.
drain: true

# -- Seconds that the service needs to exit after SIGTERM. Part of the pod's grace period.
serviceStopSeconds: 10

# -- Seconds that rabbitonce may take from SIGTERM to exit (`SHUTDOWN_GRACE`). Empty: `forwardTimeoutSeconds` + 5, so that the longest request ends.
shutdownGraceSeconds: null

# -- Seconds from the pod's deletion to SIGKILL. Empty: `SHUTDOWN_GRACE` + `serviceStopSeconds` + 5, because one stops after the other. Less is refused. If you set `FORWARD_WORK_MAX` and keep `drain` on, the default grows by that time.
terminationGracePeriodSeconds: null

# -- Port of probes, status, metrics and the preStop hook (`HEALTH_ADDR`).
healthPort: 8085

# Timing of the probes, as in a pod; paths and port are given. None depends on broker, store or service.
probes:
  # -- The service starts after this probe succeeds.
  startup:
    periodSeconds: 1
    failureThreshold: 60
  # -- Checks only that the process is alive.
  liveness:
    periodSeconds: 10
    timeoutSeconds: 3
    failureThreshold: 3
  # -- Affects the whole pod, and keeps succeeding while broker, store or service are down.
  readiness:
    periodSeconds: 5
    timeoutSeconds: 3
    failureThreshold: 2

# -- No CPU limit: throttling would slow the renewal of leases. `GOMEMLIMIT` is nine tenths of the memory limit, which is in Mi or Gi.
resources:
  requests:
    cpu: 50m
    memory: 32Mi
  limits:
    memory: 64Mi

# -- What the restricted Pod Security level demands, and a read-only root.
securityContext:
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
  seccompProfile:
    type: RuntimeDefault

# -- Further mounts of the pod's volumes.
volumeMounts: []
