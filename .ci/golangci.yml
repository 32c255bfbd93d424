# Settings of golangci-lint. The linters that are enabled here judge only new lines. make lint also has it run gofumpt,
# vet, staticcheck and unused, on all code.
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
    staticcheck:
      # staticcheck's own default
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    rules:
      - linters: [errcheck]
        text: Error return value of `(.*\.Close|fmt\.Fprint(f|ln)?)` is not checked

formatters:
  settings:
    gofumpt:
      module-path: rabbitonce # without a dot, it would pass for a part of the standard library

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
