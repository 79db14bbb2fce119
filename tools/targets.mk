# The targets beyond those of daily work. The Makefile includes this file, so its paths are relative to the root of the repository.
BROKERS  ?= localhost:9092
FUZZTIME ?= 30s
SOAK     ?= 10m
KGO      := v1.22.6

SAME_BUILD += site cross family hazards followers test-patterns patterns sim-race producers planted mutants interop explanations \
	compare-kafka compare-strict old-data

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

pictures: build site ## make the pictures in docs/pictures anew, with the browser tests
	tools/pages/pictures.sh

# make site builds the program for browsers, and make release all others.
cross: ## check the program's types for each system and each processor
	cd tools && $(GO) run ./cross linux/arm64 darwin/arm64 windows/amd64

##@ More tests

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

chaos: build ## kill, pause and partition three brokers under load for a minute
	bin/oncelog verify chaos --seed $(SEED) $(if $(LONG),--duration 10m --transactors 32 --min-txns 20000 --min-faults 60 --min-client-kills 300 --min-zombies 100 --min-late-copies 2000,$(if $(MOVES),--moves --duration 3m,$(if $(GROUPS),--groups --every 10s --duration 3m,$(if $(SHARES),--shares --every 10s --duration 3m --transactors 0 --min-deliveries 100000,--duration 55s))))

# The overlay of make sim would switch goroutines only where they block, so this runs without it.
sim-race: SEEDS = 10
sim-race: ## run the simulator under the race detector, on several threads
	$(GO) test -C broker/brokertest/sim -race -count=1 -vet=off -tags synctests -timeout 12h -run '^TestSimulation$$' \
		-threads -from $(FROM) -seeds $(SEEDS)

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

failed-writes: build ## count the writes of seven libraries that fail with a broker, and compare that with Apache Kafka
	$(if $(RECORD),$(GO) run -C tools ./interop/failures -record)
	$(GO) run -C tools ./interop/failures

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
