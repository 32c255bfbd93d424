# Settings of golangci-lint. vet and staticcheck are not among its linters: make lint runs them itself, on all code.
version: "2"

run:
  relative-path-mode: gomod
  allow-parallel-runners: true # each checkout has its own cache

linters:
  default: none
  enable:
    - bidichk
    - durationcheck
    - errcheck
    - errorlint
    - gocheckcompilerdirectives
    - ineffassign
    - lll
    - misspell
    - nolintlint
    - unconvert
  settings:
    errcheck:
      check-blank: true
    errorlint:
      errorf: false # whether callers may see a cause is the author's choice
    lll:
      line-length: 140 # a tab counts as one
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    rules:
      - linters: [errcheck]
        text: Error return value of `(.*\.Close|fmt\.Fprint(f|ln)?)` is not checked

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
