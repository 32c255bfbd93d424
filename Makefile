# Everything a contributor runs. Only Go, git, make and (for what is not installed yet) apt are needed.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

GOFUMPT_VERSION := v0.12.0
STATICCHECK_VERSION := v0.8.2
GOVULNCHECK_VERSION := v1.10.0
GOTESTSUM_VERSION := v1.13.0
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
FUZZTIME ?= 10s
SEQUENCES ?= 10000
SERVER ?= .
SCENARIO ?= .
TEST ?= .
SCHEDULES ?= 100000
MUTATION ?= .
ROUNDS ?= 9
SHUFFLE ?= off

# Tools are built once for each version, theirs and Go's.
TOOLS := .cache/bin/$(shell go env GOVERSION)
GOFUMPT := $(TOOLS)/$(GOFUMPT_VERSION)/gofumpt
STATICCHECK := $(TOOLS)/$(STATICCHECK_VERSION)/staticcheck
GOTESTSUM := $(TOOLS)/$(GOTESTSUM_VERSION)/gotestsum

GO_FILES = $$(find . -name '*.go' -not -path './.*/*')

# Every package is in exactly one of QUICK, the suites with a target of their own, and REST.
TOOLING := /proxy/internal/dev/
QUICK_TOOLING := /proxy/internal/dev/(kit/(fakebroker|simnet|world)|suite/(servers/guarantees|virtual))(/|$$)
OWN_TARGET := /proxy/internal/dev/suite/([a-z]+/)?(e2e|contract|cluster|services|examples|outbox|faults|browser|docscheck|kube|image|install)$$
PRODUCT = $$(go list ./... | grep -vE '$(TOOLING)')
QUICK = $$(go list ./... | grep -E '$(QUICK_TOOLING)') $(PRODUCT)
REST = $$(go list ./... | grep -E '$(TOOLING)' | grep -vE '$(QUICK_TOOLING)' | grep -vE '$(OWN_TARGET)')

# CI runs make test in two parts. The packages of the first compute for long and ignore the real clock, so they can
# crawl along in the idle time of other suites.
COMPUTING := /(dedup/advice|proxy/internal/tools/deadletters|proxy/internal/dev/suite/virtual/scripted)$$
PART := all
PART_all = -p 3 $(QUICK)
PART_computing = -p 2 -timeout 80m $$(printf '%s\n' $(QUICK) | grep -E '$(COMPUTING)')
PART_other = -p 3 $$(printf '%s\n' $(QUICK) | grep -vE '$(COMPUTING)')

# gotestsum prints a line when a package ends, and the failed tests at the end. make lint runs vet. By default the race
# detector sleeps for a second before a program exits. With default.pgo, every library would be compiled once more.
GO_TEST = GORACE=atexit_sleep_ms=0 $(GOTESTSUM) --format pkgname --format-hide-empty-pkg --hide-summary skipped -- -vet=off -pgo=off -shuffle=$(SHUFFLE)
# go test's cache does not see the binaries that tests build.
RACE_TEST = $(GO_TEST) -race -count=1 -timeout 30m
CHOSEN = $(if $(filter file,$(origin TEST)),,-run '$(TEST)')

.PHONY: check test test-all format demo servers build help \
	lint e2e contract test-rest no-loss faults mutations simulate waits model services examples outbox page alerts charts docs-commands install-check \
	matrix kube image workers records fuzz coverage bench compare \
	docs-check vulnerabilities reference pgo packages clean

##@ Every day

check: lint $(GOTESTSUM) ## run lint and the quick tests of every product package
	@.ci/install redis
	@$(GO_TEST) -short -p 3 ./proxy/internal/dev/suite/virtual/scripted/... $(PRODUCT)

test: $(GOTESTSUM) ## test units, virtual time, and the guarantees on RabbitMQ and Redis, with -race (TEST=regexp, FULL=1, SHUFFLE=on)
	@.ci/install rabbitmq redis compiler
	@[[ "$(FULL)" != 1 && "$(origin TEST)" == file ]] || .ci/install databases
	@echo "==> building and testing; the first build takes a few minutes" >&2
	@$(RACE_TEST) $(or $(CHOSEN),$(if $(filter 1,$(FULL)),,-short)) $(or $(PART_$(PART)),$(error PART must be all, computing or other))

