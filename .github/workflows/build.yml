# Every push and pull request runs the groups of .ci/run full side by side on Linux, with fixed seeds, and an end-to-end test on
# macOS and Windows. macOS also runs the short tests. For a tag, release.yml runs them before it publishes.
name: build
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        group: [check, clients, lint, long, packages, pages, patterns, planted, race, sim, test, waits]
    runs-on: ubuntu-24.04 # has the version of ShellCheck that tools/lint.sh requires
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/toolchains
      - if: matrix.group == 'long'
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends strace
      - run: .ci/run ${{ matrix.group }}
      - if: failure() || hashFiles('out/ci/*.log') != '' # the output and the brokers' logs of failed and of intermittent tests
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with: {name: "out-${{ matrix.group }}", path: out, if-no-files-found: ignore, overwrite: true}
  platforms: # the tests of make wine, on the real systems
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.27"}
      - run: go test -count=1 -timeout 20m ./internal/procgroup ./internal/oserr ./cmd/oncelog/e2e/platformtest
      - if: ${{ !cancelled() && runner.os == 'macOS' }} # contributors work there too
        run: make test
