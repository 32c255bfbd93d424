suite: names fit the kind of object
release: {name: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
tests:
  - it: a CronJob's is cut to 52 characters
    values: [../ci/cronjob-values.yaml]
    template: workload.yaml
    asserts: [{matchRegex: {path: metadata.name, pattern: "^a{43}-[0-9a-f]{8}$"}}]

  - it: a CronJob's that just fits stays
    release: {name: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
    values: [../ci/cronjob-values.yaml]
    template: workload.yaml
    asserts: [{matchRegex: {path: metadata.name, pattern: "^a{41}-rabbitonce$"}}]

  - it: a ScaledObject's is cut to 54, and its references stay
    values: [../ci/keda-values.yaml]
    template: keda.yaml
    documentIndex: 1
    asserts:
      - matchRegex: {path: metadata.name, pattern: "^a{45}-[0-9a-f]{8}$"}
      - matchRegex: {path: spec.scaleTargetRef.name, pattern: "^a{50}-rabbitonce$"}
      - matchRegex: {path: "spec.triggers[0].authenticationRef.name", pattern: "^a{50}-rabbitonce$"}

  - it: a Deployment's stays
    values: [../ci/keda-values.yaml]
    template: workload.yaml
    asserts: [{matchRegex: {path: metadata.name, pattern: "^a{50}-rabbitonce$"}}]
