# Every push and pull request runs .ci/run on Linux, and an end-to-end test on macOS and Windows. For a tag, release.yml runs them before it publishes.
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
    runs-on: ubuntu-24.04 # has the version of ShellCheck that tools/lint.sh requires
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26"}
      - run: .ci/run
  platforms: # the tests of make wine, on the real systems
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26"}
      - run: go test -count=1 -timeout 20m ./protocol/procgroup ./protocol/oserr ./cmd/oncelog/platformtest
