# `make help` lists the targets. Set variables after the target: `make crash ROUNDS=10`.
GO       ?= go
BROKERS  ?= localhost:9092
FUZZTIME ?= 30s
LEADERSHIPS ?= 2000
ROUNDS   ?= 40
SEEDS    ?= $(if $(LONG),1000,300)
FROM     ?= 1
KILLS    ?= 20
RUNS     ?= 20
BESIDE   ?= 100
SEED     ?= 0
IDLETIME ?= 10s
MINUTE   ?= 1m
MOST     ?= 8
SOAK     ?= 10m
RACE     ?= ./log/... ./replication/... ./txn/... ./broker/... ./cmd/oncelog/bench
KGO      := v1.22.2

.PHONY: help dev build cross test test-all race check golden fuzz examples demos pages sim chaos crash judge members fulldisk baddisk planted verify bench failover flood find-scale find-kafka group idle idle3 conform matrix interop registry schemas avro-compare protobuf-compare json-schemas clients kgo streams verifiable refused proxied demos-kafka tools tools-golden reassign released listeners rolling record-release govulncheck image packages containers release try waits followers follower-latency frameworks patterns test-patterns lint site soak

# With the flags of make build, these use the packages that it has compiled, also those of a clone in another folder.
SAME_BUILD := test test-all test-patterns patterns race check golden released sim members planted pages site cross
$(SAME_BUILD): export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath
$(filter-out race,$(SAME_BUILD)): export CGO_ENABLED := 0

##@ Build

dev: build ## build the program, and start a broker with a web page that can inject faults
	bin/oncelog dev --faults

# It is a static binary, which also starts some milliseconds sooner. In a clone it contains the commit, for oncelog version.
build: ## build the program, bin/oncelog
	CGO_ENABLED=0 $(GO) build -buildvcs=$(if $(shell git rev-parse -q --verify HEAD 2>/dev/null),true,false) -trimpath -ldflags="-s -w" -o bin/oncelog ./cmd/oncelog

# It needs docker and apt-get, which fetches bash and busybox. Compose and Testcontainers then find it under the name of the published one.
image: ## build the container image, for amd64 and arm64
	tools/image/build.sh $(VERSION)

# They contain the program for this machine; those of make release, for all. The steps of docs/testing.md are done with each in an empty folder.
# ONLY=pypi, npm or maven takes one of them.
packages: ## build the packages for Python, JavaScript and Java into dist/packages, and say how to install them
	tools/packages/build.sh $(or $(ONLY),pypi npm maven)

# The folder dist/site has everything; docs/playground.md says how to serve it.
site: ## build the playground, a page with the broker inside, into dist/site
	rm -rf dist/site
	$(GO) run ./cmd/oncelog/playground/site dist/site

