# These are the targets of daily work, and tools/targets.mk has the others. `make help` lists all, and tools/README.md explains them.
# Set variables after the target: `make sim SEEDS=10`.
GO    ?= go
SEED  ?= 0
SEEDS ?= $(if $(LONG),1000,300)
FROM  ?= 1

# make build and go test both discard debug data, so the compiler writes none. These flags are a part of the key of Go's build cache;
# the scripts in tools/packages, tools/image and tools/release repeat them.
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false

# Tests take their seed from ONCELOG_SEED (internal/testing/testseed), and property tests from RAPID_SEED. SEED=n repeats a run.
NEW_SEED := $(or $(filter-out 0,$(SEED)),$(shell date +%s))
test-all race stress: export ONCELOG_SEED = $(NEW_SEED)
test-all race stress: export RAPID_SEED = $(NEW_SEED)

##@ Daily work

dev: build ## build the program, and start a broker with a web page that can inject faults
	@trap : INT; bin/oncelog dev --faults || test $$? = 130 # Ctrl-C is the usual end, and no error

# It is a static binary, which also starts some milliseconds sooner. In a clone it contains the commit, for oncelog version.
build: ## build the program, bin/oncelog
	CGO_ENABLED=0 $(GO) build -buildvcs=$(if $(shell git rev-parse -q --verify HEAD 2>/dev/null),true,false) $(BUILD_FLAGS) \
		-ldflags="-s -w" -o bin/oncelog ./cmd/oncelog

# go test starts packages in the order of its arguments, so each list of packages begins with those that take longest.
# Go's test cache skips the packages that a change does not affect. make check runs go vet.
test: export RAPID_SEED = 1
test: ## run the short tests, with fixed seeds; after each edit, select some with PKG=./txn RUN=TestName
	$(GO) test -short -vet=off -timeout 15m $(if $(RUN),-run '$(value RUN)') \
		$(or $(PKG),./cmd/oncelog/e2e ./broker/brokertest ./replication ./log ./...)
	@echo "The long tests were skipped, among them those that need the right to mount. make test-all runs them."

# SEED=1 gives the seeds and the order of make test.
test-all: export ONCELOG_SKIPPED = $(CURDIR)/bin/skipped.txt
test-all: ## run the short and the long tests, with new seeds and in random order; takes PKG and RUN, and SEED=n repeats a run
	@mkdir -p bin && : >"$$ONCELOG_SKIPPED"
	$(GO) test -vet=off -timeout 45m -shuffle=$(or $(filter-out 1,$(NEW_SEED)),off) $(if $(RUN),-run '$(value RUN)') \
		$(or $(PKG),./cmd/oncelog/e2e ./broker/brokertest ./replication ./cmd/oncelog/internal/try ./log ./...) || \
		{ cat "$$ONCELOG_SKIPPED"; echo "To repeat this run, add SEED=$(NEW_SEED)"; exit 1; }
	@cat "$$ONCELOG_SKIPPED"

stress: PKG ?= ./cmd/oncelog/e2e
stress: ## run the test RUN with the flags ARGS, for more kills, seeds or load than test-all has
	@grep -qE '^func ($(value RUN))\(t ' $(PKG)/*_test.go || \
		{ echo 'RUN must name a test in $(PKG). tools/README.md lists the tests of make stress, with their PKG and ARGS.'; exit 1; }
	$(GO) test -C $(PKG) -count=1 -vet=off -v -timeout 3h -run '^($(value RUN))$$' $(ARGS)

RACE ?= ./broker/brokertest ./replication ./broker ./testkit/await ./log ./broker/... ./log/... ./replication/... ./txn/... ./testkit/... \
	./internal/... ./protocol/connfail ./protocol/logfetch ./conformance/... ./cmd/oncelog/internal/bench ./cmd/oncelog/internal/processes \
	./cmd/oncelog/internal/try/... ./cmd/oncelog/internal/local ./cmd/oncelog/internal/demo/web
race: ## run the packages with goroutines under the race detector
	$(GO) test -race -vet=off -short -timeout 30m $(RACE)

sim: ## break clusters of 1 to 5 brokers in virtual time, with faults drawn from seeds
	overlay=$$($(GO) run ./broker/brokertest/internal/repeatable bin/repeatable) && \
	$(GO) test -C broker/brokertest/sim -count=1 -overlay "$$overlay" -vet=off -tags synctests -timeout 12h $(if $(THREADS),-threads) \
		$(if $(filter-out 0,$(SEED)),-run '^TestSimulation$$' -seed $(SEED) -twice $(or $(TWICE),0),-from $(FROM) -seeds $(SEEDS) -twice $(or $(TWICE),5))

pages: build site ## open the web pages in headless Chromium; check errors, links and layout
	tools/pages/run.sh $(if $(ONLY),-run '$(value ONLY)') $(ARGS)

# It also checks which package imports which (cmd/layers_test.go) and go.mod.
check: build ## run the linters of Go, and the tests of the tools
	@! $(MAKE) -n help 2>&1 | grep 'overriding recipe'
	@test -z "$$(gofmt -l .)" || { echo "gofmt -w these:"; gofmt -l .; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags planted,synctests -overlay "$$($(GO) run ./internal/testing/planted/overlay bin/planted)" ./broker/brokertest/sim ./cmd/oncelog/e2e ./replication
	$(GO) tool -modfile=tools/go.mod staticcheck ./...
	$(GO) tool -modfile=tools/go.mod actionlint -shellcheck= -pyflakes=
ifndef TESTED # make test runs these too
	$(GO) test -count=1 -run 'TestImportsPointDown|TestRules.*' ./cmd
	$(GO) test -vet=off -run '^TestReference.*' ./broker
endif
	$(GO) mod tidy -diff
	cd tools && $(GO) mod tidy -diff
	cd tools && $(GO) vet ./...
	cd tools && $(GO) test ./...
	cd tools && $(GO) test ./kafka/races -oncelog $(CURDIR)/bin/oncelog

lint: ## run the linters of the shell scripts, and of the programs in Python, JavaScript and Java
	tools/lint.sh

# It leaves out broker/registry, whose files have the responses of Confluent's registry.
golden: ## rewrite the files of expected output; read the diff before you commit it
	$(GO) test ./log ./txn ./broker ./broker/internal/settings ./broker/group ./broker/group/consumer \
		./broker/share/delivery ./broker/share/store ./broker/proxy ./testkit/console ./cmd/oncelog/internal/bench \
		./cmd/oncelog/internal/demo ./testkit/explain ./cmd/oncelog/internal/local -golden
	$(GO) test ./cmd/oncelog/e2e -run 'TestCommandReference.*' -golden

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / {print "\n" substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@printf '\ntools/README.md explains the variables of each target, and the programs that it needs.\n'

# With the flags of make build, these use the packages that it has compiled, also those of a clone in another directory.
SAME_BUILD := test test-all stress race sim pages check golden
include tools/targets.mk
$(SAME_BUILD): export GOFLAGS := $(shell $(GO) env GOFLAGS) $(BUILD_FLAGS)
$(filter-out race sim-race,$(SAME_BUILD)): export CGO_ENABLED := 0

# No target is a file.
.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' $(MAKEFILE_LIST))
