# The image: one static binary on scratch, run as a numeric non-root user. For amd64 and arm64:
#
#   docker build --build-arg VERSION=0.14.0 -t rabbitonce:0.14.0 .
#   docker buildx build --platform linux/amd64,linux/arm64 --build-arg VERSION=0.14.0 -t registry.example.com/rabbitonce:0.14.0 --push .

# go.mod names the Go that rabbitonce is developed with. The image and the releases take this newer one:
# fixes to TLS and certificate checks in the standard library reach a static binary only
# through the toolchain that links it. It runs on the build platform and cross-compiles for the target.
FROM --platform=$BUILDPLATFORM golang:1.27.3 AS build
ARG VERSION=dev
ARG TARGETOS=linux
ARG TARGETARCH=amd64
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o /out/rabbitonce .
RUN cp "$(go env GOROOT)/lib/time/zoneinfo.zip" /out/ && chmod 0444 /out/zoneinfo.zip
RUN mkdir /out/bin && ln -s /rabbitonce /out/bin/rabbitonce

FROM scratch
ARG VERSION=dev
ARG REVISION=unknown
LABEL org.opencontainers.image.title="rabbitonce" \
      org.opencontainers.image.description="Sidecar between RabbitMQ and an HTTP service: one successful execution per message ID" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"
# Public certificate authorities, for amqps, rediss and https with certificates of no private CA.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# Time zones, for local dates in jq programs. Not in /usr/share/zoneinfo, where TZ would change the log's times too.
COPY --from=build /out/zoneinfo.zip /usr/share/rabbitonce/zoneinfo.zip
COPY --from=build /out/rabbitonce /rabbitonce
# A link on the default PATH, so that a suggested command works after `kubectl exec POD --`.
COPY --from=build /out/bin/ /usr/local/bin/
# Numeric, because Kubernetes can check runAsNonRoot only against a number.
USER 65532:65532
# Probes, status and metrics (HEALTH_ADDR).
EXPOSE 8085
# scratch has no shell and no curl: the binary asks its own /livez.
HEALTHCHECK --interval=10s --timeout=3s --start-period=5s CMD ["/rabbitonce", "healthcheck"]
ENTRYPOINT ["/rabbitonce"]
