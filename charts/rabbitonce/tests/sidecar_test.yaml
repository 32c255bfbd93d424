suite: the sidecar
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: is a native one from the least that is required
    asserts:
      - equal:
          path: spec.template.spec.initContainers[0].env
          value:
            - {name: FORWARD_STATUS_DONE, value: "204"}
            - {name: FORWARD_TIMEOUT, value: 60s}
            - {name: FORWARD_URL, value: "http://127.0.0.1:8080/orders"}
            - {name: GOMEMLIMIT, value: 57MiB}
            - {name: HEALTH_ADDR, value: ":8085"}
            - {name: HEALTH_DRAIN, value: "true"}
            - {name: QUEUES, value: orders}
            - {name: RABBITMQ_URL, valueFrom: {secretKeyRef: {name: orders-messaging, key: RABBITMQ_URL}}}
            - {name: REDIS_URL, valueFrom: {secretKeyRef: {name: orders-messaging, key: REDIS_URL}}}
            - {name: SHUTDOWN_GRACE, value: 65s}
      - equal: {path: "spec.template.spec.initContainers[0].restartPolicy", value: Always}
      - lengthEqual: {path: spec.template.spec.containers, count: 1}
      - equal: {path: spec.template.spec.automountServiceAccountToken, value: false}
      - notExists: {path: spec.template.spec.volumes}

  - it: consumes a queue with a blank in its name
    set: {rabbitonce.queues: [new orders]}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: QUEUES_VERBATIM, value: "true"}}

  - it: meets the restricted level, with a read-only root
    asserts:
      - equal:
          path: spec.template.spec.initContainers[0].securityContext
          value:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}

  - it: is asked by probes that depend on nothing else
    asserts:
      - equal: {path: "spec.template.spec.initContainers[0].startupProbe.httpGet", value: {path: /startupz, port: health}}
      - equal: {path: "spec.template.spec.initContainers[0].livenessProbe.httpGet", value: {path: /livez, port: health}}
      - equal: {path: "spec.template.spec.initContainers[0].readinessProbe.httpGet", value: {path: /readyz, port: health}}

  - it: is a container where the cluster has no native ones
    capabilities: {majorVersion: 1, minorVersion: 28}
    asserts:
      - notExists: {path: spec.template.spec.initContainers}
      - equal: {path: "spec.template.spec.containers[0].name", value: service}
      - equal: {path: "spec.template.spec.containers[1].name", value: rabbitonce}
      - notExists: {path: "spec.template.spec.containers[1].restartPolicy"}

  - it: is what one asks for, whatever the cluster says
    capabilities: {majorVersion: 1, minorVersion: 28}
    set: {rabbitonce.sidecar: native}
    asserts:
      - equal: {path: "spec.template.spec.initContainers[0].name", value: rabbitonce}

  - it: takes settings as strings, numbers with all their digits
    set:
      rabbitonce.env: {RETRY_MAX_ATTEMPTS: 1000000, LOG_FORMAT: "1e3", REDIS_CLUSTER: true}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: RETRY_MAX_ATTEMPTS, value: "1000000"}}
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: LOG_FORMAT, value: "1e3"}}
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: REDIS_CLUSTER, value: "true"}}

  - it: moves address, port and hook together
    set: {rabbitonce.healthPort: 9000}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: HEALTH_ADDR, value: ":9000"}}
      - equal: {path: "spec.template.spec.initContainers[0].ports", value: [{name: health, containerPort: 9000}]}
      - equal: {path: "spec.template.spec.containers[0].lifecycle.preStop.httpGet.port", value: 9000}

  - it: follows the memory limit
    set: {rabbitonce.resources.limits.memory: 2Gi}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: GOMEMLIMIT, value: 1843MiB}}

  - it: has the memory target that one asks for
    set: {rabbitonce.env.GOMEMLIMIT: 40MiB}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: GOMEMLIMIT, value: 40MiB}, count: 1}

  - it: has no memory target without a limit
    set: {rabbitonce.resources.limits: null}
    asserts:
      - notContains: {path: "spec.template.spec.initContainers[0].env", content: {name: GOMEMLIMIT}, any: true}

  - it: is named by its digest rather than its tag
    set: {rabbitonce.image.digest: "sha256:0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f"}
    asserts:
      - equal: {path: "spec.template.spec.initContainers[0].image", value: "rabbitonce@sha256:0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f"}

  - it: takes fractions where a setting has them
    set:
      rabbitonce.env: {FORWARD_RATE: 0.5, QUEUE_ORDERS_FORWARD_RATE: 0.002, OTEL_TRACES_SAMPLER_ARG: 0.1}
      service.env: {SHARE: 1.25}
    asserts:
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: FORWARD_RATE, value: "0.5"}}
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: QUEUE_ORDERS_FORWARD_RATE, value: "0.002"}}
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: OTEL_TRACES_SAMPLER_ARG, value: "0.1"}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: SHARE, value: "1.25"}}

  - it: does not inherit root from the pod
    set: {podSpec.securityContext.runAsUser: 0}
    asserts:
      - isSubset: {path: "spec.template.spec.initContainers[0].securityContext", content: {runAsUser: 65532, runAsGroup: 65532}}
