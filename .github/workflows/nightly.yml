name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  check:
    name: ${{ matrix.check }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ matrix.check == 'soak' && 180 || 90 }}
    container:
      image: python:3.15-slim-bookworm
      # Tests create network and mount namespaces, and expect orphaned processes to be reaped.
      options: --privileged --init --shm-size 4g
    env:
      LANG: C.UTF-8
    strategy:
      fail-fast: false
      matrix:
        # Every check of the release gate but ci. A test compares this list with tests/support/shards.py.
        check:
          - bench
          - unit
          - changes
          - security
          - latency
          - hosts
          - remote
          - credentials
          - records
          - groups
          - metadata
          - problems
          - restarts
          - transitions
          - footprint
          - scale
          - incidents
          - advice
          - backup
          - balance
          - random-faults
          - outages
          - partitions
          - proxies
          - random-input
          - watch
          - sandbox
          - upgrade
          - review
          - mirror
          - versions
          - compare
          - lowest
          - compatible
          - soak
    steps:
      - name: Install git for the checkout
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends bzip2 ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # Several checks run the last release beside this commit.
          persist-credentials: false
      - run: .ci/install-packages
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - if: matrix.check == 'compatible'
        uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - if: matrix.check == 'hosts'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      # Unlike test-all, the gate fails if a test is skipped for lack of a program.
      - run: python3 dev.py release-check ${{ matrix.check }}
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.check }}
          path: .release-check/
          include-hidden-files: true
          retention-days: 14
