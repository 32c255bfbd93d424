# RabbitMQ, Redis, a sample service and rabbitonce in the service's network, as in a pod:
#
#   docker compose up --build
#
# docs/3-run/hosts.md says what to try. The passwords in docs/examples/compose are
# for this example: nothing but the management page and rabbitonce's status is published, on loopback.
name: rabbitonce

services:
  rabbitmq:
    image: rabbitmq:4-management
    # Fixed, because the broker's data directory carries the host name.
    hostname: rabbitmq
    ports:
      - "127.0.0.1:15672:15672"
    volumes:
      - rabbitmq:/var/lib/rabbitmq
    configs:
      - source: rabbitmq
        target: /etc/rabbitmq/conf.d/50-example.conf
      - source: definitions
        target: /etc/rabbitmq/definitions.json
    healthcheck:
      test: ["CMD", "rabbitmq-diagnostics", "-q", "check_port_connectivity"]
      interval: 10s
      timeout: 10s
      retries: 6
      start_period: 60s
    restart: unless-stopped

  redis:
    image: redis:8
    # rabbitonce's records must survive a power cut (appendonly, appendfsync) and never be evicted.
    command: ["redis-server", "/run/secrets/redis.conf"]
    volumes:
      - redis:/data
    secrets:
      - redis.conf
    healthcheck:
      test:
        - CMD-SHELL
        - redis-cli --no-auth-warning -a "$$(sed -n 's/^requirepass //p' /run/secrets/redis.conf)" ping | grep -q PONG
      interval: 5s
      timeout: 3s
      retries: 5
    restart: unless-stopped

  # The service: plain HTTP, no idea of RabbitMQ.
  app:
    image: python:3-alpine
    command: ["python", "-u", "/app/service.py"]
    # The first process of a container ignores SIGTERM unless it asks for it; init passes it on.
    init: true
    ports:
      # rabbitonce's, which shares this container's network.
      - "127.0.0.1:8085:8085"
    volumes:
      - ./docs/examples/compose/service.py:/app/service.py:ro
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8080/healthz"]
      interval: 5s
      timeout: 3s
      retries: 5
    restart: unless-stopped

  rabbitonce:
    build: .
    image: rabbitonce:dev
    network_mode: "service:app"
    # The network goes with the service's container: a new one needs a new sidecar. The sidecar
    # itself waits for whatever is not up yet, the service included.
    depends_on:
      app:
        condition: service_started
        restart: true
      # These two make Compose stop the sidecar first, which needs both to settle its last messages.
      rabbitmq:
        condition: service_started
      redis:
        condition: service_started
    environment:
      RABBITMQ_URL_FILE: /run/secrets/rabbitmq_url
      REDIS_URL_FILE: /run/secrets/redis_url
      QUEUES: orders
      FORWARD_URL: http://127.0.0.1:8080/{queue}
      FORWARD_STATUS_DONE: "204"
      FORWARD_HEALTH_PATH: /healthz
      FORWARD_HEALTH_STATUS: "204"
    secrets:
      - rabbitmq_url
      - redis_url
    read_only: true
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
    # SHUTDOWN_GRACE (65s) and a little more.
    stop_grace_period: 70s
    restart: unless-stopped

configs:
  rabbitmq:
    file: ./docs/examples/compose/rabbitmq.conf
  definitions:
    file: ./docs/examples/compose/definitions.json

secrets:
  redis.conf:
    file: ./docs/examples/compose/redis.conf
  rabbitmq_url:
    file: ./docs/examples/compose/rabbitmq_url
  redis_url:
    file: ./docs/examples/compose/redis_url

volumes:
  rabbitmq:
  redis:
