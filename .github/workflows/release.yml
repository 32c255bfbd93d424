name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  test:
    name: test (${{ matrix.job }})
    runs-on: ubuntu-24.04
    timeout-minutes: 70
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        # Not lint: its tools are pinned for the Go of go.mod.
        job: [test, race, virtual, servers, newest-broker, stacks, release, faults]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build earlier releases
          persist-credentials: false
      - run: |
          toolchain=$(.ci/release-go)
          .ci/in-debian env GOTOOLCHAIN="$toolchain" .ci/run ${{ matrix.job }}
        timeout-minutes: 60 # below the job's limit, which leaves time to keep the logs
      - if: failure() || cancelled()
        uses: ./.github/actions/keep-logs
        with:
          job: ${{ matrix.job }}

  release:
    needs: [test]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write # the release
      packages: write # the image and the charts
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # with the tags
          persist-credentials: false

      - name: Build and sign
        timeout-minutes: 60
        env:
          KEY: ${{ secrets.RELEASE_SIGNING_KEY }}
          REGISTRY: ${{ vars.REGISTRY }}
        run: |
          : "${KEY:?add the secret RELEASE_SIGNING_KEY: see docs/CONTRIBUTING.md}"
          : "${REGISTRY:?add the variable REGISTRY: see docs/CONTRIBUTING.md}"
          mkdir -p .cache
          (umask 077 && printenv KEY >.cache/signing-key)
          .ci/in-debian env SIGNING_KEY=.cache/signing-key RELEASE_TAG="$GITHUB_REF_NAME" \
            RELEASE_IMAGE="$REGISTRY/$GITHUB_REPOSITORY" .ci/release

      - name: Push the image and the charts
        timeout-minutes: 10
        env:
          TOKEN: ${{ github.token }}
          REGISTRY: ${{ vars.REGISTRY }}
        run: |
          printenv TOKEN | docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin
          printenv TOKEN | helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin
          .ci/publish "$REGISTRY/$GITHUB_REPOSITORY"

      - name: Publish the packages
        timeout-minutes: 10
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "Read the [changelog]($changelog) before upgrading." dist/*
