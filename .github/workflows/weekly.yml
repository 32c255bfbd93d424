name: weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

env:
  RABBITONCE_TEST_SEED: ${{ github.run_id }} # fresh each week, and the same when a run is repeated

jobs:
  make:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        target: [vulnerabilities, test, release-go, race-all, long, model, repeat, e2e, newest-broker, standard-ports, outbox, faults, faults-search, mutations, simulate, records, fuzz, services, restarts, examples, applications, workers, identity, verdicts, matrix, cluster, page, charts, hosting, install-check, image, kube, macos, without-root, draft]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build earlier releases
          persist-credentials: false
      - name: make ${{ matrix.target }}
        run: |
          mkdir -p .cache/ci/servers
          .ci/in-debian env RABBITONCE_TEST_LOGS=/src/.cache/ci/servers GOTESTSUM_JSONFILE=/src/.cache/ci/${{ matrix.target }}.json \
            make ${{ matrix.target }} TOOLS_FROM=source # the newest Kubernetes and Helm
        timeout-minutes: 345 # below the job's limit, which leaves time to keep the logs
      - if: failure() || cancelled()
        uses: ./.github/actions/keep-logs
        with:
          job: ${{ matrix.target }}