# make site builds the program for browsers, and make release all others.
cross: ## check the program's types for each system and each processor
	cd tools && $(GO) run ./cross linux/arm64 darwin/arm64 windows/amd64

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / {print "\n" substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-15s %s\n", $$1, $$2}' Makefile

##@ Test

# Tests take their seed from ONCELOG_SEED (protocol/testseed), and property tests from RAPID_SEED. SEED=n repeats a run.
NEW_SEED := $(or $(filter-out 0,$(SEED)),$(shell date +%s))
test-all race crash judge: export ONCELOG_SEED = $(NEW_SEED)
test-all race: export RAPID_SEED = $(NEW_SEED)

# Go's test cache skips the packages that a change does not affect. The package that takes longest begins first.
# make check runs go vet.
test: export RAPID_SEED = 1
test: ## run the short tests, with fixed seeds; use it after each edit
	$(GO) test -short -vet=off -timeout 15m ./cmd/oncelog ./...
	@echo "The long tests were skipped, among them those that need the right to mount. make test-all runs them."

test-all: export ONCELOG_FUZZ_SECONDS ?= 60
test-all: export ONCELOG_SKIPPED = $(CURDIR)/bin/skipped.txt
test-all: ## run the short and the long tests, with new seeds and in random order; SEED=n repeats a run
	@mkdir -p bin && : >"$$ONCELOG_SKIPPED"
	$(GO) test -shuffle=$(NEW_SEED) -timeout 15m ./cmd/oncelog ./... || \
		{ cat "$$ONCELOG_SKIPPED"; echo "To repeat this run: make test-all SEED=$(NEW_SEED)"; exit 1; }
	@cat "$$ONCELOG_SKIPPED"

# These go through many cases one after the other, without anything at the same time. make test and make test-all run them.
ONE_BY_ONE := TestCrashAtEveryWrite TestCrashDuringCompaction TestDamagedBytes TestDamagedSlots TestDamagedTail TestEverySyncFailsOnce \
	TestFuzzFindsFaults TestHostileCodecs TestHostileProduce TestKeyStoresAreReadAsJavaDoes TestMembersAtStart TestOpenAfterAKillNeedsNoRoom \
	TestOpenOnAFullDisk TestPowerCutWhileARowIsSynced

# Each package uses one thread (-cpu 1). Go 1.26 runs all timers of a synctest bubble with one context of the race detector, and
# can crash when two threads use it. The detector does not depend on real parallelism.
race: export ONCELOG_FUZZ_SECONDS = 10
race: ## run the packages with goroutines under the race detector
	$(GO) test -race -cpu 1 -short -timeout 15m -skip "^($$(echo $(ONE_BY_ONE) | tr ' ' '|'))$$" $(RACE)

# It also checks which package imports which (cmd/layers_test.go), that lines are not dense (cmd/density_test.go), and go.mod.
check: build ## run the linters, and check that earlier releases stay compatible
	@! $(MAKE) -n help 2>&1 | grep 'overriding recipe'
	@test -z "$$(gofmt -l .)" || { echo "gofmt -w these:"; gofmt -l .; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags planted,synctests -overlay "$$($(GO) run ./broker/brokertest/planted/overlay bin/planted)" ./broker/brokertest/sim ./cmd/oncelog ./replication
	$(GO) tool -modfile=tools/go.mod staticcheck ./...
	$(GO) tool -modfile=tools/go.mod actionlint -shellcheck= -pyflakes=
	$(GO) test -count=1 -run 'TestImportsPointDown|TestRules|TestOneStatementALine' ./cmd
	$(GO) mod tidy -diff
	cd tools && $(GO) mod tidy -diff
	cd tools && $(GO) vet ./...
	cd tools && $(GO) test ./...
	cd tools && $(GO) run ./released -program $(CURDIR)/bin/oncelog

lint: ## run the linters and type checkers of Python, JavaScript and Java on the examples
	tools/lint.sh

# It leaves out broker/registry, whose files have the responses of Confluent's registry.
golden: ## rewrite the files of expected output; read the diff before you commit it
	$(GO) test ./protocol/event ./log ./txn ./broker ./broker/group ./broker/group/consumer ./broker/share/delivery ./broker/share/store ./broker/proxy ./cmd/oncelog/bench ./cmd/oncelog/demo ./cmd/oncelog/explain ./cmd/oncelog/local -golden

fuzz: ## run each fuzz target for FUZZTIME
	tools/fuzz.sh $(FUZZTIME)

examples: build ## run the programs in examples/ against a broker that it starts
	examples/run.sh

demos: build ## run all demos, and check what each loses and duplicates
	bin/oncelog demo run all --assert-only

# Layout: 800 and 1440 pixels wide, light and dark. It also takes the pictures in docs/pictures anew, into out/pages.
pages: build site ## open the web pages in headless Chromium; check errors, links and layout
	tools/pages/run.sh

# Each of them three times, with other failures. ONLY=acks-0 takes one of tools/try/samples.txt; AGAIN=10 also repeats each run that failed.
try: build ## check what oncelog try says about programs in Go, Python, JavaScript and Java
	tools/try/run.sh -seeds 3 $(if $(ONLY),-run TestSamples/$(ONLY)) $(if $(AGAIN),-again $(AGAIN))

# It takes about five minutes. WAITS="--brokers 3 --kinds java-share" passes flags to tools/waits/waits.py.
waits: build ## check with real clients that oncelog wait is never early, and that consumers survive resets
	tools/waits/run.sh $(WAITS)

# It takes about five minutes. FOLLOWERS="-clients java -trials pause" passes flags to tools/followers.
followers: build ## check that real clients go on when their follower fails, and that dead letters arrive
	tools/followers/run.sh $(FOLLOWERS)

# It judges what has no verdict yet, for one or two minutes each. AGAIN=kafkajs,aiokafka judges these anew, AGAIN=all every one.
frameworks: build ## have oncelog try judge the programs of examples/frameworks, and write docs/frameworks.md
	cd tools && $(GO) run ./frameworks -again "$(AGAIN)"

# It needs python3. The programs have --calls, --post or SQLite, and only the first failures are tried.
test-patterns: build ## check the verdicts of oncelog try on ten programs of examples/patterns
	tools/patterns/run.sh test

# It also needs Debian's postgresql and redis-server, and judges what has no verdict yet. ONLY=sum,stuck or ONLY=all judges these anew.
# It judges four programs concurrently, or JOBS.
patterns: build ## have oncelog try judge the programs of examples/patterns, and write docs/patterns.md
	tools/patterns/run.sh -only "$(ONLY)" $(if $(JOBS),-jobs $(JOBS))

# SOAK=1m is shorter.
soak: site ## run demos and faults in the playground for ten minutes, and measure the tab's memory
	cd tools/pages && $(GO) test -count=1 -run '^TestThePlaygroundStaysSmall$$' -v -timeout 60m . -soak $(SOAK)

##@ Judge: cause failures, then check every answer that clients got

# It runs SEEDS seeds, 300 or with LONG=1 a thousand, beginning with FROM. SEED=n runs only that one and prints its plan and log.
# A seed fixes the plan, not the run, so a run that fails is kept in out/sim.
sim: ## break clusters of 1 to 5 brokers in virtual time, with faults drawn from seeds
	$(GO) test -C broker/brokertest/sim -count=1 -tags synctests -timeout 60m -from $(FROM) -seeds $(SEEDS) $(if $(filter-out 0,$(SEED)),-v) -seed $(SEED)

# LONG=1 takes ten minutes. MOVES=1 takes three: partitions move, and a fourth broker joins and leaves.
# GROUPS=1 takes three, too: every 10 s, a coordinator of groups is killed, while a group is upgraded and downgraded.
# SHARES=1 takes three, too: every 10 s, a leader or a coordinator is killed, while ten workers of a share group get 100,000
# records and are killed.
# SEED=n repeats the choices of a run.
chaos: build ## kill, pause and partition three brokers under load for a minute
	bin/oncelog verify chaos --seed $(SEED) $(if $(LONG),--duration 10m --transactors 32 --min-txns 20000 --min-faults 60 --min-client-kills 300 --min-zombies 100 --min-late-copies 2000,$(if $(MOVES),--moves --duration 3m,$(if $(GROUPS),--groups --every 10s --duration 3m,$(if $(SHARES),--shares --every 10s --duration 3m --transactors 0 --min-deliveries 100000,--duration 55s))))

# SEED=n repeats the choices of a run.
crash: ## kill a broker ROUNDS times under load
	$(GO) test -count=1 -run '^TestKilledUnderLoad$$' -v -timeout 30m ./cmd/oncelog -rounds $(ROUNDS) -seed $(SEED)

judge: ## fuzz how three replicas append, with LEADERSHIPS changes of leader
	$(GO) test -count=1 -run '^TestAppendFuzz$$' -v -timeout 30m ./replication -leaderships $(LEADERSHIPS)

# It runs SEEDS seeds, beginning with FROM.
members: ## fuzz moves of one partition with lost disks, power failures and broken links
	$(GO) test -C replication -count=1 -run '^TestMembersFuzz$$' -timeout 60m -members $(SEEDS) -members-from $(FROM)

# It fills the disk of a single broker, and of one of three. Then it fills, kills and starts brokers in different orders,
# RUNS times a single one and RUNS times three, 20 by default. SEED=n begins with that run.
fulldisk: ## fill disks of 24 MB under load, and kill the brokers on them (needs the right to mount)
	$(GO) test -count=1 -run '^TestFullDisk|^TestKilledOnAFullDisk$$' -v -timeout 60m ./cmd/oncelog -fulldisk $(RUNS) -fulldisk-seed $(SEED)

# It does so 20 times for a single broker, and 20 times for three. No acknowledged record may be lost.
baddisk: ## make disks reject writes, then cut the power (needs the right to mount)
	$(GO) test -count=1 -run '^TestBadDisk$$' -v -timeout 15m ./cmd/oncelog -baddisk 20

# The conformance suite or the simulation must find each bug, and must find nothing in the broker without bugs.
# The bugs are in broker/brokertest/planted. BUG=name counts how many of SEEDS seeds, beginning with FROM, find that one.
planted: ## put known bugs into the broker, and check that the tests find them
	$(GO) run ./broker/brokertest/planted/overlay bin/planted
ifdef FUZZBUG
	$(GO) test -C replication -count=1 -overlay $(CURDIR)/bin/planted/overlay.json -tags planted -timeout 60m \
		-run '^TestHowOftenABugIsFound$$' -bug $(FUZZBUG) -members-from $(FROM) -members $(SEEDS)
else ifdef BUG
	$(GO) test -C broker/brokertest/sim -count=1 -overlay $(CURDIR)/bin/planted/overlay.json -tags planted,synctests -timeout 60m \
		-run '^TestHowOftenABugIsFound$$' -bug $(BUG) -from $(FROM) -seeds $(SEEDS)
else
	$(GO) test -count=1 -overlay bin/planted/overlay.json -tags planted,synctests -timeout 15m -v \
		-run '^(TestRulesFindPlantedBugs|TestPlantedBugsAreFound)$$' ./cmd/oncelog ./broker/brokertest/sim ./replication
endif

# It takes about half an hour; make test-all runs a short form. PROGRAM=path tests another build, and ONLY=regexp selects cases.
flood: ## send each array of each request with 100,000 elements to a broker that has 1 GiB (Linux)
	$(GO) test -count=1 -run '^TestFloods$$' -v -timeout 120m ./cmd/oncelog -flood -flood-program '$(abspath $(PROGRAM))' -flood-only '$(ONLY)'

verify: build ## kill and disconnect clients of BROKERS for MINUTE
	bin/oncelog verify run --brokers $(BROKERS) --duration $(MINUTE)

##@ Measure

bench: ## run the micro-benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./protocol/... ./log/... ./replication/... ./txn/... ./broker/...

# Three brokers in three processes. It also measures how long BESIDE other partitions have no leader, and checks that
# nothing is lost.
failover: ## kill the leader KILLS times, and measure how long writes fail
	$(GO) test -count=1 -run '^TestFailover$$' -v -timeout 15m ./cmd/oncelog -kills $(KILLS) -beside $(BESIDE)

# It needs java and mvn, and takes about three minutes. DURATION=10s WARMUP=10s is shorter.
follower-latency: build ## measure the time from a producer to a consumer on a follower, on oncelog and on Apache Kafka
	tools/followers/latency.sh

group: ## have 500 members join one group, and measure time and CPU time until each has a partition
	$(GO) test -count=1 -run '^TestLargeGroupSettles$$' -v ./cmd/oncelog -members 500

find-scale: ## search 100 MB and 1 GB, or a tenth of FIND_MB and all of it; memory must not grow, and time only in proportion (Linux)
	$(GO) test -count=1 -run '^TestFindScales$$' -v -timeout 30m ./cmd/oncelog -find-mb $(or $(FIND_MB),1000)

idle: ## measure latency and memory with and without 1,000 idle and ten slow connections
	$(GO) test -count=1 -run '^TestCrowdFigures$$' -v -timeout 30m ./cmd/oncelog -crowd $(IDLETIME)

# It runs them in one process and in three, for five MINUTEs each. No broker may use more than MOST percent of a core, and no leader may change,
# although all of them collect garbage at once and one is paused for 2 s.
idle3: ## measure the CPU time of three brokers with 1,000 unused partitions
	$(GO) test -count=1 -run '^TestIdleNodes$$' -v -timeout 60m ./cmd/oncelog -minute $(MINUTE) -most $(MOST)

##@ Compare with Kafka: other clients and other brokers

conform: ## run the conformance suite against BROKERS
	$(GO) test -count=1 ./conformance -args -brokers $(BROKERS)

# Kafka 4.4.0 with one broker and three, Kafka 4.3.1 with both transaction protocols, Kafka 3.9.2, kfake, and librdkafka's mock cluster.
matrix: build ## run it against oncelog, Kafka and two mocks; write docs/conformance-matrix.md
	tools/matrix.sh

# BROKERS=host:port runs them against another broker. The same works for examples, streams, proxied and verifiable.
# LOGIN=SCRAM-SHA-512 has all clients use TLS and log in; PLAIN, SCRAM-SHA-256, OAUTHBEARER and mTLS work too.
interop: build ## run client libraries in several languages, with the same steps each; write the table of docs/works-with.md
	tools/interop/run

# REGISTRY=URL with BROKERS=host:port runs them against another one.
registry: build ## write and read records with client libraries for schema registries
	tools/interop/registry/run

# It needs docker.
containers: build ## run the image of `make image` with Testcontainers in four languages and with Compose
	tools/containers/run

clients: build ## use the broker with kcat and with Kafka's command-line tools
	tools/clients.sh

# With KILL=10 it starts three brokers and kills one every 10 s.
kgo: build ## run franz-go's own integration tests
	tools/kgo.sh $(KGO)

# KILL=10 as for kgo.
streams: build ## count words with Kafka Streams, exactly once, while it is killed three times
	tools/interop/streams/run.sh

verifiable: build ## run Kafka's VerifiableProducer and VerifiableConsumer
	tools/verifiable.sh

# librdkafka, Java and franz-go, and what oncelog why says.
refused: build ## show what client libraries report when the broker rejects a record
	tools/refused.sh

proxied: build ## lose answers with oncelog proxy, with and without idempotence
	tools/proxy.sh

demos-kafka: build ## run the demos that work with any broker against BROKERS
	bin/oncelog demo run all --assert-only --against $(BROKERS)

# FOLDER has the files diff-*-examples.json of confluentinc/schema-registry, and those in schemaregistry/testdata/compat of
# doze-dev/doze-kafka.
schemas: ## compare which schemas are compatible with public answers of Confluent's registry
	$(GO) test -count=1 -run '^TestPublicAnswers$$' -v ./broker/registry/schema -folder $(abspath $(FOLDER))

json-schemas: ## run the official tests of JSON Schema; SUITE is a checkout of json-schema-org/JSON-Schema-Test-Suite
	$(GO) test -count=1 -run '^TestOfficialSuite$$' -v ./broker/registry/schema/jsonschema -suite $(abspath $(SUITE))

# It needs javac and mvn. SEED=n repeats a run.
avro-compare: ## compare 2,000 random Avro schemas and their records with Apache Avro's Java library
	ONCELOG_SEED=$(NEW_SEED) tools/avro/run.sh

# It needs python3. SEED=n repeats a run.
protobuf-compare: ## compare 2,000 random Protobuf files and their records with protoc and Google's library for Python
	tools/protobuf/run.sh --seed $(NEW_SEED)

tools: build ## compare the output of Kafka's command-line tools with that on Apache Kafka
	tools/kafka/golden.sh compare

tools-golden: ## record that output on Apache Kafka; read the diff before you commit it
	tools/kafka/golden.sh record

find-kafka: ## write the same records to Apache Kafka and oncelog; compare the table of records and the search
	tools/kafka/find.sh

reassign: build ## move replicas and elect leaders with Kafka's tools; compare the output
	tools/reassign.sh

##@ Release

# The version is the commit's tag, such as v1.2.3. Without a tag it is a snapshot. ONLY="files module packages site" leaves out the image, which needs Docker.
release: ## make all that a release publishes in dist, install it in clean places and run it there; publishes nothing
	tools/release/make.sh $(or $(ONLY),files module packages site image)

released: build ## serve data directories that earlier releases wrote, and check them
	$(GO) test -count=1 -timeout 5m ./broker/brokertest/released -program $(CURDIR)/bin/oncelog

listeners: ## try every mix of security protocols for the three listeners of a broker
	$(GO) test -count=1 -run '^TestNoListenerIsMoreOpenThanItsSettings$$' -timeout 30m ./cmd/oncelog -listeners

rolling: build ## upgrade and downgrade three brokers under load; OLD=program is the earlier release
	tools/rolling.sh $(OLD)

# It keeps the data directories and the interface of this commit.
record-release: build ## record the release NAME for released and check; commit what it writes
	$(if $(NAME),,$(error NAME is missing, such as NAME=v1.2.0))
	$(GO) test -count=1 -run '^TestRecord$$' ./broker/brokertest/released -program $(CURDIR)/bin/oncelog -release $(NAME)
	cd tools && $(GO) run ./released -program $(CURDIR)/bin/oncelog -write $(NAME)
	tools/release/docs.sh $(NAME)

govulncheck: ## look for known vulnerabilities in dependencies; asks vuln.go.dev
	$(GO) tool -modfile=tools/go.mod govulncheck ./...
