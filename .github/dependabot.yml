version: 2
updates:
  - package-ecosystem: gomod
    directory: /
    schedule:
      interval: weekly
    groups:
      modules:
        patterns: ["*"]
  - package-ecosystem: gomod
    directories:
      - /.ci/modules/actionlint
      - /.ci/modules/containerd
      - /.ci/modules/cyclonedx-gomod
      - /.ci/modules/deadcode
      - /.ci/modules/etcd
      - /.ci/modules/golangci-lint
      - /.ci/modules/gotestsum
      - /.ci/modules/govulncheck
      - /.ci/modules/helm
      - /.ci/modules/helm-docs
      - /.ci/modules/kustomize
      - /.ci/modules/nfpm
    schedule:
      interval: weekly
    # Go marks a tool's module as indirect, and Dependabot skips those by default. The tools choose their own libraries.
    allow:
      - { dependency-type: all, dependency-name: github.com/CycloneDX/cyclonedx-gomod }
      - { dependency-type: all, dependency-name: github.com/containerd/containerd/v2 }
      - { dependency-type: all, dependency-name: github.com/golangci/golangci-lint/v2 }
      - { dependency-type: all, dependency-name: github.com/goreleaser/nfpm/v2 }
      - { dependency-type: all, dependency-name: github.com/helm-unittest/helm-unittest }
      - { dependency-type: all, dependency-name: github.com/norwoodj/helm-docs }
      - { dependency-type: all, dependency-name: github.com/rhysd/actionlint }
      - { dependency-type: all, dependency-name: go.etcd.io/etcd/server/v3 }
      - { dependency-type: all, dependency-name: golang.org/x/tools }
      - { dependency-type: all, dependency-name: golang.org/x/vuln }
      - { dependency-type: all, dependency-name: gotest.tools/gotestsum }
      - { dependency-type: all, dependency-name: helm.sh/helm/v3 }
      - { dependency-type: all, dependency-name: helm.sh/helm/v4 }
      - { dependency-type: all, dependency-name: sigs.k8s.io/kustomize/kustomize/v5 }
    groups:
      tools:
        patterns: ["*"]
  # Kubernetes and its libraries must be updated together.
  - package-ecosystem: gomod
    directories: [/.ci/modules/kubernetes]
    schedule:
      interval: weekly
    allow:
      - { dependency-type: all, dependency-name: k8s.io/* }
    groups:
      kubernetes:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
  - package-ecosystem: docker
    directory: /
    schedule:
      interval: weekly
    groups:
      images:
        patterns: ["*"]
  - package-ecosystem: pip
    directories: [/.ci/lint-python, /.ci/manifests, /.ci/site]
    schedule:
      interval: weekly
    groups:
      python:
        patterns: ["*"]
