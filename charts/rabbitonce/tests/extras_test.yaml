suite: what may stand beside the workload
values: [../ci/minimal-values.yaml]
release: {name: orders, namespace: shop}
tests:
  - it: is nothing by default
    templates: [poddisruptionbudget.yaml, networkpolicy.yaml, podmonitor.yaml, prometheusrule.yaml, dashboard.yaml, keda.yaml]
    asserts:
      - hasDocuments: {count: 0}

  - it: a network policy opens the service's ports to all and the health port to monitoring
    values: [../ci/network-policy-values.yaml]
    template: networkpolicy.yaml
    asserts:
      - equal:
          path: spec.ingress
          value:
            - ports: [{port: 8080, protocol: TCP}]
            - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
              ports: [{port: 8085, protocol: TCP}]
      - equal: {path: spec.policyTypes, value: [Ingress, Egress]}

  - it: a network policy without rules for what goes out leaves that alone
    set: {networkPolicy.enabled: true}
    template: networkpolicy.yaml
    asserts:
      - equal: {path: spec.policyTypes, value: [Ingress]}
      - notExists: {path: spec.egress}

  - it: a PodMonitor scrapes the pods of the workload
    values: [../ci/monitoring-values.yaml]
    template: podmonitor.yaml
    asserts:
      - equal:
          path: spec
          value:
            selector: {matchLabels: {app.kubernetes.io/name: rabbitonce, app.kubernetes.io/instance: orders}}
            podMetricsEndpoints: [{port: health, path: /metrics, interval: 15s}]
      - equal: {path: metadata.labels.release, value: prometheus}

  - it: the alert rules are those of the documentation, with one's own runbooks
    values: [../ci/monitoring-values.yaml]
    template: prometheusrule.yaml
    asserts:
      - equal: {path: "spec.groups[0].name", value: rabbitonce}
      - equal: {path: "spec.groups[0].rules[0].alert", value: RabbitonceAbsent}
      - equal: {path: "spec.groups[0].rules[0].annotations.runbook_url", value: https://wiki.example.com/runbooks/RabbitonceAbsent.md}
      - matchRegex: {path: "spec.groups[0].rules[1].annotations.summary", pattern: "{{ \\$labels.queue }}"}

  - it: the dashboard is that of the documentation
    values: [../ci/monitoring-values.yaml]
    template: dashboard.yaml
    asserts:
      - matchRegex: {path: "data['rabbitonce.json']", pattern: rabbitonce_deliveries_total}
      - equal: {path: metadata.labels.grafana_dashboard, value: "1"}

  - it: KEDA asks the management API for each queue
    values: [../ci/keda-values.yaml]
    template: keda.yaml
    documentIndex: 1
    asserts:
      - equal: {path: spec.scaleTargetRef.name, value: orders-rabbitonce}
      - lengthEqual: {path: spec.triggers, count: 2}
      - equal: {path: "spec.triggers[1].metadata", value: {protocol: http, mode: QueueLength, queueName: refunds, value: "100"}}
      - equal: {path: "spec.triggers[1].authenticationRef.name", value: orders-rabbitonce}

  - it: KEDA needs to know where the management API is
    set: {keda.enabled: true}
    template: keda.yaml
    asserts: [{failedTemplate: {errorPattern: keda.managementUrl.name is empty}}]

  - it: no alert misses the pods when KEDA scales to zero
    values: [../ci/keda-values.yaml]
    set: {prometheusRule.enabled: true}
    template: prometheusrule.yaml
    asserts:
      - notContains: {path: "spec.groups[0].rules", content: {alert: RabbitonceAbsent}, any: true}
      - equal: {path: "spec.groups[0].rules[0].alert", value: RabbitonceQueueNotConsumed}

  - it: no alert misses the pods between the runs of a CronJob
    values: [../ci/cronjob-values.yaml]
    set: {prometheusRule.enabled: true}
    template: prometheusrule.yaml
    asserts:
      - notContains: {path: "spec.groups[0].rules", content: {alert: RabbitonceAbsent}, any: true}
      - equal: {path: "spec.groups[0].rules[0].alert", value: RabbitonceQueueNotConsumed}

  - it: an alert misses the pods when KEDA should keep one
    values: [../ci/keda-values.yaml]
    set: {prometheusRule.enabled: true, keda.minReplicas: 1}
    template: prometheusrule.yaml
    asserts:
      - equal: {path: "spec.groups[0].rules[0].alert", value: RabbitonceAbsent}

  - it: the objects for monitoring take annotations
    values: [../ci/monitoring-values.yaml]
    set: {dashboard.annotations.grafana_folder: Shop, podMonitor.annotations.grafana_folder: Shop, prometheusRule.annotations.grafana_folder: Shop}
    templates: [dashboard.yaml, podmonitor.yaml, prometheusrule.yaml]
    asserts:
      - equal: {path: metadata.annotations, value: {grafana_folder: Shop}}
