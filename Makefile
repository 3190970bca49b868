# `make help` lists the targets.

GO      ?= go
VERSION ?= $(shell sed -n 's/^\tVersion = "\(.*\)"$$/\1/p' cmd/internal/shell/version.go)
COMMIT  := $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)
# noconnect leaves Connect out of the binary
TAGS    ?=
# Less garbage collection in the compiler saves about a quarter of its CPU time.
FASTGO  := GOGC=400 $(GO)
BUILD   := $(FASTGO) build -tags '$(TAGS)' -ldflags '$(LDFLAGS)'

# One set of build flags for every target, so that each package is compiled once. No target runs a debugger, and
# debug information slows the compiler and the linker down.
export CGO_ENABLED := 0
export GOFLAGS     := -trimpath -buildvcs=false -gcflags=all=-dwarf=false -ldflags=-w $(shell $(GO) env GOFLAGS)

# Property tests draw the same inputs in every run. RAPID_SEED=0 draws new ones.
export RAPID_SEED  ?= 1

# Tools and earlier releases are built once, into CACHE.
CACHE    ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/troupe-suites
GOLANGCI := $(CACHE)/tools/v2.16.0/bin/golangci-lint
APISRC   := simulations/internal/releases/testdata/apidiff
APIDIFF  := $(CACHE)/tools/apidiff-$(firstword $(shell cat $(APISRC)/* | cksum))/apidiff
RELEASE  := 0.5.0
PREVIOUS := $(CACHE)/releases/$(RELEASE)/troupe
# The commit of a version, from the first table in the manual.
commit-of = $(shell awk -F ' *[|] *' '$$2 == "$1" { print $$3; exit }' docs/upgrades.md)

# `go test` with a report of the skips. TOTALS names a file that collects the failures and summary lines.
TESTRUN   = TEST_BINARY='$(CURDIR)/bin/troupe' $(FASTGO) run ./simulations/internal/testrun -totals '$(TOTALS)'
# More packages and tests at once than there are CPUs, since tests also wait.
JOBS      ?= $(shell expr $$(getconf _NPROCESSORS_ONLN) + 1)
PARALLEL  ?= 8
TESTFLAGS := -vet=off -count=1 -timeout 30m -p $(JOBS) -exec 'env -u GOGC'
# No -exec here: it disables Go's result cache.
UNITFLAGS := -vet=off -timeout 30m -p $(JOBS) -parallel $(PARALLEL)
# Outside CI, `make test` reuses the results of unchanged packages unless COUNT=1. RAPID_SEED is not part of the cache
# key, so only its default is cached.
COUNT     ?= $(if $(CI)$(filter-out 1,$(RAPID_SEED)),1)
# It also keeps the linked test binaries, unless LINKED is empty.
LINKED    ?= $(if $(CI),,bin/tests)
LINKFLAGS  = $(if $(LINKED),-toolexec '"$(CURDIR)/.ci/link-cache" "$(abspath $(LINKED))"')
# The tests that start other processes, in the parts of release-check.
CONNECTED   := $(addprefix ./simulations/compat/,connect pipelines)
TABLES      := ./simulations/compat/iceberg
CONSOLE     := ./simulations/compat/console
FAULTS      := $(addprefix ./simulations/,chaos/... process internal/wire)
CLIENTS      = $(filter-out $(shell $(GO) list -find $(CONNECTED) $(TABLES) $(CONSOLE)), \
	$(shell $(GO) list -find ./simulations/compat/...))
INTEGRATION := ./simulations/compat/... $(FAULTS)
SIMULATED   := ./simulations/scenarios
COMPAT      := ./simulations/internal/releases
DEPLOY      := ./simulations/internal/deploy
SLOWEST     := ./cmd/cli ./cmd/node ./transport/native ./transport/kafka ./transport/admin/migrate
UNIT         = $(filter-out $(shell $(GO) list -find $(INTEGRATION) $(SIMULATED) $(COMPAT) $(DEPLOY)), \
	$(shell $(GO) list -find $(SLOWEST) ./...))
# One build of the simulator serves its tests, its seeds and the mutations.
SIMTAGS   := mutate,invariants
RACEFLAGS := -race -tags invariants

# what `make dist` builds for; when the files in its packages say that they were made; what packs them
ARCHES  ?= amd64 arm64
MAC_ARCHES ?= $(filter amd64 arm64,$(ARCHES))
BUILT   := $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
# Later versions need go.digitalxero.dev/go-msix, which not every module proxy serves.
NFPM    ?= $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2

# simulator seeds of `make sim` and of `make release-check`
SEEDS     ?= 2000
TESTSEEDS ?= 200
SCENARIO  ?= all
# further seeds of the scenario combined in `make release-check`
COMBINED  ?= 300
# A scenario that has not had all the events of its list after this many more seeds fails the run.
SIMFLAGS  := --again 10 --cover 1000
# inputs (or time) for each fuzz target; or CPU-hours for all targets together, earlier runs included
FUZZTIME  ?= 500x
FUZZHOURS ?= 0
FUZZED    ?= actors partition cluster group transport cmd
# -ours instruments only this module, which saves compiling the libraries again
GUIDED    ?=
# The race detector watches the packages that .ci/concurrent selects, with exceptions. It would build Pebble with C,
# which takes longer than all else, and the example is tested in a process of its own.
UNWATCHED := actors/streams/disk cmd/example
# These start no goroutines themselves, and have long property tests.
UNWATCHED += actors/record cluster/raft cluster/placement cluster/controller partition/internal/compaction
UNWATCHED += transport/schemaregistry/state
LAYERS    := ./actors/... ./partition/... ./cluster/... ./group/... ./transport/... ./cmd/...
watched    = $(filter-out $(addprefix %/,$(UNWATCHED)),$(shell .ci/concurrent $1))
# The core is what a record passes on its way to the disk and back: the runtime, logs, coordinators and connections.
CORE      := ./actors ./actors/buffer ./actors/env/osenv ./partition/... ./cluster ./group ./transport/kafka
CORE      += ./transport/peer
RACE      ?= $(call watched,$(CORE))

# requests of `make hostile`
HOSTILE   ?= 1000000

# where `make vulnerabilities` looks them up
VULNDB    ?= https://vuln.go.dev

# what `make suites` runs, and where it writes score.md and score.json
SUITES    ?= java,java-apps,franz-go,franz-go-chaos,kcat,librdkafka,librdkafka-idempotent,librdkafka-consumer,librdkafka-noautocreate,librdkafka-sockem,readers,answers
OUT       ?= bin/suites

# What release-check adds to .ci/run.
RELEASE_PARTS := test-long race-rest simulator faults clients connectors tables package-check soak-short

.PHONY: test lint race seeds compat smoke console-check $(RELEASE_PARTS)
.PHONY: help build run release-check install-all tidy sim fuzz mutations chaos balance
.PHONY: hostile suites quick bench side-by-side monitoring vulnerabilities sbom notices dist dist-one clean bin/troupe
.PHONY: scenarios sim-combined checking-simulator
# Each test target uses every CPU.
.NOTPARALLEL:

help:  ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## /{printf "make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: bin/troupe  ## bin/troupe and bin/simulate
	$(FASTGO) build -o bin/simulate ./cmd/simulate  # without a version: the same bytes from the same code

bin/troupe:
	$(BUILD) -o bin/troupe ./cmd/troupe

PACKAGING = GOOS= GOARCH= $(GO) run ./simulations/internal/packaging
NOTICES  ?= bin/THIRD-PARTY-NOTICES
notices:  ## bin/THIRD-PARTY-NOTICES: the licences of everything linked into the binary
	mkdir -p $(dir $(NOTICES))
	list=$$($(GO) list -tags '$(TAGS)' -deps -json=Dir,ImportPath,Module ./cmd/troupe) && \
		printf %s "$$list" | $(PACKAGING) notices $(NOTICES)

dist:  ## dist/: tar.gz, deb and rpm for Linux on ARCHES, tar.gz for macOS on MAC_ARCHES; reproducible
	rm -rf dist && mkdir -p dist
	for arch in $(ARCHES); do $(MAKE) --no-print-directory dist-one ARCH=$$arch || exit 1; done
	for arch in $(MAC_ARCHES); do $(MAKE) --no-print-directory dist-one ARCH=$$arch DIST_OS=darwin || exit 1; done
	rm -rf dist/stage
	cd dist && sha256sum -- troupe* >SHA256SUMS && cat SHA256SUMS

# One platform, in a directory whose modes, owners and times do not depend on who builds where.
DIST_OS = linux
NAME    = troupe-$(VERSION)-$(DIST_OS)-$(ARCH)
STAGE   = dist/stage/$(NAME)
dist-one:
	$(PACKAGING) manual $(STAGE).doc LICENSE README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md docs
	GOOS=$(DIST_OS) GOARCH=$(ARCH) $(MAKE) --no-print-directory notices NOTICES=$(STAGE).doc/THIRD-PARTY-NOTICES
	chmod -R u=rwX,go=rX $(STAGE).doc && find $(STAGE).doc -exec touch -d @$(BUILT) {} +
	GOOS=$(DIST_OS) GOARCH=$(ARCH) $(BUILD) -o $(STAGE)/troupe ./cmd/troupe
	cp -r $(STAGE).doc/. .ci/dist/server.properties $(STAGE)/
ifeq ($(DIST_OS),linux)
	cp .ci/dist/troupe.service $(STAGE)/
	for kind in deb rpm; do \
		ARCH=$(ARCH) VERSION=$(VERSION) STAGE=$(STAGE) SOURCE_DATE_EPOCH=$(BUILT) \
		$(NFPM) package --config .ci/dist/nfpm.yaml --packager $$kind --target dist/ || exit 1; \
	done
endif
	tar -C dist/stage --sort=name --mtime=@$(BUILT) --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --format=gnu -cf - $(NAME) | gzip -9n >dist/$(NAME).tar.gz

run: bin/troupe  ## a broker on localhost:9092
	bin/troupe dev

test:  ## the tests that need only Go
	@echo 'not run: simulated clusters, broker processes, databases, Java, Chromium, earlier releases: make release-check'
	@printf '    %s\n' $(SIMULATED) $(INTEGRATION) $(COMPAT)
	@echo 'not run: the Helm chart and the compose file: make deploy-test'
	@echo 'randomized tests try fewer seeds than in make test-long'
	@$(TESTRUN) -- $(UNITFLAGS) $(LINKFLAGS) $(if $(COUNT),-count=$(COUNT)) -short $(UNIT)

race:  ## the core under the race detector, with the assertions that are too expensive for production
	@$(TESTRUN) -full -- $(UNITFLAGS) -count=1 -short $(RACEFLAGS) $(RACE)

seeds:  ## the simulator's regression seeds
	$(TESTRUN) -only 'TestSeedsThatFoundSomething TestSameSeedSameHash' -- $(TESTFLAGS) -tags $(SIMTAGS) $(SIMULATED)

# A sample of the parts of release-check.
SMOKE := TestKillNineOfAnyNodeLosesNothing TestObjectStoreOnMinIO TestTieredStorageOnMinIO
SMOKE += TestEachChangeOfPostgresCountsOnce TestTheManualPutsATableOnATopic
smoke: bin/troupe  ## real processes with kills, PostgreSQL, MinIO, and the Java client in Kafka's tools
	$(TESTRUN) -full -only '$(SMOKE)' -- $(TESTFLAGS) \
		./simulations/compat/connect ./simulations/chaos ./simulations/process
	$(GO) run ./simulations/compat/suite -suite java -out $(OUT) -troupe bin/troupe

console-check: bin/troupe  ## the console's browser tests
	$(TESTRUN) -full -- $(TESTFLAGS) $(CONSOLE)

release-check:  ## .ci/run, then each target that is marked as a part; needs root
	.ci/run install-all $(RELEASE_PARTS)

install-all:
	.ci/install --all

test-long:  ## part: the tests of `make test` with all seeds, and the large ones
	@$(TESTRUN) -full -- $(UNITFLAGS) -count=1 $(UNIT)

race-rest: RACE = $(filter-out $(call watched,$(CORE)),$(call watched,$(LAYERS)))
race-rest:  ## part: the race detector outside the core
	@$(TESTRUN) -full -- $(UNITFLAGS) -count=1 -short $(RACEFLAGS) $(RACE)

simulator: SEEDS = $(TESTSEEDS)
simulator: scenarios sim sim-combined  ## part: the simulator's own tests, its mutations, and a search of seeds

scenarios:
	$(TESTRUN) -- $(TESTFLAGS) -timeout 2h -tags $(SIMTAGS) $(SIMULATED)

faults: bin/troupe $(PREVIOUS)  ## part: broker processes under kills and faults of disks, networks and object stores
	OLDER='$(PREVIOUS)' $(TESTRUN) -full -- $(TESTFLAGS) $(FAULTS)

clients: SUITES = java
clients: bin/troupe quick suites  ## part: other clients, comparisons with Apache Kafka, migration and the manual
	$(TESTRUN) -full -- $(TESTFLAGS) $(CLIENTS)

connectors: bin/troupe  ## part: Connect with databases and object stores, and the build without it
	$(TESTRUN) -full -- $(TESTFLAGS) $(CONNECTED)
	$(TESTRUN) -full -- $(TESTFLAGS) -tags noconnect -run Noconnect ./cmd/cli

tables: bin/troupe  ## part: Iceberg tables with PyIceberg, DuckDB, Spark and REST catalogs
	$(TESTRUN) -full -- $(TESTFLAGS) $(TABLES)

package-check: bin/troupe  ## part: installs the deb and runs it; replays the start-up of Testcontainers
	$(MAKE) --no-print-directory dist ARCHES=$$($(GO) env GOARCH) MAC_ARCHES=
	.ci/package-check dist/troupe_*.deb $(VERSION)
	DEPLOY_TEST=1 $(TESTRUN) -full -- $(TESTFLAGS) -run Testcontainers $(DEPLOY)

soak-short: SOAKTIME = 3m
soak-short: soak  ## part: three minutes of the soak test

lint: $(GOLANGCI)  ## go vet on all files; golangci-lint, Ruff, Biome and tsc on those added after 97e47132
	.ci/lint-width
	GOGC=400 .ci/lint $(GOLANGCI)
	.ci/lint-scripts
	.ci/lint-console

# The Node.js of .ci/install comes first, since Debian's is too old.
WEBNODE = .ci/install-console && cd transport/console/web && \
	PATH="$${TROUPE_SERVERS:-/var/tmp/troupe-servers}/clients/node/bin:$$PATH" node
.PHONY: console console-test console-bench
console:  ## rebuild the web console's committed bundle; needs Node.js 26
	$(WEBNODE) build.mjs

console-test: bin/troupe  ## the console's browser tests (AREA=topics); e2e/run.mjs lists the options
	$(WEBNODE) --test-reporter=spec e2e/run.mjs $(AREA)

console-bench: AREA = lists
console-bench: console-test  ## load time of the console's lists with 2,000 topics and 2,000 groups

compat: bin/troupe $(APIDIFF) $(PREVIOUS)  ## documented names, the data of all releases, and a rolling upgrade
	APIDIFF='$(APIDIFF)' TROUPE_RELEASES='$(CACHE)/releases' $(TESTRUN) -- $(TESTFLAGS) -skip TestWriteArchives $(COMPAT)
	OLDER='$(PREVIOUS)' $(TESTRUN) -only TestClientsDoNotNoticeAnUpgrade -- $(TESTFLAGS) ./simulations/chaos

# In namespaces, so that the releases store neither this machine's name nor its boot ID.
.PHONY: archives
archives: $(patsubst %,$(CACHE)/releases/%/troupe,0.1.0 0.2.0 0.3.0 0.4.0 0.5.0)  ## rewrite the old data that compat opens
	mkdir -p bin && echo 00000000-0000-4000-8000-000000000000 >bin/boot_id
	TROUPE_RELEASES='$(CACHE)/releases' unshare --map-root-user --uts --mount sh -c \
		'hostname localhost && mount --bind bin/boot_id /proc/sys/kernel/random/boot_id && \
		$(FASTGO) test -vet=off -count=1 -timeout 30m -parallel 4 $(COMPAT) -run TestWriteArchives -write-archives'

KUBETOOLS := kubernetes-helm=4.2.0 kubernetes-server=1.34.3 etcd=3.4.16 docker-compose=5.5.1
KUBEDIR   := $(CACHE)/tools/deploy-$(firstword $(shell echo $(KUBETOOLS) | cksum))
.PHONY: deploy-test
deploy-test: bin/troupe $(KUBEDIR)/installed  ## the Helm chart and the compose file; needs root and micromamba
	DEPLOY_TEST=1 PATH="$(KUBEDIR)/bin:$$PATH" $(TESTRUN) -- $(TESTFLAGS) -parallel 8 $(DEPLOY)

$(KUBEDIR)/installed:
	micromamba create -qy -p $(@D) -c conda-forge $(KUBETOOLS) && touch $@

# The conda-forge package, where micromamba is installed, saves minutes of compiling.
$(CACHE)/tools/v%/bin/golangci-lint:
	command -v micromamba >/dev/null && micromamba create -qy -p $(CACHE)/tools/v$* -c conda-forge golangci-lint=$* || \
		GOBIN=$(@D) $(FASTGO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$*

$(CACHE)/tools/%/apidiff:
	GOBIN=$(@D) $(FASTGO) install -C $(APISRC) .

define unpack-release
@git cat-file -e '$(call commit-of,$*)' || { echo "release $* is not in this clone: run git fetch --unshallow" >&2; exit 1; }
mkdir -p $(@D)/src && git archive $(call commit-of,$*) | tar -x -C $(@D)/src
endef

# A release compiles faster without inlining.
$(CACHE)/releases/%/troupe:
	$(unpack-release)
	$(FASTGO) build -C $(@D)/src -gcflags './...=-l -dwarf=false' -ldflags '-s -w' -o $@ ./cmd/troupe

mutations:  ## mutation testing of the simulator and of Connect's workers
	$(FASTGO) test -vet=off -count=1 -timeout 3h -tags $(SIMTAGS) -v -run MutationsAreKilled \
		./simulations/scenarios ./actors/connect/worker

chaos: bin/troupe  ## long runs of kills and network faults against real processes
	CHAOS_KILLS=100 CLUSTER_KILLS=30 CONTROLLER_KILLS=30 SCHEMA_KILLS=50 NETWORK_SPAN=30m \
		TEST_BINARY='$(CURDIR)/bin/troupe' $(GO) test -count=1 -timeout 3h -p 1 -v ./simulations/chaos/...

# The run begins on the last release. With SOAKBINARY=$(PREVIOUS) SOAKFROM=, it stays on that.
SOAKTIME   ?= 45m
SEED       ?= 1
SOAKBINARY ?= bin/troupe
SOAKFROM   ?= $(PREVIOUS)
.PHONY: soak
soak: bin/troupe $(SOAKFROM)  ## every feature on, under runbooks and faults; needs root (SOAKTIME=45m SEED=1 STEPS=a,b)
	$(FASTGO) build -o bin/soak ./simulations/chaos/soak
	PATH="$$PATH:/usr/sbin:/sbin" bin/soak -troupe '$(SOAKBINARY)' -release '$(SOAKFROM)' -jar-cache '$(CACHE)/java' \
		-seed $(SEED) -time $(SOAKTIME) -steps '$(STEPS)' $(SOAKFLAGS)

# Not in CI: the cross-compilation alone takes minutes.
.PHONY: test-arm64
test-arm64:  ## three arm64 brokers under qemu-user: produce, kill nodes, consume
	@command -v qemu-aarch64 >/dev/null || { echo 'install qemu-user: qemu-aarch64 is not in PATH' >&2; exit 1; }
	GOOS=linux GOARCH=arm64 $(BUILD) -o bin/arm64/troupe ./cmd/troupe
	printf '#!/bin/sh\nexec qemu-aarch64 "$$(dirname "$$0")/troupe" "$$@"\n' >bin/arm64/emulated
	chmod +x bin/arm64/emulated
	bin/arm64/emulated version
	TEST_BINARY='$(CURDIR)/bin/arm64/emulated' $(GO) test $(TESTFLAGS) -v ./simulations/chaos \
		-run '^TestKillNineOfAnyNodeLosesNothing$$'

balance: bin/troupe  ## automatic balancing and repair with four real processes (QUIET=10m)
	TEST_BINARY='$(CURDIR)/bin/troupe' $(GO) test -count=1 -timeout 1h -parallel 5 -v ./simulations/chaos \
		-run '^TestBalance$$' -balance.full $(if $(QUIET),-balance.quiet $(QUIET))

fuzz:  ## every fuzz target for FUZZTIME, or until FUZZHOURS of processor are spent
	$(GO) run ./simulations/fuzz -each $(FUZZTIME) -hours $(FUZZHOURS) $(GUIDED) $(FUZZED)

tidy:  ## layering, banned calls and size limits
	$(GO) test ./simulations/tidy

sim: checking-simulator  ## SEEDS simulator runs over every scenario, or one SCENARIO, and more for their coverage
	bin/simulate --scenario $(SCENARIO) --seeds 1..$(SEEDS) $(SIMFLAGS)

sim-combined: checking-simulator
	bin/simulate --scenario combined --seeds 1..$(COMBINED) $(SIMFLAGS)

# With the expensive assertions. `make build` omits them, because they need the broker to be compiled a second time.
checking-simulator:
	$(FASTGO) build -tags $(SIMTAGS) -o bin/simulate ./cmd/simulate

# The benchmarks compare with this release. Unlike PREVIOUS, it is built with the flags of bin/troupe.
BENCH_RELEASE  ?= $(RELEASE)
BENCH_BASELINE ?= $(CACHE)/optimised/$(BENCH_RELEASE)/troupe
# further flags, such as -rows realistic
BENCHFLAGS     ?=
BENCH           = $(GO) run ./simulations/bench -troupe bin/troupe -jar-cache $(CACHE)/java -rounds 5 -seconds 2 \
	-baseline $(BENCH_BASELINE) -baseline-name 'release $(BENCH_RELEASE)' $(BENCHFLAGS)

bench: bin/troupe $(BENCH_BASELINE)  ## troupe beside Apache Kafka and a release; needs Java and fio (BENCHFLAGS=-help)
	$(BENCH)

side-by-side: bin/troupe $(BENCH_BASELINE)  ## the same into docs/side-by-side, in about 40 minutes
	$(BENCH) -out docs/side-by-side

$(CACHE)/optimised/%/troupe:
	$(unpack-release)
	$(FASTGO) build -C $(@D)/src -tags '$(TAGS)' -ldflags '-s -w -X main.version=$* -X main.commit=$(call commit-of,$*)' -o $@ ./cmd/troupe

hostile:  ## damaged requests of every kind to both kinds of listeners (HOSTILE=1000000)
	HOSTILE=$(HOSTILE) $(GO) test -count=1 -timeout 90m -run TestHostilePeers -v ./simulations/compat

suites: bin/troupe  ## test suites of other projects, compared with the lists of what passes (SUITES=a,b OUT=dir)
	$(GO) run ./simulations/compat/suite -suite $(SUITES) -out $(OUT) -troupe bin/troupe

monitoring:  ## the alerts and dashboards of docs/monitoring, evaluated by promtool; part of clients
	$(TESTRUN) -full -- $(TESTFLAGS) ./simulations/compat/monitoring

vulnerabilities: bin/troupe  ## what is known against the libraries and the Go in bin/troupe (VULNDB=url)
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -db $(VULNDB) -mode binary bin/troupe

sbom: bin/troupe  ## bin/troupe.cdx.json: the modules in bin/troupe, as CycloneDX; the same bytes from the same binary
	$(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 bin -json -noserial -notimestamp -std -version v$(VERSION) -output bin/troupe.cdx.json bin/troupe

quick: bin/troupe  ## the quick tests of those suites: kcat and franz-go
	$(GO) run ./simulations/compat/suite -quick -troupe bin/troupe

clean:
	rm -rf bin dist
