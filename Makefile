# Everything needs Go and make; make test-hosts and the long jobs also install a few small programs (.ci/tools).

GO      ?= go
VERSION := $(shell .ci/package/version)
STRIP   := $(if $(DEBUG),,-s -w)
LDFLAGS := $(STRIP) -X main.version=$(VERSION)
HOSTS   ?= linux/amd64 linux/arm64

GOLANGCI := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
GOFUMPT  := mvdan.cc/gofumpt@v0.12.0
ACTIONS  := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
DEADCODE := golang.org/x/tools/cmd/deadcode@v0.54.0
VULN     := golang.org/x/vuln/cmd/govulncheck@v1.11.0

# No C compiler is needed, and a checkout that belongs to somebody else still builds. All targets, and the tests that call go,
# have the same flags, so they share their compiled packages.
export CGO_ENABLED ?= 0
export GOFLAGS := $(GOFLAGS) -trimpath -buildvcs=false $(if $(DEBUG),,-gcflags=all=-dwarf=false)
# The compiler and the linker are faster with fewer garbage collections. Tests must not inherit that setting.
ROOMY := -toolexec="env GOGC=400 GOMEMLIMIT=2GiB"

.DEFAULT_GOAL := build
.PHONY: help build build-hosts cross try test test-hosts test-rhel times cover race e2e lint fmt fuzz bench bench-parts soak search mutants release-test check vuln tools clean install uninstall deb rpm release workflows shellcheck deadcode site pictures

define VARIABLES

Variables of make:
  PKG=./plan/... RUN=Saved  select packages and tests
  DEBUG=1                   build with debug information, for a debugger

Environment variables of the tests (go doc ./e2e/steady has more):
  GOLEM_HOSTS=1             go test also runs the tests of make test-hosts
  GOLEM_LAWS=full           make test draws all cases of the expensive laws, as CI does
  GOLEM_SOAK=1              go test also runs the tests of make soak
  GOLEM_RELEASE=PART        go test also runs that part of make release-test
  GOLEM_BINARY=PATH         go test runs this golem in e2e, and builds none
  GOLEM_SHARD=3/8           the soak takes the third of every eight cases
  GOLEM_SEED=NUMBER         repeat a round of make search, or draw other mutants
  GOLEM_SUITE=trixie        boot hosts with this release instead of bookworm
  GOLEM_MIRROR=URL          build the hosts from this mirror
endef

help: export HELP_VARIABLES = $(VARIABLES)
help: ## list the targets and the common variables
	@echo "Targets:"
	@awk -F ':.* ## ' '/^[a-z0-9-]+:.* ## / { printf "  %-14s%s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo "$$HELP_VARIABLES"

build: ## bin/golem
	@test -e bin/golem || echo "The first build takes a few minutes. Later ones reuse Go's build cache."
	$(GO) build $(ROOMY) -ldflags "$(LDFLAGS)" -o bin/golem .

