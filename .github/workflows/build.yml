# Every push and pull request runs the tests. For a tag, release.yml runs them before it publishes.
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
      matrix: # the steps of .ci/run
        run: [check test, test-all, test-patterns, released, sim, planted, pages, race, chaos, cross]
    name: make ${{ matrix.run }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.26"}
      - run: make ${{ matrix.run }}
