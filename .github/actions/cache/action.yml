name: cache
description: Keeps Go's caches and the built tools from one run to the next.

inputs:
  job:
    description: Each job compiles something else, and so has a cache of its own.
    required: true

runs:
  using: composite
  steps:
    # A saved cache never changes, so each week gets a new one. Go removes what it has not used for five days.
    - id: week
      shell: bash
      run: date +number=%G-%V >>"$GITHUB_OUTPUT"

    - uses: actions/cache@v4
      with:
        path: |
          .cache/go
          .cache/tools
        key: ${{ inputs.job }}:${{ hashFiles('go.sum', 'Makefile', '.ci/tools', '.ci/modules/*/go.mod') }}:${{ steps.week.outputs.number }}
        restore-keys: "${{ inputs.job }}:"
