suite: the workload
templates: [workload.yaml]
values: [../ci/minimal-values.yaml]
release: {name: orders, namespace: shop}
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: gives the service's container what a pod's may have
    values: [../ci/service-values.yaml]
    asserts:
      - equal:
          path: spec.template.spec.containers[0]
          value:
            name: service
            image: registry.example.com/orders:1.4.2
            imagePullPolicy: Always
            command: [python]
            args: [-u, /app/service.py]
            env:
              - {name: DATABASE_URL, valueFrom: {secretKeyRef: {name: orders-database, key: url}}}
              - {name: DEBUG, value: "false"}
              - {name: WORKERS, value: "4"}
            envFrom: [{configMapRef: {name: orders}}]
            lifecycle: {preStop: {httpGet: {path: /drain, port: 8085}}}
            ports: [{name: http, containerPort: 8080}]
            volumeMounts: [{name: tmp, mountPath: /tmp}]
            resources: {requests: {cpu: 250m, memory: 256Mi}, limits: {memory: 512Mi}}
            readinessProbe: {httpGet: {path: /ready, port: http}}
            livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 30}
            startupProbe: {httpGet: {path: /healthz, port: http}, failureThreshold: 30}
            securityContext: {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
      - equal: {path: "spec.template.spec.initContainers[0].name", value: migrate}
      - equal: {path: "spec.template.spec.initContainers[1].name", value: rabbitonce}
      - equal: {path: spec.template.spec.volumes, value: [{name: tmp, emptyDir: {}}]}
      - equal: {path: spec.strategy.rollingUpdate.maxUnavailable, value: 0}
      - equal: {path: "spec.template.spec.topologySpreadConstraints[0].maxSkew", value: 1}

  - it: selects its pods by labels that nobody replaces
    set: {podLabels: {team: shop, app.kubernetes.io/name: other}}
    asserts:
      - equal: {path: spec.selector.matchLabels, value: {app.kubernetes.io/name: rabbitonce, app.kubernetes.io/instance: orders}}
      - equal: {path: spec.template.metadata.labels, value: {app.kubernetes.io/name: rabbitonce, app.kubernetes.io/instance: orders, team: shop}}

  - it: may be rabbitonce alone
    values: [../ci/standalone-values.yaml]
    set: {service.image.repository: ""}
    asserts:
      - lengthEqual: {path: spec.template.spec.containers, count: 1}
      - equal: {path: "spec.template.spec.containers[0].name", value: rabbitonce}
      - notExists: {path: spec.template.spec.initContainers}
      - notExists: {path: "spec.template.spec.containers[0].restartPolicy"}
      - notContains: {path: "spec.template.spec.containers[0].env", content: {name: HEALTH_DRAIN}, any: true}

  - it: may be a Job
    values: [../ci/job-values.yaml]
    asserts:
      - isKind: {of: Job}
      - equal: {path: spec.backoffLimit, value: 3}
      - equal: {path: spec.template.spec.restartPolicy, value: OnFailure}
      - notExists: {path: spec.selector}

  - it: may be a CronJob
    values: [../ci/cronjob-values.yaml]
    asserts:
      - isKind: {of: CronJob}
      - equal: {path: spec.schedule, value: "0 2 * * *"}
      - equal: {path: "spec.jobTemplate.spec.template.spec.initContainers[0].name", value: rabbitonce}

  - it: leaves the number of pods to KEDA
    values: [../ci/keda-values.yaml]
    asserts:
      - notExists: {path: spec.replicas}

  - it: takes a Job's restart policy from podSpec
    values: [../ci/job-values.yaml]
    set: {podSpec.restartPolicy: Never}
    asserts:
      - equal: {path: spec.template.spec.restartPolicy, value: Never}

  - it: uses the global registry and pull secrets
    set:
      global: {imageRegistry: mirror.example.com/shop/, imagePullSecrets: [mirror, {name: own}]}
      imagePullSecrets: [{name: own}]
    asserts:
      - equal: {path: "spec.template.spec.containers[0].image", value: "mirror.example.com/shop/orders:1.4.2"}
      - matchRegex: {path: "spec.template.spec.initContainers[0].image", pattern: "^mirror.example.com/shop/rabbitonce:"}
      - equal: {path: spec.template.spec.imagePullSecrets, value: [{name: own}, {name: mirror}]}

  - it: keeps an image that is in the global registry already
    set: {global.imageRegistry: mirror.example.com/shop, service.image.repository: mirror.example.com/shop/orders}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].image", value: "mirror.example.com/shop/orders:1.4.2"}
