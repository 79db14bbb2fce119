# Once a week, this runs the targets that need other programs, or that take too long for .ci/run full, and those with seeds
# again with new ones. tools/README.md describes them.
# The runner has Docker, OpenSSL and jq. The scripts fetch Kafka and the client libraries themselves.
name: weekly
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # run is the command. apt lists the packages that it needs, and minutes is its timeout (30 by default).
        include:
          # Real clients and Kafka's tools
          - run: make interop
          - run: make interop LOGIN=SCRAM-SHA-512
          - {run: make interop CELLS=., minutes: 180}
          - run: make explanations
          - run: make tools reassign
          - run: make registry
          - run: make examples
          - {run: make clients, apt: kcat}
          - run: make streams
          - run: make verifiable refused
          - {run: make kgo, minutes: 60}
          - run: make waits
          - {run: make waits WAITS=faults, minutes: 45}
          - run: make followers
          - run: make producers
          - run: make outages
          - run: make failed-writes
          - {run: make family, minutes: 180}
          - {run: make try, apt: sqlite3, minutes: 180}
          - {run: make patterns ONLY=all, apt: postgresql redis-server, minutes: 180}
          - run: make find-kafka
          - run: make compare-kafka
          - run: make compare-strict
          - run: make avro-compare protobuf-compare
          - {run: make image containers, apt: debian-archive-keyring, minutes: 45}
          - {run: make test-packages ALL=1, minutes: 45}
          - {run: make wine, apt: wine wine64 binutils-mingw-w64-x86-64}
          - {run: make release, apt: debian-archive-keyring libarchive-tools, minutes: 60} # a snapshot; it publishes nothing
          - run: make govulncheck
          # Long runs
          - {run: make fuzz, minutes: 60}
          - run: make explore
          - run: make stress RUN=TestFailover ARGS='-kills 20 -beside 100'
          - run: make stress RUN=TestLargeGroupSettles ARGS='-members 500'
          - run: make stress RUN=TestFindScales ARGS='-find-mb 1000'
          - run: make stress RUN=TestIdleNodes ARGS='-minute 1m'
          - run: make soak
          - {run: make stress RUN=TestKilledUnderLoad ARGS='-rounds 40', minutes: 45}
          - {run: make stress PKG=./replication RUN=TestAppendFuzz ARGS='-runs 500', minutes: 45}
          - {run: make stress PKG=./replication RUN=TestMembersFuzz, minutes: 75}
          - {run: make sim LONG=1 FROM=$(date +%s), minutes: 75}
          - run: make chaos LONG=1
          - run: make chaos MOVES=1 && make chaos GROUPS=1 && make chaos SHARES=1
          - {run: make stress RUN=TestFloods ARGS=-flood, minutes: 135}
          - {run: make stress RUN=TestNoListenerIsMoreOpenThanItsSettings ARGS=-listeners, minutes: 45}
          - {run: make test-all, apt: strace, minutes: 60}
          - {run: make race, minutes: 60}
          - run: make sim-race FROM=$(date +%s)
          - {run: make race RACE=./cmd/... && make race RACE=./protocol/..., minutes: 60}
          - {run: make pages ONCELOG_SEED=$(date +%s), minutes: 45} # unlike .ci/run, it repeats no failed test
          - run: make pages ONCELOG_SEED=$(date +%s) ONLY=TestGeneratedVisits ARGS=-seeds=50
          - run: GOMEMLIMIT=off make test-all PKG=./cmd/oncelog/e2e RUN=TestRoutesHaveBoundedMemory # garbage counts too
          # The disk tests skip themselves unless they may mount file systems.
          - run: sudo env "PATH=$PATH" GOFLAGS=-buildvcs=false make stress RUN='TestFullDisk.*|TestKilledOnAFullDisk' ARGS='-fulldisk 20'
            minutes: 75
          - run: sudo env "PATH=$PATH" GOFLAGS=-buildvcs=false make stress RUN=TestBadDisk ARGS='-baddisk 20'
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.minutes || 30 }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0} # a release needs the tags and the history
      - uses: ./.github/actions/toolchains
      - if: matrix.apt
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends ${{ matrix.apt }}
      - run: ${{ matrix.run }}
      - if: failure() # the simulation keeps its failed runs in out
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with: {name: "out-${{ strategy.job-index }}", path: out, if-no-files-found: ignore}
