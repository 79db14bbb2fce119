# `make help` lists the targets, and tools/README.md explains them. Set variables after the target: `make sim SEEDS=10`.
GO       ?= go
BROKERS  ?= localhost:9092
FUZZTIME ?= 30s
SEEDS    ?= $(if $(LONG),1000,300)
FROM     ?= 1
SEED     ?= 0
SOAK     ?= 10m
KGO      := v1.22.6
# go test starts packages in the order of its arguments, so each list of packages begins with those that take longest.
RACE     ?= ./broker/brokertest ./replication ./broker ./testkit/await ./log ./broker/... ./log/... ./replication/... ./txn/... ./testkit/... ./internal/... \
	./protocol/connfail ./protocol/logfetch ./conformance/... ./cmd/oncelog/internal/bench ./cmd/oncelog/internal/processes ./cmd/oncelog/internal/try/... \
	./cmd/oncelog/internal/local ./cmd/oncelog/internal/demo/web

# No target is a file.
.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' Makefile)

# make build and go test both discard debug data, so the compiler writes none. These flags are a part of the key of Go's build cache;
# the scripts in tools/packages, tools/image and tools/release repeat them.
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false

# With the flags of make build, these use the packages that it has compiled, also those of a clone in another directory.
SAME_BUILD := test test-all test-long test-patterns patterns family hazards race race-build check golden old-data sim stress planted mutants pages site cross explanations interop compare-kafka compare-strict followers producers
$(SAME_BUILD): export GOFLAGS := $(shell $(GO) env GOFLAGS) $(BUILD_FLAGS)
$(filter-out race race-build,$(SAME_BUILD)): export CGO_ENABLED := 0

# Tests take their seed from ONCELOG_SEED (internal/testing/testseed), and property tests from RAPID_SEED. SEED=n repeats a run.
NEW_SEED := $(or $(filter-out 0,$(SEED)),$(shell date +%s))
test-all test-long race stress: export ONCELOG_SEED = $(NEW_SEED)
test-all test-long race: export RAPID_SEED = $(NEW_SEED)

##@ Daily work

dev: build ## build the program, and start a broker with a web page that can inject faults
	@trap : INT; bin/oncelog dev --faults || test $$? = 130 # Ctrl-C is the usual end, and no error

# It is a static binary, which also starts some milliseconds sooner. In a clone it contains the commit, for oncelog version.
build: ## build the program, bin/oncelog
	CGO_ENABLED=0 $(GO) build -buildvcs=$(if $(shell git rev-parse -q --verify HEAD 2>/dev/null),true,false) $(BUILD_FLAGS) -ldflags="-s -w" -o bin/oncelog ./cmd/oncelog

# Go's test cache skips the packages that a change does not affect. make check runs go vet.
test: export RAPID_SEED = 1
test: ## run the short tests, with fixed seeds; after each edit, select some with PKG=./txn RUN=TestName
	$(GO) test -short -vet=off -timeout 15m $(if $(RUN),-run '$(value RUN)') \
		$(or $(PKG),./cmd/oncelog/e2e ./broker/brokertest ./replication ./log ./...)
	@echo "The long tests were skipped, among them those that need the right to mount. make test-all runs them."

LONGEST := ./cmd/oncelog/e2e ./broker/brokertest ./replication ./cmd/oncelog/internal/try ./log

# run_all_tests runs go test without -short. Its argument selects the packages and the tests.
define run_all_tests
@mkdir -p bin && : >"$$ONCELOG_SKIPPED"
$(GO) test -vet=off -timeout 30m $(1) || \
	{ cat "$$ONCELOG_SKIPPED"; echo "To repeat this run: make $@ SEED=$(NEW_SEED)"; exit 1; }
@cat "$$ONCELOG_SKIPPED"
endef
test-all test-long: export ONCELOG_FUZZ_SECONDS ?= 60
test-all test-long: export ONCELOG_SKIPPED = $(CURDIR)/bin/skipped.txt
test-all: ## run the short and the long tests, with new seeds and in random order; takes PKG and RUN, and SEED=n repeats a run
	$(call run_all_tests,-shuffle=$(NEW_SEED) $(if $(RUN),-run '$(value RUN)') $(or $(PKG),$(LONGEST) ./...))

