# Verbs of the project. `make help` lists them.

GO      ?= go
VERSION ?= 0.1.0-dev
COMMIT  := $(shell git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)
BUILD   := CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '$(LDFLAGS)'

# what `make dist` builds for; when the files in its packages say that they were made; what packs them
ARCHES  ?= $(shell $(GO) env GOARCH)
BUILT   := $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
NFPM    ?= $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0

# seeds of one `make sim`; inputs (or time) of every fuzz target, and seeds, in `make test`
SEEDS     ?= 2000
FUZZTIME  ?= 500x
TESTSEEDS ?= 200
# instead of FUZZTIME: hours of processor for all targets together, with those of earlier runs
FUZZHOURS ?= 0
# where fuzz targets are looked for. `make test` has those of cmd run their seeds alone: to instrument the whole binary takes longer than all others together
FUZZED    ?= actors partition cluster group transport $(if $(filter test,$(MAKECMDGOALS)),,cmd)
# what tells the fuzzer where it has been: in `make test` our own code, else the libraries too, which are compiled once more for it
GUIDED    ?= $(if $(filter test,$(MAKECMDGOALS)),-ours)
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

.PHONY: help dist-one build run test unit race fuzz tidy sim bench side-by-side hostile suites monitoring vulnerabilities sbom quick dist clean bin/troupe

help:  ## list the verbs
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "make %-6s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: bin/troupe  ## bin/troupe and bin/simulate
	CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -o bin/simulate ./cmd/simulate  # without a version: the same bytes from the same code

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
	cp -r LICENSE README.md CHANGELOG.md docs .ci/dist/server.properties .ci/dist/troupe.service dist/stage/$(NAME)/
	tar -C dist/stage --sort=name --mtime=@$(BUILT) --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --format=gnu -cf - $(NAME) | gzip -9n >dist/$(NAME).tar.gz
	for kind in deb rpm; do \
		ARCH=$(ARCH) VERSION=$(VERSION) STAGE=dist/stage/$(NAME) SOURCE_DATE_EPOCH=$(BUILT) \
		$(NFPM) package --config .ci/dist/nfpm.yaml --packager $$kind --target dist/ || exit 1; \
	done

run: build  ## a broker on localhost:9092
	bin/troupe dev

# As the binary is built, so that every package is compiled once for all of them.
unit fuzz quick tidy: export CGO_ENABLED = 0
unit fuzz quick tidy: export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath

unit:  ## unit tests
	$(GO) vet ./...
	$(GO) test -timeout 30m ./...

race:  ## unit tests under the race detector, and with the checks that are too expensive for production
	$(GO) test -race -tags invariants $(RACE)

fuzz:  ## every fuzz target for FUZZTIME, or until FUZZHOURS of processor are spent
	$(GO) run ./simulations/fuzz -each $(FUZZTIME) -hours $(FUZZHOURS) $(GUIDED) $(FUZZED)

tidy:  ## the rules of the house
	$(GO) test ./simulations/tidy

sim: build  ## SEEDS simulated nodes with power failures, torn writes and I/O errors
	bin/simulate --seeds 1..$(SEEDS)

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

test: build race fuzz  ## everything that must hold; ends with the summary of the unit tests
	bin/simulate --seeds 1..$(TESTSEEDS) --again 1
	$(MAKE) --no-print-directory quick
	$(MAKE) --no-print-directory unit