build-hosts: build ## also bin/golem_linux_ARCH, which --on sends to hosts of another system or processor
	@for arch in $(filter-out $(shell $(GO) env GOOS GOARCH | paste -sd/ -),$(HOSTS)); do \
	  echo "build for $$arch"; \
	  GOOS=linux GOARCH=$${arch#*/} $(GO) build -ldflags "$(LDFLAGS)" -o bin/golem_linux_$${arch#*/} . || exit 1; \
	done

cross: ## check golem's types for macOS and for arm64, where no test runs
	GOLEM_HOSTS=1 $(GO) test -count=1 $(QUICK) ./e2e/source -run OnOtherSystems

install: build-hosts ## to PREFIX (/usr/local), beneath DESTDIR: the programs, the manual, completions, examples, and the timer, disabled
	@.ci/package/install bin/golem "$(DESTDIR)" "$(or $(PREFIX),/usr/local)"

uninstall: ## remove what make install wrote to PREFIX; never a journal or /etc/golem
	@.ci/package/uninstall "$(DESTDIR)" "$(or $(PREFIX),/usr/local)"

deb: ## dist/golem_VERSION_ARCH.deb for amd64 and arm64
	@GO="$(GO)" FORMAT=deb .ci/package/build dist

rpm: ## dist/golem-VERSION-1.ARCH.rpm for x86_64 and aarch64
	@GO="$(GO)" FORMAT=rpm .ci/package/build dist

release: ## dist: an archive for each system, packages, static binaries, what is in them, and checksums; or only for SYSTEMS
	@GO="$(GO)" .ci/package/release dist $(SYSTEMS)

site: ## dist/site: the manual as web pages, with a search
	@.ci/site/need "make site" mkdocs-material python3-markdown-it
	@.ci/site/build

pictures: ## draw docs/pictures anew; as root, since golem runs on a booted host for the README's
	@.ci/site/need "make pictures" graphviz tmux python3-rich
	dot -Tsvg -o docs/pictures/apply.svg docs/pictures/apply.dot
	CI=true GOLEM_RELEASE=site $(GO) test -count=1 $(QUICK) ./e2e/manual -run READMEsPicture -update-docs

try: build ## plan, apply, plan, destroy on a throw-away tree, and the proof that it came back
	@examples/try.sh bin/golem

tools: ## install the programs that the tests on booted hosts need
	@.ci/tools

# RUNNER is go test with a short report, on one built golem. What vet finds, lint finds, too.
RUNNER := GOLEM_BINARY="$(CURDIR)/bin/golem" $(GO) run ./e2e/internal/runner
# Packages that hold only tests compile a fifth faster without inlining.
PLAIN  := $(if $(DEBUG),,$(foreach tests,golem/e2e/... golem/.../enginetest,-gcflags="$(tests)=-dwarf=false -l"))
QUICK  := -vet=off -ldflags="$(STRIP)" $(PLAIN) $(ROOMY)
# The packages start in this order. The first room makes the Debian tree, and that of servers, while the quick packages compile and run.
# The other long rooms come before the short ones.
PKG    := ./e2e/databases ./apply/... ./commands/... ./plan/... ./reconcilers/... ./scrolls/... ./state/... \
	./e2e/compose ./e2e/checkpoint ./e2e/containers ./e2e/inuse ./e2e/runs ./e2e/packages ./e2e/manual ./e2e/power ./e2e/capture ./e2e/fleet \
	./e2e/adopt ./e2e/files ./e2e/units ./e2e/users ./...
RUN    :=

# PASSED lists the tests that make test ran without a skip. A whole make test-hosts leaves those out, until a source changes.
PASSED := bin/passed-tests
WHOLE   = $(if $(findstring command line,$(origin PKG) $(origin RUN)),,yes)
# STORIES runs each test in a process of its own. With CI_BEGAN, which .ci/run sets, it keeps CI's clock.
STORIES := GOLEM_HOSTS=1 $(RUNNER) -stories e2e/times.txt

test: build ## the tests that need only Go; or those of them in PKG that match RUN
	@test -e $(PASSED) || echo "The first build of the tests takes a few minutes. Later ones reuse Go's build cache."
	@GOLEM_HOSTS= $(RUNNER) -record $(PASSED) -run '$(value RUN)' $(PKG) -- $(QUICK) -timeout 30m
	@echo "make test-hosts runs the rest: booted hosts, fetched files and long tests. It needs root and a Debian mirror."

test-hosts: tools build ## the rest: all that make test has not passed on these sources
	@$(STORIES) $(if $(WHOLE),-except $(PASSED)) -began '$(CI_BEGAN)' -run '$(value RUN)' $(PKG) -- $(QUICK)

test-rhel: build ## the stories for rpm on THROW_AWAY=root@HOST, a real Enterprise Linux that they may ruin
	@GO="$(GO)" .ci/rhel '$(THROW_AWAY)' $(if $(value RUN),'-test.run=$(value RUN)')

times: tools test ## make test and make test-hosts, and write each story's seconds to e2e/times.txt; on an idle machine
	@$(STORIES) -write-times -except $(PASSED) -run '$(value RUN)' $(PKG) -- $(QUICK)

cover: ## the share of golem's statements that make test runs, in bin/cover.out; fails below 70%
	@GOLEM_HOSTS= GO="$(GO)" .ci/cover 70 -run '$(value RUN)' $(PKG) -- $(QUICK) -timeout 30m

# RACY are the engine, the fleet and the watcher. The fleet's goroutines run in the binary, which e2e/fleet starts.
RACY := ./apply/... ./commands/fleet ./e2e/fleet ./reconcilers/undo/watch

# SQLite keeps its data outside Go's heap, where the race detector sees nothing. Its checks would take most of the time.
# Only the generated package goes unchecked: the linker might take another one's copy of a generic function for all its callers.
RACE := -race -gcflags="modernc.org/...=-dwarf=false -d=checkptr=0" -gcflags="modernc.org/sqlite/lib=-dwarf=false -race=false -d=checkptr=0"

race: export CGO_ENABLED := 1
race: ## the tests of make test in RACY, under the race detector; needs a C compiler
	$(GO) build $(RACE) $(ROOMY) -ldflags "$(LDFLAGS)" -o bin/golem-race .
	@GOLEM_HOSTS= GOLEM_LAWS=full GOLEM_BINARY="$(CURDIR)/bin/golem-race" $(GO) run ./e2e/internal/runner -run '$(value RUN)' $(RACY) -- $(QUICK) $(RACE) -timeout 1h

e2e: tools ## only what runs the built binary
	GOLEM_HOSTS=1 $(GO) test -timeout 60m -v ./e2e/...

workflows: ## check GitHub's workflows, with the same result whether shellcheck is installed or not
	$(GO) run $(ACTIONS) -shellcheck= -pyflakes= .github/workflows/*.yml examples/fleet/.github/workflows/*.yml

# These released scripts match patterns and split words on purpose. A directive in one of them would change every host that has it.
LOOSE_SCRIPTS := $(addprefix commands/modules/,auto-updates/after.sh firewall/firewall.sh pull/pull.sh)

shellcheck: ## check the modules' scripts; on Debian or Ubuntu, it fetches shellcheck if that is missing
	@.ci/shellcheck --severity=warning $(filter-out $(LOOSE_SCRIPTS),$(wildcard commands/modules/*/*.sh commands/testcmd/sandbox/*.sh))
	@.ci/shellcheck --severity=warning --exclude=SC2046,SC2125,SC2154,SC2174,SC2254 $(LOOSE_SCRIPTS)

deadcode: ## list the functions that neither golem nor a test can reach, and fail if there is one
	@dead=$$($(GO) run $(DEADCODE) -test ./...) && test -z "$$dead" || { echo "$$dead"; exit 1; }

lint: cross workflows shellcheck deadcode ## other systems, the workflows, the modules' scripts, dead code, golangci-lint with .golangci.yml, and gofumpt's layout
	$(GO) run $(GOLANGCI) run ./...
	@left=$$($(GO) run $(GOFUMPT) -l .); test -z "$$left" || { echo "make fmt would change:"; echo "$$left"; exit 1; }

fmt: ## lay out the Go sources and the example scrolls
	$(GO) run $(GOFUMPT) -w .
	$(GO) run . fmt --recursive examples commands/modules

fuzz: ## every fuzz target for a minute
	@grep -rhoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]+' . | sort -u | sed 's/^func //' | while read -r target; do \
	  for dir in $$(grep -rlE --include='*_test.go' "^func $$target\(" . | xargs -n1 dirname | sort -u); do \
	    echo "== $$target in $$dir"; \
	    $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(or $(FUZZTIME),1m) "$$dir" </dev/null || exit 1; \
	  done; \
	done

bench: build ## golem's speed beside bare commands and other tools; BENCH selects a part (docs/performance.md)
	@$(GO) run ./e2e/bench bin/golem

bench-parts: ## the same of single parts, by Go's benchmarks; as root, of packages and units on a booted host, too
	$(GO) test -run '^$$' -bench . -timeout 30m ./...

GOLEM_SHARD ?= 1/8

soak: tools build ## the part GOLEM_SHARD of every kill and cut; 1/1 is all of them. Then make race, unless PKG or RUN is given
	@echo "shard $(GOLEM_SHARD)"
	@GOLEM_SOAK=1 GOLEM_SHARD=$(GOLEM_SHARD) $(RUNNER) -using steady.Soak -run '$(value RUN)' $(PKG) -- $(QUICK) -timeout 6h
	@$(if $(WHOLE),$(MAKE) --no-print-directory race)

# A law is a test that reaches one of these.
LAWS := rapid.Check rapid.MakeCheck steady.Rand
FOR  := 10m

search: tools build ## the laws with new seeds, FOR some time; no gate
	@$(RUNNER) -using '$(LAWS)' -for $(FOR) -run '$(value RUN)' $(PKG) -- $(QUICK)

# MUTATED are the packages whose faults can harm a host.
MUTATED := ./plan ./apply ./state ./reconcilers/kinds/file/... ./reconcilers/kinds/service ./commands/fleet/rollout
MUTANTS := 40

# The nearest and quickest tests come first. Those of scrolls stand below MUTATED.
mutants: PKG := ./state/... ./commands/fleet/rollout ./reconcilers/kinds/file/... ./reconcilers/kinds/service/... ./plan/... ./apply/... \
	./reconcilers/... ./commands/... ./internal/... ./e2e/... ./docs/... .
mutants: ## draw MUTANTS small changes to MUTATED by GOLEM_SEED, and list those that make test does not notice; no gate
	@GOLEM_HOSTS= GOLEM_SEED= $(GO) run ./e2e/internal/mutants -n $(MUTANTS) -seed $(or $(GOLEM_SEED),1) -only '$(ONLY)' -run '$(value RUN)' -in '$(MUTATED)' $(PKG) -- -ldflags="$(STRIP)" $(PLAIN) $(ROOMY)

PARTS := site large upgrades programs compose packages failures servers examples chores sandbox qemu selinux debian11 debian13 debian12to13 ubuntu testing

release-test: build ## what takes an idle machine, the net or much time; PARTS names some of it
	@failed=; for part in $(PARTS); do \
	  echo "== $$part"; $(MAKE) --no-print-directory release-test-$$part || failed="$$failed $$part"; \
	done; test -z "$$failed" || { echo "these parts failed:$$failed"; exit 1; }

# part runs the tests that name a part of e2e/steady, one package at a time, with their logs.
part = export GOLEM_RELEASE=$(1); .ci/tools && \
	$(RUNNER) -v -using steady.$(2) -run '$(value RUN)' $(PKG) -- $(QUICK) -p 1 -timeout 3h $(3)
# suite runs the tests of booted hosts with another release of Debian.
suite = export GOLEM_SUITE=$(1) GOLEM_RELEASE=upgrades; .ci/tools && \
	$(RUNNER) -using 'machine.Need machine.Suite' -run '$(value RUN)' $(PKG) -- $(QUICK) -timeout 3h

release-test-site:     build ; @$(call part,site,Site)
release-test-large:    build ; @$(call part,large,Large,-parallel 1)
release-test-upgrades: build ; @$(call part,upgrades,Upgrades)
release-test-programs: build ; @$(call part,programs,Programs)
release-test-packages: build ; @$(call part,packages,Packages)
release-test-failures: build ; @$(call part,failures,Failures)
release-test-servers:  build ; @$(call part,servers,Servers)
release-test-examples: build ; @export GOLEM_SUITE=trixie; $(call part,examples,Examples)
release-test-chores:   build ; @$(call part,chores,Chores)
release-test-sandbox:  build ; @$(call part,sandbox,Sandbox)
release-test-qemu:     build ; @$(call part,qemu,Qemu)
release-test-selinux:  build ; @$(call part,selinux,SELinux)
release-test-debian11: build ; @$(call suite,bullseye)
release-test-debian13: build ; @$(call suite,trixie)
release-test-compose: build
	@command -v micromamba >/dev/null || { echo "this part gets docker-compose from conda-forge: install micromamba"; exit 1; }
	@export GOLEM_RELEASE=compose; .ci/tools && $(RUNNER) -v -run '$(value RUN)' ./e2e/compose -- $(QUICK) -timeout 3h
release-test-debian12to13: build ; @$(call part,debian12to13,Debian12To13)

# UBUNTU is the hosts' suite: a Debian 13 with Ubuntu's ways, or jammy, noble or resolute from the mirror in GOLEM_MIRROR.
UBUNTU       := ubuntu-like
UBUNTU_ROOMS := ./e2e/modules ./e2e/fleet ./e2e/packages ./e2e/manual
# make test fails if one of these names is no test in those rooms.
ON_UBUNTU := TestAdminsHaveSudoAndALeaverIsLockedOut TestTheFirewallOpensOnlyItsPortsAndFlushesNobody TestRulesThatWouldCloseSshAreRefused
ON_UBUNTU += TestSshdDoesNotLockOutWhoAppliesIt TestSshdIsReloadedAndNeverStopped TestSshdMovesItsPortAndTheFirewallFollows
ON_UBUNTU += TestADatabaseHasAPasswordSettingsAndDumpsThatStay TestASiteHasTLSInTheFirstRunAndItsKeyStays TestAFleetOfRealHosts
ON_UBUNTU += TestOnManyHosts TestTheWayBackOfAnUpgrade TestTheHealthOfAnUpgradedHost TestRealServersGoWithoutATrace
ON_UBUNTU += TestTheManualWorksAsPasted TestTheTutorialWorksAsPasted TestThePageOnPatchingWorksAsPasted
# This rule begins on a host without unattended-upgrades, which these hosts have.
NOT_ON_UBUNTU := TestTheHealthOfAnUpgradedHost/TheReportWarnsOfUnattendedUpgrades

release-test-ubuntu: build
	@export GOLEM_SUITE=$(UBUNTU); .ci/tools && failed= && \
	{ $(RUNNER) -run '$(value RUN)' ./e2e/ubuntu -- $(QUICK) -timeout 1h || failed=1; } && \
	$(RUNNER) -run '$(or $(value RUN),$(subst $() ,|,$(ON_UBUNTU)))' $(UBUNTU_ROOMS) -- $(QUICK) -timeout 2h -skip '$(NOT_ON_UBUNTU)' && test -z "$$failed"

TESTING_ROOMS := ./e2e/modules ./e2e/packages ./e2e/containers ./e2e/compose ./e2e/databases ./e2e/fleet ./e2e/kernel
# make test fails if one of these names is no test in those rooms.
ON_TESTING := TestSshdDoesNotLockOutWhoAppliesIt TestSshdIsReloadedAndNeverStopped TestSshdMovesItsPortAndTheFirewallFollows
ON_TESTING += TestSshdListensOnlyOnItsPort TestSshdsPortOpensNoFurtherAddressUnderItsSocket TestGolemAgreesWithSshdOnWhoCanLogIn
ON_TESTING += TestAdminsHaveSudoAndALeaverIsLockedOut TestALeaversProgramsUnderSudoEnd TestAnAdminWhomSshdWouldRefuseIsNamed
ON_TESTING += TestEachAccountThatAcceptsALeaversKeyIsNamed TestTheFirewallOpensOnlyItsPortsAndFlushesNobody TestRulesThatWouldCloseSshAreRefused
ON_TESTING += TestFilesAndWritablePathsBelongToOneRelease TestAFleetOfRealHosts
ON_TESTING += TestAptInstallsAndTakesBack TestPackagesComeAndGo TestPackageScriptsAreUndone TestPackagesThatAskAndFail TestAFirstPlan
ON_TESTING += TestThePlanOfARemovalIsTrue TestAnArchiveAndItsPackagesComeInOneRun TestWhatAnUpgradeTakes TestTheWayBackOfAnUpgrade
ON_TESTING += TestAnUpgradeAndItsWayBackEndAtTheTwin TestAPullSkipsLocalBuildsInDockersNewImageStore
ON_TESTING += TestMariaDB TestATemporaryMariaDBKeepsToItsAppArmorProfile

release-test-testing: build
	@export GOLEM_SUITE=testing GOLEM_RELEASE='programs qemu'; .ci/tools && \
	$(RUNNER) -run '$(or $(value RUN),^($(subst $() ,|,$(ON_TESTING)))$$)' $(TESTING_ROOMS) -- $(QUICK) -timeout 3h

check: test lint ## what has to pass before a commit

vuln: ## known vulnerabilities; needs the vulnerability database on the net
	$(GO) run $(VULN) ./...

clean: ## remove bin and dist
	rm -rf bin dist