test-all: $(GOTESTSUM) ## run what CI runs before its last part of make test; needs root (LANES=2)
	@.ci/test-all

format: $(GOFUMPT) ## format the Go files
	$(GOFUMPT) -w $(GO_FILES)

demo: ## show a plain consumer and rabbitonce under failures (RABBITMQ_URL, REDIS_URL)
	@[[ -n "$${RABBITMQ_URL:-}" ]] || .ci/install rabbitmq
	@[[ -n "$${REDIS_URL:-}" ]] || .ci/install redis
	@echo "==> building" >&2
	@go build -o .cache/bin/demo ./proxy/internal/dev/cmd/demo
	@exec .cache/bin/demo

servers: ## run RabbitMQ (5672, management 15672) and Redis (6379) until Ctrl-C
	@.ci/install rabbitmq redis
	@go build -o .cache/bin/servers ./proxy/internal/dev/cmd/servers
	@exec .cache/bin/servers

# The Dockerfile has the same flags.
build: ## build the static binary ./rabbitonce
	CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=$(VERSION)" -o rabbitonce .

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-z0-9-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Parts of make test-all

lint: $(GOFUMPT) $(STATICCHECK) ## check formatting, run vet and staticcheck
	@unformatted=$$($(GOFUMPT) -l $(GO_FILES)); \
	if [[ -n "$$unformatted" ]]; then printf 'not formatted (make format):\n%s\n' "$$unformatted" >&2; exit 1; fi
	go vet -pgo=off ./...
	$(STATICCHECK) ./...

e2e: $(GOTESTSUM) ## test the built binary through crashes and outages (TEST=regexp)
	@.ci/install
	@.ci/install databases
	@$(RACE_TEST) $(CHOSEN) ./proxy/internal/dev/suite/servers/e2e

contract: $(GOTESTSUM) ## test what the built binary promises to services and operators (TEST=regexp)
	@.ci/install
	@.ci/install databases
	@$(RACE_TEST) $(CHOSEN) ./proxy/internal/dev/suite/servers/contract

test-rest: $(GOTESTSUM) ## test the kit, the tools, and the suites without a target of their own
	@.ci/install
	@.ci/install databases
	@.ci/install fpm php-mysql
	@$(RACE_TEST) -p 2 $(REST)

no-loss: ## test that nothing is lost on the newest RabbitMQ, under policies; needs root
	@.ci/install
	@.ci/install databases
	@.ci/servers sid
	RABBITONCE_TEST_BROKER_ROOT=$$(realpath "$${RABBITONCE_SERVERS:-.cache/servers}/sid") \
		go test -race -count=1 -timeout 20m -run '^TestNoLoss' ./proxy/internal/dev/suite/servers/e2e ./proxy/internal/dev/kit/fakebroker

faults: ## check the guarantees under random faults (FAULTS_SECONDS=300, FAULTS_SEED, FAULTS_STORE=postgres, FAULTS_BATCH=100)
	@.ci/install
	@.ci/install postgres
	@[[ "$${FAULTS_STORE:-redis}" == redis ]] || .ci/install databases
	FAULTS_SECONDS=$${FAULTS_SECONDS:-300} go test -race -count=1 -timeout 12h -v -skip Mutations \
		$(if $(filter-out redis,$(FAULTS_STORE)),-run '^Test(Faults|StoreLog)') ./proxy/internal/dev/suite/faults

mutations: ## check that the fault suite notices removed rules (MUTATION=regexp)
	@.ci/install
	go test -race -count=1 -timeout 60m -v -run 'Mutations/$(MUTATION)' ./proxy/internal/dev/suite/faults

simulate: ## simulate random schedules of messages, faults and policies (SCHEDULES=100000, TEST=regexp)
	go test -count=1 -timeout 5h $(CHOSEN) ./proxy/internal/dev/suite/virtual/simulation -simulation.schedules=$(SCHEDULES)

