# Everything a contributor runs. Only Go, git, make and (for what is not installed yet) apt are needed.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

GOFUMPT_VERSION := v0.12.0
STATICCHECK_VERSION := v0.8.2
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
FUZZTIME ?= 10s
SEQUENCES ?= 10000
SERVER ?= .
SCENARIO ?= .
TEST ?= .
SCHEDULES ?= 100000
MUTATION ?= .
ROUNDS ?= 3

# Tools are built once for each version, theirs and Go's.
TOOLS := .cache/bin/$(shell go env GOVERSION)
GOFUMPT := $(TOOLS)/$(GOFUMPT_VERSION)/gofumpt
STATICCHECK := $(TOOLS)/$(STATICCHECK_VERSION)/staticcheck

GO_FILES = $$(find . -name '*.go' -not -path './.*/*')
# The packages whose tests are quick.
UNIT = $$(go list ./... | grep -v /internal/)

.PHONY: help demo servers docs-check reference bench test services page check simulate faults mutations records matrix model alerts charts kube image examples compare build packages install-check lint format fuzz clean

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

demo: ## a plain consumer and rabbitonce side by side under failures (RABBITMQ_URL, REDIS_URL: use these servers)
	@[[ -n "$${RABBITMQ_URL:-}" ]] || .ci/install rabbitmq
	@[[ -n "$${REDIS_URL:-}" ]] || .ci/install redis
	@echo "==> building" >&2
	@mkdir -p .cache
	@go build -o .cache/demo ./proxy/internal/cmd/demo
	@exec .cache/demo

servers: ## a RabbitMQ (5672, management 15672) and a Redis (6379) to try things with, until Ctrl-C; docs/quickstart.md begins with it
	@.ci/install rabbitmq redis
	@mkdir -p .cache
	@go build -o .cache/servers ./proxy/internal/cmd/servers
	@exec .cache/servers

bench: ## CPU, speed, memory and latency beside a baseline and a floor, under 5 minutes (SCENARIO='dups|growth-.*' chooses, ROUNDS=3, BENCH_RECORD=1 writes docs/benchmarks.md, BENCH_STRICT=1 fails on a missed bound, RABBITMQ_URL, REDIS_URL: use these servers)
	@[[ -n "$${RABBITMQ_URL:-}" ]] || .ci/install rabbitmq
	@[[ -n "$${REDIS_URL:-}" ]] || .ci/install redis
	@mkdir -p .cache
	@go build -o .cache/bench ./proxy/internal/cmd/bench
	@exec .cache/bench -rounds $(ROUNDS) $(if $(filter file,$(origin SCENARIO)),,-scenario '$(SCENARIO)') \
		$(if $(filter 1,$(BENCH_RECORD)),-record) $(if $(filter 1,$(BENCH_STRICT)),-strict)

test: ## all tests against real servers that they start themselves, with the race detector, but those with targets of their own: a broker cluster (make matrix), HTTP servers (services), the examples (examples), a browser (page), the documentation's commands (docs-check), Kubernetes (kube), the image (image), the packages (install-check), random faults (faults)
	@.ci/install
	go test -race -count=1 -p 2 -timeout 40m $$(go list ./... | grep -vE '/internal/suite/(cluster|services|examples|faults|browser|docscheck|kube|image|install)$$') # -count=1: the cache does not see the binaries that tests build

services: ## tests with the HTTP servers that services run on: php, php-fpm, gunicorn, uWSGI, Node, Java, nginx, Apache (SERVER=nginx, SCENARIO=reload: only these)
	@.ci/install
	@.ci/install services
	go test -race -count=1 -timeout 20m -v -run 'TestServers/$(SERVER)/$(SCENARIO)' ./proxy/internal/suite/services

page: ## the status page in a headless browser, in light, dark, at a phone's width and without script; pictures in .cache/page
	@.ci/install
	@.ci/install browser
	go test -count=1 -timeout 10m ./proxy/internal/suite/browser

check: lint ## the quick loop: format, vet, lint, unit tests
	go test -short $(UNIT)

docs-check: ## as root: run what the documentation tells people to type, as it is written; check links, anchors and tables; list what is not run
	@.ci/install rabbitmq redis php node curl clients
	@[[ -d .cache/clients/node_modules/amqplib ]] || npm install --silent --no-fund --no-audit --prefix .cache/clients amqplib@0.10.9
	go test -count=1 -run 'Docs|Page|Map|Links|Pictures|Architecture|OpenAPI|Fields' ./proxy ./forward
	go test -count=1 -timeout 10m -v ./proxy/internal/suite/docscheck

reference: ## write the rows of docs/configuration.md from the structs
	go test -count=1 -run TestConfigurationPageIsGenerated ./proxy -reference.write

simulate: ## the long simulation: SCHEDULES (100000) random schedules of messages and faults
	go test -count=1 -timeout 5h -run TestSimulation -v ./proxy/internal/suite/simulation -simulation.schedules=$(SCHEDULES)

