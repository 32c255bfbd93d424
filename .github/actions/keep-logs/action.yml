name: keep-logs
description: Attaches the output of a job and the logs of its servers to the run.

inputs:
  job:
    description: Each job of a run needs an artifact of its own.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/upload-artifact@v4
      with:
        name: logs-${{ inputs.job }}-${{ github.run_attempt }}
        path: |
          .cache/ci
          .cache/cluster/*.log
          .cache/matrix
          .cache/page
        include-hidden-files: true # .cache is one
        retention-days: 14
