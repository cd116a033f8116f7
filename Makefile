# Everything needs Go and make; make test also sees to a few small programs (.ci/tools).

GO      ?= go
VERSION := $(shell git describe --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X main.version=$(VERSION)
HOSTS   ?= linux/amd64 linux/arm64

GOLANGCI := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
GOFUMPT  := mvdan.cc/gofumpt@v0.12.0
APIDIFF  := golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f
VULN     := golang.org/x/vuln/cmd/govulncheck@v1.9.0

# No C compiler is needed, and a checkout that belongs to somebody else still builds.
export CGO_ENABLED ?= 0
export GOFLAGS := $(GOFLAGS) -buildvcs=false

.DEFAULT_GOAL := build
.PHONY: build build-hosts cross try test race e2e lint api api-baseline fmt fuzz bench bench-parts soak check vuln tools clean install deb release

build: ## bin/golem
	$(GO) build -trimpath -ldflags "$(LDFLAGS)" -o bin/golem .

build-hosts: build ## also bin/golem_linux_ARCH, which --on sends to hosts of another system or processor
	@for arch in $(filter-out $(shell $(GO) env GOOS GOARCH | paste -sd/ -),$(HOSTS)); do \
	  echo "build for $$arch"; \
	  GOOS=linux GOARCH=$${arch#*/} $(GO) build -trimpath -ldflags "$(LDFLAGS)" -o bin/golem_linux_$${arch#*/} . || exit 1; \
	done

cross: ## compile for macOS and for arm64, where no test runs
	GOOS=darwin GOARCH=arm64 $(GO) build -trimpath -o /dev/null .
	GOOS=linux GOARCH=arm64 $(GO) build -trimpath -o /dev/null .

install: build-hosts ## to PREFIX (/usr/local), beneath DESTDIR: the programs, the manual, completions and examples
	@.ci/package/stage bin/golem "$(DESTDIR)" "$(or $(PREFIX),/usr/local)"

deb: ## dist/golem_VERSION_ARCH.deb for amd64 and arm64
	@GO="$(GO)" .ci/package/build dist

release: ## dist: packages, static binaries, what is in them, and checksums
	@GO="$(GO)" .ci/package/release dist

try: build ## plan, apply, plan, destroy on a throw-away tree, and the proof that it came back
	@examples/try.sh bin/golem

tools:
	@.ci/tools

test: tools ## every package, as CI runs it; what vet finds, lint finds, too
	$(GO) test -vet=off -ldflags="-s -w" -timeout 60m ./...

race: tools ## the same under the race detector; needs a C compiler
	CGO_ENABLED=1 $(GO) test -race -timeout 30m ./...

e2e: tools ## only what runs the built binary
	$(GO) test -timeout 30m -v ./e2e/...

api: ## fail if an exported Go name of the last release changed incompatibly
	@APIDIFF="$(GO) run $(APIDIFF)" .ci/api/check

api-baseline: ## record the exported Go names of the release COMMIT, for make api
	@APIDIFF="$(GO) run $(APIDIFF)" .ci/api/record $(COMMIT)

lint: api cross ## the released Go names, other systems, golangci-lint with .golangci.yml, and gofumpt's layout
	$(GO) run $(GOLANGCI) run ./...
	@left=$$($(GO) run $(GOFUMPT) -l .); test -z "$$left" || { echo "make fmt would change:"; echo "$$left"; exit 1; }

fmt: ## lay out the Go sources and the example scrolls
	$(GO) run $(GOFUMPT) -w .
	$(GO) run . fmt --recursive examples

fuzz: ## every fuzz target for a minute
	@grep -rhoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]+' . | sort -u | sed 's/^func //' | while read -r target; do \
	  for dir in $$(grep -rlE --include='*_test.go' "^func $$target\(" . | xargs -n1 dirname | sort -u); do \
	    echo "== $$target in $$dir"; \
	    $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(or $(FUZZTIME),1m) "$$dir" </dev/null || exit 1; \
	  done; \
	done

bench: build ## what golem costs beside the bare system calls and other tools; BENCH=server is only the real server, BENCH=big has 100,000 files, too
	@$(GO) run ./e2e/bench bin/golem

bench-parts: ## the same of single parts, by Go's benchmarks; as root, of packages and units on a booted host, too
	$(GO) test -run '^$$' -bench . -timeout 30m ./...

# These compare the processor time of small and large runs. Other tests beside them slow the large ones more.
ALONE := TestNoStepIsQuadratic|TestManyEditsOfOneFile

soak: ## the long versions of the tests: every error at every call, gigabytes, thousands of cases
	@GOLEM_SOAK=1 .ci/tools
	GOLEM_SOAK=1 $(GO) test -timeout 1h -run '$(ALONE)' ./e2e/cli
	GOLEM_SOAK=1 $(GO) test -timeout 12h -skip '$(ALONE)' ./...
	for suite in bullseye trixie; do GOLEM_SUITE=$$suite $(GO) test -ldflags="-s -w" -timeout 60m ./e2e/... || exit 1; done

check: test lint ## what has to pass before a commit: CI's run, and lint

vuln: ## known vulnerabilities; needs the vulnerability database on the net
	$(GO) run $(VULN) ./...

clean:
	rm -rf bin dist
