# `make help` lists the targets.

GO      ?= go
VERSION ?= 0.1.0-dev
COMMIT  := $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)
# noconnect leaves Connect out of the binary
TAGS    ?=
# Less garbage collection in the compiler saves about a quarter of its CPU time.
FASTGO  := GOGC=400 $(GO)
BUILD   := $(FASTGO) build -tags '$(TAGS)' -ldflags '$(LDFLAGS)'

# One set of build flags for every target, so that each package is compiled once.
export CGO_ENABLED := 0
export GOFLAGS     := $(sort $(shell $(GO) env GOFLAGS) -trimpath -buildvcs=false)

# Tools and earlier releases are built once, into CACHE.
CACHE    ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/troupe-suites
GOLANGCI := $(CACHE)/tools/v2.12.2/bin/golangci-lint
APIDIFF  := $(CACHE)/tools/v0.0.0-20261211212107-2c960c75c82f/apidiff
RELEASES := $(foreach commit,48bb784 97e47132,$(CACHE)/releases/$(commit)/troupe)

# `go test` with a report of the skips. TOTALS names a file that collects the summary lines.
TESTRUN   = TEST_BINARY='$(CURDIR)/bin/troupe' $(FASTGO) run ./simulations/internal/testrun -totals '$(TOTALS)'
# One package more than there are CPUs, since tests also wait.
JOBS      ?= $(shell expr $$(getconf _NPROCESSORS_ONLN) + 1)
TESTFLAGS := -vet=off -count=1 -timeout 30m -p $(JOBS) -exec 'env -u GOGC'
# The tests that start other processes or simulate whole clusters belong to test-full. The slowest come first.
INTEGRATION := $(addprefix ./simulations/,compat/connect compat/pipelines scenarios chaos/... compat/... process wire)
COMPAT      := ./simulations/internal/releases
UNIT         = $(filter-out $(shell $(GO) list $(INTEGRATION) $(COMPAT)),$(shell $(GO) list ./...))
RACEFLAGS := -race -gcflags=all=-dwarf=false -tags invariants

# what `make dist` builds for; when the files in its packages say that they were made; what packs them
ARCHES  ?= $(shell $(GO) env GOARCH)
BUILT   := $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
NFPM    ?= $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0

# simulator seeds of `make sim` and of `make test-full`
SEEDS     ?= 2000
TESTSEEDS ?= 200
SCENARIO  ?= all
# inputs (or time) for each fuzz target; or CPU-hours for all targets together, earlier runs included
FUZZTIME  ?= 500x
FUZZHOURS ?= 0
FUZZED    ?= actors partition cluster group transport cmd
# -ours instruments only this module, which saves compiling the libraries again
GUIDED    ?=
# what the race detector watches: the packages with goroutines. Under it pebble is built with C, which takes longer than all else;
# the next four have none and compute for minutes, and the example is tested in a process of its own
UNWATCHED := actors/streams/disk actors/record cluster/raft group/delivery partition/compaction cmd/example
RACE      ?= $(filter-out $(addprefix %/,$(UNWATCHED)),$(shell $(GO) list ./actors/... ./partition/... ./cluster/... ./group/... ./transport/... ./cmd/...))

# requests of `make hostile`
HOSTILE   ?= 1000000

# where `make vulnerabilities` looks them up
VULNDB    ?= https://vuln.go.dev

# what `make suites` runs, and where it writes score.md and score.json
SUITES    ?= java,java-apps,franz-go,franz-go-chaos,kcat,librdkafka,librdkafka-idempotent,librdkafka-consumer,librdkafka-noautocreate,librdkafka-sockem,readers,answers
OUT       ?= bin/suites

.PHONY: help build run test test-full unit integration race lint compat tidy sim fuzz mutations chaos hostile
.PHONY: prebuild suites quick bench side-by-side monitoring vulnerabilities sbom dist dist-one clean bin/troupe
# Tests of different targets use the same ports.
.NOTPARALLEL:

help:  ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: bin/troupe  ## bin/troupe and bin/simulate
	$(FASTGO) build -o bin/simulate ./cmd/simulate  # without a version: the same bytes from the same code

bin/troupe:
	$(BUILD) -o bin/troupe ./cmd/troupe

dist:  ## dist/: tar.gz, deb and rpm for Linux on ARCHES, with SHA256SUMS; the same bytes from the same commit
	rm -rf dist && mkdir -p dist
	for arch in $(ARCHES); do ARCH=$$arch $(MAKE) --no-print-directory dist-one || exit 1; done
	rm -rf dist/stage
	cd dist && sha256sum -- *.tar.gz *.deb *.rpm >SHA256SUMS && cat SHA256SUMS

# One architecture, in a directory whose modes, owners and times do not depend on who builds where.
NAME = troupe-$(VERSION)-linux-$(ARCH)
dist-one:
	mkdir -p dist/stage/$(NAME)
	GOOS=linux GOARCH=$(ARCH) $(BUILD) -o dist/stage/$(NAME)/troupe ./cmd/troupe
	cp -r LICENSE README.md CHANGELOG.md SECURITY.md docs .ci/dist/server.properties .ci/dist/troupe.service dist/stage/$(NAME)/
	tar -C dist/stage --sort=name --mtime=@$(BUILT) --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --format=gnu -cf - $(NAME) | gzip -9n >dist/$(NAME).tar.gz
	for kind in deb rpm; do \
		ARCH=$(ARCH) VERSION=$(VERSION) STAGE=dist/stage/$(NAME) SOURCE_DATE_EPOCH=$(BUILT) \
		$(NFPM) package --config .ci/dist/nfpm.yaml --packager $$kind --target dist/ || exit 1; \
	done

