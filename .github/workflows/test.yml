name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.job }}
    runs-on: ubuntu-24.04
    timeout-minutes: 55
    strategy:
      fail-fast: false
      matrix:
        job: [lint, test, race, virtual, servers, newest-broker, stacks, release, faults]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/cache
        with:
          job: ${{ matrix.job }}
      - run: .ci/in-debian .ci/run ${{ matrix.job }}
        timeout-minutes: 45 # below the job's limit, which leaves time to keep the logs
      - if: failure() || cancelled()
        uses: ./.github/actions/keep-logs
        with:
          job: ${{ matrix.job }}