faults: ## random failures of everything at once for FAULTS_SECONDS (300), from FAULTS_SEED on; see TestFaults (RABBITONCE_TEST_BROKER_ROOT, RABBITONCE_TEST_QUEUES=classic: other servers)
	@.ci/install
	FAULTS_SECONDS=$${FAULTS_SECONDS:-300} go test -race -count=1 -timeout 12h -v -run 'TestFaults|TestFailOver' ./proxy/internal/suite/faults

mutations: ## take the rules out of the program one by one: the faults have to notice each; and run those faults on the program as it is (MUTATION='replay-.*': only these)
	@.ci/install
	go test -race -count=1 -timeout 60m -v -run 'Mutations/$(MUTATION)' ./proxy/internal/suite/faults

records: ## SEQUENCES (10000) random histories of a record, on Redis and in memory
	@.ci/install redis
	go test -count=1 -timeout 60m -run 'TestRedisAndMemoryAgree|TestTheProtocolKeepsItsPromises' -v ./dedup -rapid.checks=$(SEQUENCES)

matrix: ## the server tests on every supported version, as root (MATRIX_ONLY="4.3 quorum": see .ci/matrix)
	@.ci/matrix

model: ## check the model of the claim protocol (docs/model) with spin, under two minutes
	@.ci/model

alerts: ## check and try the alert rules, and the expressions of the dashboard, with promtool
	@.ci/install promtool
	@.ci/alerts

charts: ## check the Helm charts, the Kustomize component and the admission policy, with Helm 3 and 4, without a cluster
	@charts/check

kube: ## tests on a real Kubernetes: the image beside a service, rolled, deleted, crashed; as root (TEST=Rolling: only these; the first run builds Kubernetes)
	@.ci/kube '$(TEST)'

image: ## build the Dockerfile without a container engine, into .cache/image, and run it: read-only, without a capability, beside a service; as root
	@.ci/install
	@image=$$(.ci/image) && IMAGE=$$image go test -count=1 -v ./proxy/internal/suite/image

examples: ## the services of docs/examples/inbox under kills of everything: one invoice for each of ORDERS (2000) orders (EXAMPLES='php|legacy-.*' chooses, EXAMPLES_SEED=N repeats the kills)
	@.ci/install
	@.ci/install examples
	dotnet=$$(.ci/dotnet); DOTNET=$$dotnet ORDERS=$${ORDERS:-2000} go test -count=1 -timeout 30m -v ./proxy/internal/suite/examples

compare: ## the same kills and failures for a plain consumer, SET NX before the work, a mark after it, and rabbitonce (TROUBLE='Redis|killed' chooses rows, COMPARE_RECORD=1 writes docs/comparison.md)
	@.ci/install rabbitmq redis
	@mkdir -p .cache
	@go build -o .cache/compare ./proxy/internal/cmd/compare
	@exec .cache/compare -trouble '$(TROUBLE)' $(if $(filter 1,$(COMPARE_RECORD)),-record)

build: ## a static binary, ./rabbitonce
	CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=$(VERSION)" -o rabbitonce .

packages: VERSION = $(shell sed -n 's/^version: //p' charts/rabbitonce/Chart.yaml)
packages: build ## .deb, .rpm and .tar.gz for this machine, in dist
	@.ci/package/build rabbitonce $(VERSION) $$(go env GOARCH) dist

install-check: ## as root: go install from a clone; the packages installed, used, upgraded and removed in an empty system
	@.ci/install rabbitmq redis packages
	go test -count=1 -timeout 20m ./proxy/internal/suite/install

lint: $(GOFUMPT) $(STATICCHECK) ## format (checked, not changed), vet, staticcheck
	@unformatted=$$($(GOFUMPT) -l $(GO_FILES)); \
	if [[ -n "$$unformatted" ]]; then printf 'not formatted (make format):\n%s\n' "$$unformatted" >&2; exit 1; fi
	go vet ./...
	$(STATICCHECK) ./...

format: $(GOFUMPT) ## write every file as gofumpt has it
	$(GOFUMPT) -w $(GO_FILES)

fuzz: ## each fuzz test for FUZZTIME (10s)
	@grep -roH --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed 's/:func /:/' | while IFS=: read -r file name; do \
		echo "$$(dirname "$$file") $$name"; \
		go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) "$$(dirname "$$file")" </dev/null; \
	done

clean: ## remove what was built
	rm -rf --one-file-system .cache dist rabbitonce

$(GOFUMPT):
	@echo "==> building gofumpt $(GOFUMPT_VERSION)" >&2
	@GOBIN=$(CURDIR)/$(@D) go install mvdan.cc/gofumpt@$(GOFUMPT_VERSION)

$(STATICCHECK):
	@echo "==> building staticcheck $(STATICCHECK_VERSION)" >&2
	@GOBIN=$(CURDIR)/$(@D) go install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)