# It also checks which package imports which (cmd/layers_test.go) and go.mod.
check: build ## run the linters of Go, and the tests of the tools
	@! $(MAKE) -n help 2>&1 | grep 'overriding recipe'
	@test -z "$$(gofmt -l .)" || { echo "gofmt -w these:"; gofmt -l .; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags planted,synctests -overlay "$$($(GO) run ./internal/testing/planted/overlay bin/planted)" ./broker/brokertest/sim ./cmd/oncelog/e2e ./replication
	$(GO) tool -modfile=tools/go.mod staticcheck ./...
	$(GO) tool -modfile=tools/go.mod actionlint -shellcheck= -pyflakes=
ifndef TESTED # make test runs these too
	$(GO) test -count=1 -run 'TestImportsPointDown|TestRules' ./cmd
	$(GO) test -vet=off -run '^TestReference' ./broker
endif
	$(GO) mod tidy -diff
	cd tools && $(GO) mod tidy -diff
	cd tools && $(GO) vet ./...
	cd tools && $(GO) test ./...
	cd tools && $(GO) test ./kafka/races -oncelog $(CURDIR)/bin/oncelog

lint: ## run the linters of the shell scripts, and of the programs in Python, JavaScript and Java
	tools/lint.sh

# These run many cases in sequence, with no concurrency to check. make test and make test-all run them.
ONE_BY_ONE := TestCrashAtEveryWrite TestCrashDuringCompaction TestDamagedBytes TestDamagedSlots TestDamagedTail TestEverySyncFailsOnce \
	TestFuzzFindsFaults TestHostileCodecs TestHostileProduce TestKeyStoresAreReadAsJavaDoes TestMembersAtStart TestOpenAfterAKillNeedsNoRoom \
	TestOpenOnAFullDisk TestPowerCutWhileARowIsSynced TestOldOffsetIsFoundInALongHistory TestSearchAgreesWithEveryOrder \
	TestASearchThatIsGivenUpIsNotJudged TestSearchGrowsWithTheHistory TestFailedReplacementOfSegmentsLosesNothing

# HALF=1 selects the two longest packages of RACE, and HALF=2 all others.
RACE_LONGEST := %/broker/brokertest %/replication
RACE_HALF1 = $(filter $(RACE_LONGEST),$(shell $(GO) list -e $(RACE)))
RACE_HALF2 = $(filter-out $(RACE_LONGEST),$(shell $(GO) list -e $(RACE)))
RACE_SELECTED = $(if $(HALF),$(or $(RACE_HALF$(HALF)),$(error HALF must be 1 or 2, and select a package of RACE)),$(RACE))

race: export ONCELOG_FUZZ_SECONDS = 10
race: ## run the packages with goroutines under the race detector
	$(GO) test -race -vet=off -short -timeout 30m -skip "^($$(echo $(ONE_BY_ONE) | tr ' ' '|'))$$" $(RACE_SELECTED)

race-build: ## compile what make race needs, and run nothing
	$(GO) list -race -test -deps -export $(RACE) >/dev/null

# It leaves out broker/registry, whose files have the responses of Confluent's registry.
golden: ## rewrite the files of expected output; read the diff before you commit it
	$(GO) test ./log ./txn ./broker ./broker/internal/settings ./broker/group ./broker/group/consumer ./broker/share/delivery ./broker/share/store ./broker/proxy ./testkit/console ./cmd/oncelog/internal/bench ./cmd/oncelog/internal/demo ./testkit/explain ./cmd/oncelog/internal/local -golden
	$(GO) test ./cmd/oncelog/e2e -run TestCommandReference -golden

sim: ## break clusters of 1 to 5 brokers in virtual time, with faults drawn from seeds
	overlay=$$($(GO) run ./broker/brokertest/internal/repeatable bin/repeatable) && \
	$(GO) test -C broker/brokertest/sim -count=1 -overlay "$$overlay" -vet=off -tags synctests -timeout 12h $(if $(THREADS),-threads) \
		$(if $(filter-out 0,$(SEED)),-run '^TestSimulation$$' -seed $(SEED) -twice $(or $(TWICE),0),-from $(FROM) -seeds $(SEEDS) -twice $(or $(TWICE),5))

chaos: build ## kill, pause and partition three brokers under load for a minute
	bin/oncelog verify chaos --seed $(SEED) $(if $(LONG),--duration 10m --transactors 32 --min-txns 20000 --min-faults 60 --min-client-kills 300 --min-zombies 100 --min-late-copies 2000,$(if $(MOVES),--moves --duration 3m,$(if $(GROUPS),--groups --every 10s --duration 3m,$(if $(SHARES),--shares --every 10s --duration 3m --transactors 0 --min-deliveries 100000,--duration 55s))))

pages: build site ## open the web pages in headless Chromium; check errors, links and layout
	tools/pages/run.sh $(if $(ONLY),-run '$(value ONLY)')

pictures: build site ## make the pictures in docs/pictures anew, with the browser tests
	tools/pages/pictures.sh

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / {print "\n" substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-15s %s\n", $$1, $$2}' Makefile
	@printf '\ntools/README.md explains the variables of each target, and the programs that it needs.\n'

##@ Build

image: ## build the container image, for amd64 and arm64
	tools/image/build.sh $(VERSION)

packages: ## build the packages for Python, JavaScript and Java into dist/packages, and print how to install them
	tools/packages/build.sh $(or $(ONLY),pypi npm maven)

test-packages: ## build these packages, and test them with the steps of docs/guides/testing.md; ALL=1 adds the slow tests
	tools/packages/test.sh $(or $(ONLY),pypi npm maven go)

site: ## build the playground, a page with the broker inside, into dist/site
	rm -rf dist/site
	$(GO) run ./cmd/oncelog/playground/site dist/site

# make site builds the program for browsers, and make release all others.
cross: ## check the program's types for each system and each processor
	cd tools && $(GO) run ./cross linux/arm64 darwin/arm64 windows/amd64

##@ More tests

# All other tests have no long form and take no seed, so make test runs them in full.
test-long: ## like test-all, but in a fixed order, and only the tests that are long or take a seed
	mkdir -p bin && $(GO) run -C tools ./longtests .. >bin/long-tests.txt
	$(call run_all_tests,$(LONGEST) $$(cat bin/long-tests.txt))

wine: ## run the end-to-end test of the program for Windows under Wine
	GO=$(GO) tools/wine.sh

fuzz: ## run each fuzz target for FUZZTIME
	tools/fuzz.sh $(FUZZTIME)

examples: build ## run the programs in examples/ against a broker that it starts
	examples/run.sh

try: build ## check the verdicts of oncelog try on programs in Go, Python, JavaScript and Java
	tools/try/run.sh -seeds 3 $(if $(ONLY),-run TestSamples/$(ONLY)) $(if $(AGAIN),-again $(AGAIN))

family: build ## check the verdicts of oncelog try on generated consumers whose guarantee is known
	cd tools && $(GO) run ./try/family $(if $(JOBS),-jobs $(JOBS)) $(if $(DRAW),-draw $(DRAW)) $(ONLY)

hazards: build ## try a faulty program for each hazard and its repaired twin, and store the runs that the tests judge
	cd tools && $(GO) run ./try/family -record ../cmd/oncelog/internal/try/verdict/testdata/hazards $(if $(JOBS),-jobs $(JOBS)) $(ONLY)
	$(GO) test -count=1 -run Hazard ./cmd/oncelog/internal/try/verdict

waits: build ## check with real clients that oncelog wait is never early, and that consumers survive resets
	tools/waits/run.sh $(WAITS)

followers: build ## check that real clients go on when their follower fails, and that dead letters arrive
	tools/failover/run.sh $(FOLLOWERS)

frameworks: build ## have oncelog try judge the programs of examples/frameworks, and write docs/results/frameworks.md
	cd tools && $(GO) run ./frameworks -again "$(AGAIN)" $(if $(SO_FAR),-so-far)

test-patterns: build ## check the verdicts of oncelog try on ten programs of examples/patterns, and a few of make family
	tools/patterns/run.sh test
	cd tools && $(GO) test -count=1 -parallel 8 -timeout 30m -run '^TestVerdicts$$' -v ./try/family -oncelog $(CURDIR)/bin/oncelog

patterns: build ## have oncelog try judge the programs of examples/patterns, and write their part of docs/results/frameworks.md
	tools/patterns/run.sh -only "$(ONLY)" $(if $(JOBS),-jobs $(JOBS))

soak: site ## run demos and faults in the playground for ten minutes, and measure the tab's memory
	cd tools/pages && $(GO) test -count=1 -run '^TestThePlaygroundStaysSmall$$' -v -timeout 60m . -soak $(SOAK)

##@ Cause failures, then check every response that clients got

STRESS_PKG = $(or $(PKG),./cmd/oncelog/e2e)
stress: ## run the test RUN with the flags ARGS, for more kills, seeds or load than test-all has
	@grep -qE '^func ($(value RUN))\(t ' $(STRESS_PKG)/*_test.go || \
		{ echo 'RUN must name a test in $(STRESS_PKG). tools/README.md lists the tests of make stress, with their PKG and ARGS.'; exit 1; }
	$(GO) test -C $(STRESS_PKG) -count=1 -vet=off -v -timeout 3h -run '^($(value RUN))$$' $(ARGS)

producers: $(if $(PROGRAM),,build) ## stop, kill and pause brokers and fail their disks, under the clients of five libraries
	tools/failover/run.sh -producers -trials '$(ONLY)' $(if $(QUICK),-quick) $(if $(PROGRAM),-program $(abspath $(PROGRAM)))

explore: build ## run the conformance suite's random sequences with new seeds for 10 minutes, across crashes
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && \
	bin/oncelog conformance run --explore 10m --traces out/explore -b 127.0.0.1:30400 --restart "kill -9 \$$(cat $$dir/pid)" \
		--start "bin/oncelog dev --headless --port 30400 --log-dirs $$dir/data & echo \$$! >$$dir/pid"

planted: ## put known bugs into the broker, and check that the tests find them
	$(GO) run ./internal/testing/planted/overlay bin/planted
ifdef FUZZBUG
	$(GO) test -C replication -count=1 -overlay $(CURDIR)/bin/planted/overlay.json -tags planted -timeout 60m \
		-run '^TestHowOftenABugIsFound$$' -bug $(FUZZBUG) -members-from $(FROM) -members $(SEEDS)
else ifdef BUG
	$(GO) test -C broker/brokertest/sim -count=1 -overlay $(CURDIR)/bin/planted/overlay.json -tags planted,synctests -timeout 60m \
		-run '^TestHowOftenABugIsFound$$' -bug $(BUG) -from $(FROM) -seeds $(SEEDS)
else
	$(GO) test -count=1 -overlay bin/planted/overlay.json -vet=off -tags planted,synctests -timeout 15m -v \
		-run '^(TestRulesFindPlantedBugs|TestPlantedBugsAreFound)$$' ./broker/brokertest/sim ./cmd/oncelog/e2e ./replication
endif

mutants: ## count how many of 100 random changes to the broker the conformance suite finds
	$(GO) run -C tools ./mutants -seed $(NEW_SEED) $(if $(DRAW),-draw $(DRAW)) $(if $(JOBS),-jobs $(JOBS)) $(ONLY)

##@ Measure

bench: ## run the micro-benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./protocol/... ./log/... ./replication/... ./txn/... ./testkit/... ./internal/... ./broker/...

figures: build ## measure oncelog beside Apache Kafka and kfake; write the figures of docs/results/performance.md
	$(GO) run -C tools ./figures $(if $(QUICK),-quick) $(if $(WARMUPS),-warmups $(WARMUPS))

follower-latency: build ## measure the time from a producer to a consumer on a follower, on oncelog and on Apache Kafka
	tools/failover/latency.sh

##@ Compare with Kafka: other clients and other brokers

matrix: build ## run the conformance suite against oncelog, Kafka and two mocks; write docs/results/conformance-matrix.md
	tools/matrix.sh

outages: build ## compare with Apache Kafka what Java's client can do when one of three brokers fails
	$(if $(RECORD),tools/outages/run.sh kafka tools/outages/kafka.tsv)
	tools/outages/run.sh bin/oncelog tools/outages/oncelog.tsv
	$(GO) run -C tools/outages .

interop: build ## run client libraries in several languages, and write docs/results/works-with.md; CELLS=. checks their guarantees for clients.md
ifdef CELLS
	cd tools && $(GO) run ./interop/guarantees -only '$(value CELLS)' $(if $(JOBS),-jobs $(JOBS)) $(if $(V),-v) $(if $(QUICK),-quick) \
		$(if $(LIBRARY),-library $(LIBRARY)) $(if $(ATTEMPTS),-attempts $(ATTEMPTS)) $(if $(MISSING),-missing) \
		$(if $(RECORD),-record) $(if $(filter-out file,$(origin BROKERS)),-brokers $(BROKERS))
else
	tools/interop/run
endif

explanations: build ## check oncelog why and the console against what happened to those clients; write tools/interop/explanations/README.md
	cd tools && $(GO) run ./interop/explanations -only '$(value ONLY)' $(if $(JOBS),-jobs $(JOBS)) $(if $(V),-v) $(if $(PROGRAM),-program $(abspath $(PROGRAM)))

registry: build ## write and read records with client libraries for schema registries
	tools/interop/registry/run

containers: build ## run the image of `make image` with Testcontainers in four languages, with Compose, and under memory limits
	tools/containers/run

clients: build ## use the broker with kcat and with Kafka's command-line tools
	tools/clients.sh

kgo: build ## run franz-go's own integration tests
	tools/kgo.sh $(KGO)

streams: build ## count words with Kafka Streams, exactly once, while it is killed three times
	tools/interop/streams/run.sh

verifiable: build ## run Kafka's VerifiableProducer and VerifiableConsumer
	tools/verifiable.sh

refused: build ## show what client libraries report when the broker rejects a record
	tools/refused.sh

avro-compare: ## compare 2,000 random Avro schemas and their records with Apache Avro's Java library
	ONCELOG_SEED=$(NEW_SEED) tools/avro/run.sh

protobuf-compare: ## compare 2,000 random Protobuf files and their records with protoc and Google's library for Python
	tools/protobuf/run.sh --seed $(NEW_SEED)

tools: build ## compare the output of Kafka's command-line tools with that on Apache Kafka
	tools/kafka/golden.sh compare

tools-golden: ## record that output on Apache Kafka; read the diff before you commit it
	tools/kafka/golden.sh record

find-kafka: ## write the same records to Apache Kafka and oncelog; compare the table of records and the search
	tools/kafka/find.sh

compare-kafka: $(if $(PROGRAM),,build) ## send generated requests with edge values to Apache Kafka and oncelog; compare the results
	GO=$(GO) tools/kafka/compare.sh $(or $(PROGRAM),bin/oncelog) -only '$(value ONLY)' $(if $(V),-v)

compare-strict: $(if $(PROGRAM),,build) ## count how often Apache Kafka and oncelog dev --strict show each of Kafka's races
	GO=$(GO) tools/kafka/races.sh $(or $(PROGRAM),bin/oncelog) -only '$(value ONLY)'

reassign: build ## move replicas and elect leaders with Kafka's tools; compare the output
	tools/reassign.sh

##@ Release

release: ## make all that a release publishes in dist, install it in clean places and run it there; publishes nothing
	tools/release/make.sh $(or $(ONLY),files module packages site image)

old-data: build ## serve data directories that earlier releases wrote, and check them
	$(GO) test -count=1 -timeout 5m ./broker/brokertest/released -program $(CURDIR)/bin/oncelog

rolling: build ## upgrade and downgrade three brokers under load; OLD=program is the previous release, 27454560 or later
	tools/rolling.sh $(OLD)

record-release: build ## name the release NAME in the manual; with DATA=1, also record its data for make old-data
	$(if $(NAME),,$(error NAME is missing, such as NAME=v1.2.0))
	$(if $(DATA),$(GO) test -count=1 -run '^TestRecord$$' ./broker/brokertest/released -program $(CURDIR)/bin/oncelog -release $(NAME))
	tools/release/docs.sh $(NAME)

govulncheck: ## look for known vulnerabilities in dependencies; asks vuln.go.dev
	$(GO) tool -modfile=tools/go.mod govulncheck ./...