waits: ## check how long good messages wait behind bad ones, on a sample (ALL=1, TEST=regexp)
	go test -count=1 -timeout 1h -v -run '^Test(Waiting|Broken)' $(CHOSEN) ./proxy/internal/dev/suite/virtual/simulation $(if $(ALL),-simulation.waits)

model: ## check the claim protocol's model with spin
	@.ci/model

services: ## test against real HTTP servers (SERVER=nginx, SCENARIO=reload)
	@.ci/install
	@.ci/install services
	traefik=$$(.ci/traefik); TRAEFIK=$$traefik go test -race -count=1 -timeout 20m -v -run 'TestServers/$(SERVER)/$(SCENARIO)' ./proxy/internal/dev/suite/stacks/services

examples: ## test the example services under crashes; needs root (ORDERS=2000, EXAMPLES=regexp, EXAMPLES_SEED)
	@.ci/install
	@.ci/install examples
	@.ci/servers frameworks
	@.ci/python
	@.ci/install nginx
	dotnet=$$(.ci/dotnet); DOTNET=$$dotnet ORDERS=$${ORDERS:-2000} go test -count=1 -parallel 6 -timeout 45m -v -skip '^TestWorker' ./proxy/internal/dev/suite/stacks/examples

outbox: $(GOTESTSUM) ## test the outbox on PostgreSQL, PgBouncer and MariaDB; needs root (TEST=regexp)
	@.ci/install
	@.ci/install outbox
	@.ci/servers frameworks
	@$(GO_TEST) -count=1 -parallel 6 $(CHOSEN) ./proxy/internal/dev/suite/servers/outbox

page: ## test the status page in a browser; screenshots go to .cache/page
	@.ci/install
	@.ci/install browser
	go test -count=1 -timeout 10m ./proxy/internal/dev/suite/stacks/browser

alerts: ## test the alert rules and dashboard queries
	@.ci/install promtool
	@.ci/alerts

charts: ## check the charts, Kustomize component and admission policy
	@charts/check

docs-commands: ## run the manual's commands; needs root
	@.ci/install rabbitmq redis php node curl clients
	@[[ -d .cache/clients/node_modules/amqplib ]] || npm install --silent --no-fund --no-audit --prefix .cache/clients amqplib@0.10.9
	GOFLAGS="$$(go env GOFLAGS) -pgo=off" go test -count=1 -timeout 10m -v ./proxy/internal/dev/suite/release/docscheck

install-check: ## test go install and the packages; needs root
	@.ci/install rabbitmq redis packages
	go test -count=1 -timeout 20m ./proxy/internal/dev/suite/release/install

##@ Longer tests and measurements

matrix: ## test every supported server version; needs root (MATRIX_ONLY="4.3 quorum")
	@.ci/matrix

kube: ## build Kubernetes and test on it; needs root (TEST=regexp)
	@.ci/kube '$(TEST)'

image: ## build the image into .cache/image and test it; needs root
	@.ci/install
	@image=$$(.ci/image) && IMAGE=$$image go test -count=1 -v ./proxy/internal/dev/suite/release/image

workers: ## compare the recipes with their frameworks' own workers (TEST=regexp)
	@.ci/install
	@.ci/install examples
	@.ci/servers frameworks
	@.ci/python
	go test -count=1 -parallel 6 -timeout 30m -v -run '^TestWorker.*($(TEST))' ./proxy/internal/dev/suite/stacks/examples

records: ## compare all stores on random histories (SEQUENCES=10000)
	@.ci/install redis
	@.ci/install databases
	go test -count=1 -timeout 60m -run 'AndMemoryAgree|TestTheProtocolKeepsItsPromises' -v ./dedup -rapid.checks=$(SEQUENCES)

fuzz: ## run each fuzz test (FUZZTIME=10s)
	@grep -roH --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed 's/:func /:/' | while IFS=: read -r file name; do \
		echo "$$(dirname "$$file") $$name"; \
		go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) "$$(dirname "$$file")" </dev/null; \
	done

coverage: ## measure statement coverage of the product by test, test-rest, e2e and contract
	@.ci/install
	@.ci/install databases
	@.ci/install fpm php-mysql
	@.ci/coverage ./proxy/internal/dev/suite/servers/{e2e,contract} $$(go list ./... | grep -vE '$(OWN_TARGET)')

