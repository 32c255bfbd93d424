suite: a service of several containers
templates: [workload.yaml]
values: [../ci/two-containers-values.yaml]
capabilities: {majorVersion: 1, minorVersion: 37}
tests:
  - it: has the hook on each
    asserts:
      - equal: {path: "spec.template.spec.containers[0].lifecycle.preStop.httpGet.path", value: /drain}
      - equal: {path: "spec.template.spec.containers[1].lifecycle.preStop.httpGet.path", value: /drain}
  - it: keeps its own hooks
    set:
      service.lifecycle: {preStop: {sleep: {seconds: 3}}}
      extraContainers: [{name: a, image: a, lifecycle: {postStart: {sleep: {seconds: 1}}}}]
    asserts:
      - equal: {path: "spec.template.spec.containers[0].lifecycle", value: {preStop: {sleep: {seconds: 3}}}}
      - equal:
          path: spec.template.spec.containers[1].lifecycle
          value: {postStart: {sleep: {seconds: 1}}, preStop: {httpGet: {path: /drain, port: 8085}}}
      - contains: {path: "spec.template.spec.initContainers[0].env", content: {name: HEALTH_DRAIN, value: "true"}}
  - it: has no hook without drain
    set: {rabbitonce.drain: false}
    asserts: [{notExists: {path: "spec.template.spec.containers[1].lifecycle"}}]
  - it: is installed without a number of pods if replicas is empty
    asserts: [{notExists: {path: spec.replicas}}]
  - it: needs its first container
    set: {service.enabled: false}
    asserts: [{failedTemplate: {errorPattern: extraContainers needs service.enabled}}]
