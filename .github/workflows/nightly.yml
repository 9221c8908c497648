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
  list:
    name: List the checks
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      checks: ${{ steps.list.outputs.checks }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - id: list
        shell: bash # Naming the shell turns on pipefail.
        # Every push already runs ci.
        run: |
          checks=$(python3 dev.py release-check --list | jq --compact-output --null-input --raw-input '[inputs] - ["ci"]')
          echo "checks=$checks" >> "$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.check }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 360 # The most that GitHub allows.
    container:
      image: python:3.15-slim-bookworm
      # Tests create network and mount namespaces, and expect orphaned processes to be reaped.
      options: --privileged --init --shm-size 4g
    env:
      LANG: C.UTF-8
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.checks) }}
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
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      # Unlike test-all, the gate fails if a test is skipped for lack of a program.
      - run: python3 dev.py release-check ${{ matrix.check }}
        timeout-minutes: 330 # This leaves time to upload the log.
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.check }}
          path: .release-check/
          include-hidden-files: true
          retention-days: 14