bench: ## measure speed, CPU and memory (SCENARIO=regexp, ROUNDS=9, AGAINST=binary, BENCH_RECORD=1, BENCH_STRICT=1)
	@[[ -n "$${RABBITMQ_URL:-}" ]] || .ci/install rabbitmq
	@[[ -n "$${REDIS_URL:-}" ]] || .ci/install redis
	@[[ ! instructions =~ ^($(SCENARIO))$$ ]] || .ci/install valgrind
	@[[ ! round-trips =~ ^($(SCENARIO))$$ ]] || .ci/install postgres
	@[[ ! outbox =~ ^($(SCENARIO))$$ ]] || .ci/install postgres
	@[[ ! stores =~ ^($(SCENARIO))$$ && ! cleaning =~ ^($(SCENARIO))$$ ]] || .ci/install databases
	@[[ ! batch-php =~ ^($(SCENARIO))$$ ]] || .ci/install fpm
	@go build -o .cache/bin/bench ./proxy/internal/dev/cmd/bench
	@exec .cache/bin/bench -rounds $(ROUNDS) $(if $(filter file,$(origin SCENARIO)),,-scenario '$(SCENARIO)') \
		$(if $(AGAINST),-against '$(abspath $(AGAINST))') $(if $(filter 1,$(BENCH_RECORD)),-record) $(if $(filter 1,$(BENCH_STRICT)),-strict)

compare: ## compare deduplication methods under failures (TROUBLE=regexp, COMPARE_RECORD=1)
	@.ci/install rabbitmq redis postgres
	@go build -o .cache/bin/compare ./proxy/internal/dev/cmd/compare
	@exec .cache/bin/compare -trouble '$(TROUBLE)' $(if $(filter 1,$(COMPARE_RECORD)),-record)

##@ Maintenance

docs-check: docs-commands ## run the manual's commands, and the part of make test that checks its links and tables
	go test -count=1 -run 'Docs|Page|Map|Links|Pictures|Architecture|OpenAPI|Fields' ./proxy ./forward

vulnerabilities: ## look for known vulnerabilities in what the program calls
	go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) .

reference: ## update docs/configuration.md from the settings
	go test -count=1 -run TestConfigurationPageIsGenerated ./proxy -reference.write

# pprof records the name by which it is given the executable. That and -trimpath keep this machine's paths out of the profile.
pgo: ## renew default.pgo, the CPU profile that guides the compiler, from a mix of benchmark scenarios
	@.ci/install rabbitmq redis
	@rm -rf .cache/pgo
	CGO_ENABLED=0 go build -trimpath -o .cache/pgo/rabbitonce ./proxy/internal/dev/cmd/profiled
	go run ./proxy/internal/dev/cmd/bench -program $(CURDIR)/.cache/pgo/rabbitonce -rounds 2 -scenario 'standard|dups|batch-instant'
	cd .cache/pgo && go tool pprof -symbolize=none -proto -output $(CURDIR)/default.pgo rabbitonce *.pprof

packages: VERSION = $(shell sed -n 's/^version: //p' charts/rabbitonce/Chart.yaml)
packages: build ## build .deb, .rpm and .tar.gz into dist
	@.ci/package/build rabbitonce $(VERSION) $$(go env GOARCH) dist

clean: ## remove build output and caches
	rm -rf --one-file-system .cache dist rabbitonce

$(GOFUMPT):
	@echo "==> building gofumpt $(GOFUMPT_VERSION)" >&2
	@GOBIN=$(CURDIR)/$(@D) go install mvdan.cc/gofumpt@$(GOFUMPT_VERSION)

$(STATICCHECK):
	@echo "==> building staticcheck $(STATICCHECK_VERSION)" >&2
	@GOBIN=$(CURDIR)/$(@D) go install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)

$(GOTESTSUM):
	@echo "==> building gotestsum $(GOTESTSUM_VERSION)" >&2
	@GOBIN=$(CURDIR)/$(@D) go install gotest.tools/gotestsum@$(GOTESTSUM_VERSION)