run: bin/troupe  ## a broker on localhost:9092
	bin/troupe dev

test:  ## the tests that need only Go
	@echo 'skipped: simulated clusters, broker processes, PostgreSQL, MariaDB, kcat, Java: run by make test-full'
	@printf '    %s\n' $(INTEGRATION)
	@echo 'skipped: needs the earlier releases: run by make compat'
	@printf '    %s\n' $(COMPAT)
	@$(TESTRUN) -- $(TESTFLAGS) $(UNIT)

unit: test

test-full: SEEDS = $(TESTSEEDS)
test-full: SUITES = java
test-full: integration quick suites sim race  ## the rest: simulator seeds, other clients, race detector, databases

integration: bin/troupe $(lastword $(RELEASES))  ## broker processes, databases, other clients, rolling upgrade
	OLDER='$(lastword $(RELEASES))' $(TESTRUN) -full -- $(TESTFLAGS) $(INTEGRATION)
	$(TESTRUN) -full -- $(TESTFLAGS) -tags noconnect -run Noconnect ./cmd/cli

race:  ## tests under the race detector, with the assertions that are too expensive for production
	@$(TESTRUN) -full -- $(TESTFLAGS) $(RACEFLAGS) $(RACE)

# Compiles what compat and race need. CI does it at low priority while other tests wait for their servers.
prebuild: $(APIDIFF) $(firstword $(RELEASES))
	@CGO_ENABLED=1 $(FASTGO) list -export -test -deps $(RACEFLAGS) $(RACE) >/dev/null

lint: $(GOLANGCI)  ## go vet on all files, golangci-lint on those added after 97e47132
	$(FASTGO) vet ./...
	GOGC=400 .ci/lint $(GOLANGCI)

compat: bin/troupe $(APIDIFF) $(RELEASES)  ## programs and data of earlier releases still work
	APIDIFF='$(APIDIFF)' TROUPE_RELEASES='$(CACHE)/releases' $(TESTRUN) -- $(TESTFLAGS) $(COMPAT)

# The conda-forge package, where micromamba is installed, saves minutes of compiling.
$(CACHE)/tools/v%/bin/golangci-lint:
	command -v micromamba >/dev/null && micromamba create -qy -p $(CACHE)/tools/v$* -c conda-forge golangci-lint=$* || \
		GOBIN=$(@D) $(FASTGO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$*

$(CACHE)/tools/%/apidiff:
	GOBIN=$(@D) $(FASTGO) install golang.org/x/exp/cmd/apidiff@$*

$(CACHE)/releases/%/troupe:
	@git cat-file -e $* || { echo "release $* is not in this clone: run git fetch --unshallow" >&2; exit 1; }
	mkdir -p $(@D)/src && git archive $* | tar -x -C $(@D)/src
	$(FASTGO) build -C $(@D)/src -ldflags '-s -w' -o $@ ./cmd/troupe

mutations:  ## mutation testing of the simulator and of Connect's workers
	$(GO) test -count=1 -timeout 3h -tags 'mutate invariants' -v -run MutationsAreKilled \
		./simulations/scenarios ./actors/connect/worker

chaos: bin/troupe  ## long runs of kills and network faults against real processes
	CHAOS_KILLS=100 CLUSTER_KILLS=30 CONTROLLER_KILLS=30 NETWORK_SPAN=30m TEST_BINARY='$(CURDIR)/bin/troupe' \
		$(GO) test -count=1 -timeout 3h -p 1 -v ./simulations/chaos/...

fuzz:  ## every fuzz target for FUZZTIME, or until FUZZHOURS of processor are spent
	$(GO) run ./simulations/fuzz -each $(FUZZTIME) -hours $(FUZZHOURS) $(GUIDED) $(FUZZED)

tidy:  ## layering, banned calls and size limits
	$(GO) test ./simulations/tidy

sim: build  ## SEEDS simulator runs over every scenario, or one SCENARIO; every tenth twice, to check determinism
	bin/simulate --scenario $(SCENARIO) --seeds 1..$(SEEDS) --again 10

bench: build  ## the machine's limit, Apache Kafka and troupe side by side
	$(GO) run ./simulations/bench -troupe bin/troupe

side-by-side: bin/troupe  ## the same into docs/side-by-side, in more than an hour
	$(GO) run ./simulations/bench -troupe bin/troupe -seconds 2 -out docs/side-by-side

hostile:  ## damaged requests of every kind to both kinds of listeners (HOSTILE=1000000)
	HOSTILE=$(HOSTILE) $(GO) test -count=1 -timeout 90m -run TestHostilePeers -v ./simulations/compat

suites: build  ## test suites of other projects, compared with the lists of what passes (SUITES=a,b OUT=dir)
	$(GO) run ./simulations/compat/suite -suite $(SUITES) -out $(OUT) -troupe bin/troupe

monitoring:  ## what is in docs/monitoring, read by Prometheus' own parsers
	cd .ci/monitoring && $(GO) run . ../../docs/monitoring

vulnerabilities: bin/troupe  ## what is known against the libraries and the Go in bin/troupe (VULNDB=url)
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.10.0 -db $(VULNDB) -mode binary bin/troupe

sbom: bin/troupe  ## bin/troupe.cdx.json: the modules in bin/troupe, as CycloneDX; the same bytes from the same binary
	$(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 bin -json -noserial -notimestamp -std -version v$(VERSION) -output bin/troupe.cdx.json bin/troupe

quick: build  ## the quick tests of those suites: kcat and franz-go
	$(GO) run ./simulations/compat/suite -quick -troupe bin/troupe

clean:
	rm -rf bin dist
