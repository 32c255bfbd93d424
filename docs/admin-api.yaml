# The admin API on ADMIN_ADDR, and /status on HEALTH_ADDR. For access rules, see docs/3-run/operations.md#the-admin-address.
# proxy/admin/openapi_test.go and the contract suite hold this file to the code.
openapi: 3.1.0
info:
  title: rabbitonce, orders to the running process
  version: "1"
  license: {name: Apache 2.0, identifier: Apache-2.0}
  description: >-
    Names in a path are one segment each, percent-encoded: the queue eu/orders is eu%2Forders. Options that are not listed are refused.
    Without ADMIN_TOKEN only loopback is listened on, and the Host header has to name it; requests of web pages are refused.
servers:
  - {url: "http://127.0.0.1:8086"}
security:
  - {}
  - token: []
paths:
  /queues:
    get:
      summary: "List the queues"
      operationId: listQueues
      responses:
        "200":
          description: "the state of each queue"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queues'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/pause:
    post:
      summary: "Stop consuming a queue"
      operationId: pause
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: wait, in: query, schema: {type: boolean}, description: "answer when nothing of the queue is in flight"}
      responses:
        "200":
          description: "it is paused"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/resume:
    post:
      summary: "Resume a queue"
      operationId: resume
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: release_brake, in: query, schema: {type: boolean}, description: "if the brake is on, turn it off: failures like the last one pass until a message succeeds, for at most 15 minutes"}
      responses:
        "200":
          description: "all pause reasons are cleared"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/retry-now:
    post:
      summary: "End the brake's pause and the waits of retries, on all replicas"
      operationId: retryNow
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: force, in: query, schema: {type: boolean}, description: "even though the queue's TTL or length limit can delete the returning messages"}
      responses:
        "200":
          description: "what was brought forward, and what still waits; the run stops when the client disconnects"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RetryNow'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/redrive:
    post:
      summary: "Put dead letters back into their queue, apart from those whose work may be done"
      operationId: redrive
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: from, in: query, schema: {type: string}, description: "as in the body, and wins over it"}
        - {name: reason, in: query, schema: {type: string}, description: "repeatable"}
        - {name: id, in: query, schema: {type: string}, description: "repeatable"}
        - {name: body, in: query, schema: {type: string}, description: "the first 12 digits of the body's SHA-256"}
        - {name: id_contains, in: query, schema: {type: string}}
        - {name: routing_key, in: query, schema: {type: string}, description: "repeatable"}
        - {name: type, in: query, schema: {type: string}, description: "repeatable"}
        - {name: status, in: query, schema: {type: string}, description: "repeatable"}
        - {name: since, in: query, schema: {type: string}}
        - {name: until, in: query, schema: {type: string}}
        - {name: text, in: query, schema: {type: string}}
        - {name: group, in: query, schema: {type: string}, description: "repeatable"}
        - {name: name, in: query, schema: {type: string}, description: "repeatable"}
        - {name: limit, in: query, schema: {type: integer}, description: "maximum number of dead letters"}
        - {name: rate, in: query, schema: {type: number}, description: "dead letters per second"}
        - {name: dry_run, in: query, schema: {type: boolean}, description: "put nothing back"}
        - {name: delete, in: query, schema: {type: boolean}, description: "delete the dead letters instead"}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RedriveRequest'}
      responses:
        "200":
          description: "one object per line, the summary last; the redrive stops when the client disconnects"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/x-ndjson:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/RedriveEnd'
                  - description: "A dead letter that a dry run has selected"
                    type: object
                    required: [letter]
                    properties:
                      letter:
                        type: object
                        required: [id, reason, attempts, dead_at, dead_id]
                        properties:
                          id: {type: string}
                          reason: {type: string}
                          attempts: {type: [integer, "null"]}
                          dead_at: {type: string}
                          dead_id: {type: string}
                          response: {type: string, description: "the first line of the service's response"}
        "502":
          description: "the broker failed; a redrive that has begun says so in its last line, with the status 200"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/RedriveEnd'}
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
        "4XX": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/messages:
    get:
      summary: "List the latest unsuccessful messages and the queue's problems"
      operationId: listUndone
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: "what this process knows"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Undone'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /queues/{queue}/messages/{id}:
    get:
      summary: "Show the record of a message"
      operationId: inspect
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: source, in: query, schema: {type: string}, description: "look only under this entry of DEDUP_ID_FROM"}
      responses:
        "200":
          description: "what is recorded"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Records'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
    delete:
      summary: "Forget a message, so that it is processed as new"
      description: "With Redis, deleting a success, a claim or an unknown outcome first waits for the replicas: a few seconds, or five minutes after one was killed."
      operationId: forget
      parameters:
        - {name: queue, in: path, required: true, schema: {type: string}}
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: force, in: query, schema: {type: boolean}, description: "even though a request may be in flight"}
        - {name: done, in: query, schema: {type: boolean}, description: "even though the message has succeeded: a duplicate is processed again"}
        - {name: source, in: query, schema: {type: string}, description: "look only under this entry of DEDUP_ID_FROM"}
      responses:
        "200":
          description: "the record is deleted"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Forgotten'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /drain:
    post:
      summary: "Stop consuming all queues"
      operationId: drain
      responses:
        "200":
          description: "nothing is in flight, and no job is running"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queues'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
    delete:
      summary: "Undo a drain"
      operationId: undoDrain
      responses:
        "200":
          description: "queues without another pause reason resume"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queues'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /log-level:
    get:
      summary: "Show the log level"
      operationId: showLevel
      responses:
        "200":
          description: "the level in effect"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Level'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
    put:
      summary: "Change the log level"
      operationId: setLevel
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Level'}
      responses:
        "200":
          description: "the new level, until the next restart"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Level'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /debug/pprof/goroutine:
    get:
      summary: "Show what every goroutine is doing"
      operationId: goroutineProfile
      parameters:
        - {name: debug, in: query, schema: {type: integer, enum: [0, 1, 2], default: 0}, description: "1 gives text, and 2 lists each goroutine with its time of waiting"}
      responses:
        "200": {$ref: '#/components/responses/Profile'}
        "4XX": {$ref: '#/components/responses/Problem'}
  /debug/pprof/heap:
    get:
      summary: "Take a profile of the memory"
      operationId: heapProfile
      parameters:
        - {name: debug, in: query, schema: {type: integer, enum: [0, 1, 2], default: 0}, description: "1 and 2 give text"}
        - {name: gc, in: query, schema: {type: integer, default: 0}, description: "1 collects garbage first, so that the profile is current"}
      responses:
        "200": {$ref: '#/components/responses/Profile'}
        "4XX": {$ref: '#/components/responses/Problem'}
  /debug/pprof/profile:
    get:
      summary: "Take a CPU profile. While another is being taken, the answer is 409"
      operationId: cpuProfile
      parameters:
        - {name: seconds, in: query, schema: {type: integer, minimum: 1, maximum: 600, default: 30}, description: "a shutdown ends the profile early"}
      responses:
        "200": {$ref: '#/components/responses/Profile'}
        "4XX": {$ref: '#/components/responses/Problem'}
  /quit:
    post:
      summary: "End the process"
      operationId: quit
      responses:
        "200":
          description: "it ends as after SIGTERM"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
            X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Stopping'}
        "4XX": {$ref: '#/components/responses/Problem'}
        "502": {$ref: '#/components/responses/Problem'}
  /status:
    servers:
      - {url: "http://127.0.0.1:8085", description: "HEALTH_ADDR, not ADMIN_ADDR"}
    get:
      summary: "Show the state of this replica"
      operationId: status
      security: []
      responses:
        "200":
          description: "the state, even while dependencies are down"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Status'}
components:
  headers:
    NoStore: {schema: {type: string, enum: [no-store]}}
    NoSniff: {schema: {type: string, enum: [nosniff]}}
  securitySchemes:
    token: {type: http, scheme: bearer, description: "ADMIN_TOKEN, needed where it is set"}
  responses:
    Profile:
      description: "a profile for go tool pprof, or text if debug is set"
      headers:
        Cache-Control: {$ref: '#/components/headers/NoStore'}
        X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
      content:
        application/octet-stream: {}
        text/plain: {}
    Problem:
      description: >-
        400, 405, 413: a mistake in the request. 401: missing or wrong ADMIN_TOKEN. 403: a browser, or a foreign Host header. 404: no such queue, record or path.
        409: refused, such as a record that must not be forgotten without force or done, or a drain whose queue was resumed meanwhile. 502: broker or store failed.
      headers:
        Cache-Control: {$ref: '#/components/headers/NoStore'}
        X-Content-Type-Options: {$ref: '#/components/headers/NoSniff'}
        WWW-Authenticate: {schema: {type: string}, description: "with 401"}
        Allow: {schema: {type: string}, description: "with 405"}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Error'}
  schemas:
    Status:
      type: object
      required: [version, replica, state, started, queues]
      properties:
        version: {type: string}
        replica: {type: string, description: "the name of this process in records"}
        state: {type: string, enum: [consuming, publishing, waiting, paused, draining], description: "as in Queues"}
        missing: {type: array, items: {type: string}, description: "one line for each dependency that is down"}
        warnings: {type: array, items: {type: string}, description: "risky settings of the process or its store"}
        started: {type: string, format: date-time}
        store: {$ref: '#/components/schemas/Part', description: "absent without queues"}
        queues: {type: array, items: {$ref: '#/components/schemas/QueueStatus'}}
        publishing: {$ref: '#/components/schemas/Publishing', description: "only with PUBLISH_TO"}
        outbox: {$ref: '#/components/schemas/Outbox', description: "only with PUBLISH_TABLE_URL"}
        store_loss: {$ref: '#/components/schemas/StoreLoss', description: "only for DEDUP_RETENTION after a loss"}
    Publishing:
      type: object
      required: [state, since]
      properties:
        state: {type: string, enum: [connected, blocked, away]}
        since: {type: string, format: date-time}
        problem: {type: string}
    StoreLoss:
      type: object
      required: [at, cause]
      properties:
        at: {type: string, format: date-time}
        cause: {type: string, description: "emptied, rolled-back or evicted"}
    Outbox:
      type: object
      required: [database, lag_seconds, published, failed, discarded]
      properties:
        database: {$ref: '#/components/schemas/Part'}
        lag_seconds: {type: number, description: "how long the oldest due row had been due at the latest poll"}
        lag_unknown: {type: boolean, description: "the latest poll failed, so lag_seconds is out of date"}
        published: {type: integer, description: "rows since the start"}
        failed: {type: integer, description: "attempts since the start"}
        discarded: {type: integer, description: "unrouted rows since the start"}
        last_failure: {$ref: '#/components/schemas/OutboxFailure'}
        rows: {$ref: '#/components/schemas/OutboxRows', description: "absent while unknown"}
    OutboxFailure:
      type: object
      required: [at, reason]
      properties:
        at: {type: string, format: date-time}
        reason: {type: string}
    OutboxRows:
      type: object
      required: [waiting, failing, unrouted, later, next_due_seconds, capped]
      properties:
        waiting: {$ref: '#/components/schemas/OutboxGroup', description: "due or being published"}
        failing: {$ref: '#/components/schemas/OutboxGroup'}
        unrouted: {$ref: '#/components/schemas/OutboxGroup'}
        later: {type: integer, description: "rows that are not due yet"}
        next_due_seconds: {type: number, description: "until the first of those is due"}
        capped: {type: boolean, description: "not all rows were counted"}
    OutboxGroup:
      type: object
      required: [count, oldest_seconds]
      properties:
        count: {type: integer}
        oldest_seconds: {type: number, description: "since the row was due, or since its first failure"}
    Queues:
      description: "The process and its queues, as in GET /status of HEALTH_ADDR"
      type: object
      required: [state, queues]
      properties:
        state: {type: string, description: "consuming, publishing (without queues), waiting (something is missing), paused (every queue) or draining"}
        queues: {type: array, items: {$ref: '#/components/schemas/QueueStatus'}}
        notes: {type: array, items: {type: string}, description: "after a drain: requests that may still be running, and how the broker can delete waiting messages"}
    Queue:
      type: object
      required: [queue]
      properties:
        queue: {$ref: '#/components/schemas/QueueStatus'}
        notes: {type: array, items: {type: string}, description: "after a pause: what it does not stop; after release_brake: its effect"}
    QueueStatus:
      description: "One queue in this replica, with the settings in effect"
      type: object
      required: [name, consumer, service, dead_letter_publishing, wait_queue_publishing, dead_letter_queue, prefetch, concurrency, posts_in_flight, waiting, symptoms, backlog, counts, rates, dead_letters_by_reason]
      properties:
        name: {type: string}
        consumer: {$ref: '#/components/schemas/Part', description: "up while the queue is consumed"}
        service: {$ref: '#/components/schemas/Part', description: "up while the service answers"}
        dead_letter_publishing: {$ref: '#/components/schemas/Part', description: "down while a dead letter cannot be published"}
        wait_queue_publishing: {$ref: '#/components/schemas/Part', description: "down while a message cannot be moved to a wait queue"}
        dead_letter_queue: {type: string}
        prefetch: {type: integer}
        concurrency: {type: integer}
        posts_in_flight: {type: integer}
        waiting: {type: integer, description: "deliveries held without a request in flight"}
        counts: {type: object, additionalProperties: {type: integer}, description: "since the start; for the keys, see docs/5-reference/metrics.md#status"}
        rates: {type: object, additionalProperties: {type: number}, description: "the same per second over the last minute, up to 5 seconds old"}
        dead_letters_by_reason: {type: object, additionalProperties: {type: integer}, description: "since the start"}
        advice: {$ref: '#/components/schemas/Advice', description: "only with DEDUP_MODE=observe"}
        batches: {$ref: '#/components/schemas/Batches', description: "only with FORWARD_BATCH"}
        bindings: {$ref: '#/components/schemas/Part', description: "only with RABBITMQ_BIND; down while a binding fails"}
        search: {$ref: '#/components/schemas/Part', description: "only with FORWARD_LOOKUP_TEXT; down while the search cannot be trusted"}
        wrong_bindings: {type: array, items: {type: string}, description: "entries of RABBITMQ_BIND that seem to match no message"}
        failed_replies: {type: string, description: "only while replies fail"}
        refused_login: {type: string, description: "only while the latest login was refused, or answered without a session"}
        brake: {$ref: '#/components/schemas/Brake', description: "only while the brake is on, and has something to hold"}
        forwarded_without_id: {$ref: '#/components/schemas/WithoutID', description: "only once a message was forwarded without an ID"}
        shared_ids: {$ref: '#/components/schemas/SharedIDs', description: "only once different messages had the same ID"}
        last_repeat_after_takeover: {type: string, format: date-time, description: "when a message was last sent again after a crash, without a lookup"}
        last_expired_call: {type: string, format: date-time, description: "only once a call has expired before it could be sent, see docs/5-reference/policies.md#calls-that-expire-before-they-are-sent"}
        last_skipped_empty_body: {type: string, format: date-time, description: "only once hash has made a duplicate of a message without a body"}
        duplicate_run: {$ref: '#/components/schemas/DuplicateRun', description: "only for 15 minutes after many duplicates in a row, see docs/3-run/replays.md"}
        unlisted_2xx: {$ref: '#/components/schemas/Unlisted', description: "only until a success follows such an answer, and for 15 minutes at most"}
        slow_store: {$ref: '#/components/schemas/SlowStore', description: "only while the store limits the queue's speed"}
        goes_on_without_store: {type: boolean, description: "present if the queue continues while the store is down (DEDUP_ON_STORE_DOWN=forward, DEDUP_MODE=observe)"}
        hint: {type: string, description: "what the service's answers suggest to change"}
        messages_ready: {type: integer, description: "messages waiting in RabbitMQ; present for 15 seconds after the status page has read it, so request / first"}
        dead_letters_waiting: {type: integer, description: "messages in the dead-letter queue at the last reading; absent while that queue is missing or was not read"}
        dead_letters_being_read: {type: boolean, description: "present while a client reads the dead-letter queue; dead_letters_waiting may then be the count from before"}
        dead_letters_shared_by: {type: array, items: {type: string}, description: "the queues of this replica that share the dead-letter queue and its count; only if there are several"}
        messages_in_wait_queues: {type: integer, description: "at the last count, including messages that Retry-After has scheduled for later; only when there are any"}
        queues_down: {type: object, additionalProperties: {type: string}, description: "why each wait or dead-letter queue is down, by its name; only with the management API"}
        lost_consumer: {type: string, description: "only while the broker keeps the messages of a consumer whose node was lost; with ORDERING, held_by has it instead"}
        backlog: {$ref: '#/components/schemas/Backlog'}
        symptoms: {$ref: '#/components/schemas/Symptoms'}
        oldest_post: {type: string, format: date-time, description: "when the oldest request in flight was sent; only while there is one"}
        retrying: {type: integer, description: "messages that did not succeed here and will be retried; only when there are any, and 100 at most"}
        unclaimable: {type: integer, description: "messages whose keys in the store hold what another program wrote; only when there are any"}
        set_aside: {type: integer, description: "messages that are too large for the memory limit or for a dead letter; only when there are any"}
        memory: {$ref: '#/components/schemas/Part', description: "only while a large message waits for memory; the problem names the queues that hold it"}
        warnings: {type: array, items: {type: string}, description: "ways in which the broker can delete messages"}
        setup_warnings: {type: array, items: {type: string}, description: "likely mistakes in the setup of the queue"}
        held_by: {type: object, additionalProperties: {type: string}, description: "the problem of each cause that holds the queue: kept-copies, lost-consumer, policy, registration, service, store or table"}
        refused: {type: string, description: "the policy under which an ordered queue is not processed; only while there is one"}
        paused: {type: array, items: {$ref: '#/components/schemas/Pause'}, description: "only while the queue is paused or drained"}
        jobs: {$ref: '#/components/schemas/Jobs', description: "only with FORWARD_WORK_MAX"}
        table: {$ref: '#/components/schemas/Table', description: "only with FORWARD_ON_UNKNOWN=table"}
    SlowStore:
      type: object
      required: [since, claim_ms, remedy]
      properties:
        since: {type: string, format: date-time}
        claim_ms: {type: integer, description: "how long the store takes to answer a claim"}
        remedy: {type: string}
    Unlisted:
      description: "The latest 2xx that FORWARD_STATUS_DONE does not list, or success that lacks FORWARD_DONE_TEXT or looks like an error, unless an outage explains it"
      type: object
      required: [status, done, since, last]
      properties:
        status: {type: integer}
        content_type: {type: string}
        done: {type: string, description: "FORWARD_STATUS_DONE"}
        lacks_text: {type: boolean, description: "present if the status is listed, but FORWARD_DONE_TEXT is missing"}
        problem: {type: string, description: "present if the status means success, but the answer looks like an error"}
        remedy: {type: string}
        since: {type: string, format: date-time, description: "the first of these answers"}
        last: {type: string, format: date-time}
    Table:
      type: object
      required: [database, examined, done, not_done, waiting_for_database, waiting_for_transaction]
      properties:
        database: {$ref: '#/components/schemas/Part', description: "up if the table could be read when it was last needed"}
        examined: {type: boolean, description: "the table has passed an examination since the start; the queue is not consumed before"}
        done: {type: integer, description: "outcomes that the table settled as done, since the start"}
        not_done: {type: integer, description: "outcomes that it settled as not done"}
        waiting_for_database: {type: integer, description: "messages whose latest look here failed; counted until 30 seconds after the next is due"}
        waiting_for_transaction: {type: integer, description: "the same for messages whose latest look found an open transaction"}
        open_since: {type: string, format: date-time, description: "when the longest wait for a transaction began"}
        pids: {type: array, items: {type: string}, description: "the PostgreSQL sessions that it waits for; a prepared transaction shows as prepared"}
    Backlog:
      description: "The queue as a whole, renewed every 30 seconds; see docs/3-run/monitoring.md#the-queue-as-a-whole"
      type: object
      required: [falling_behind, not_moving, other_consumers]
      properties:
        ready: {type: integer, description: "messages waiting in RabbitMQ; absent without a count"}
        work_seconds: {type: number, description: "about how long all replicas will need for them; absent if unknown"}
        falling_behind: {type: boolean}
        not_moving: {type: boolean}
        other_consumers: {type: integer, description: "lasting consumers that are not replicas; 0 in observe mode"}
        other_broker: {$ref: "#/components/schemas/OtherBroker"}
        other_id: {type: boolean, description: "a replica with another DEDUP_ID_FROM has run in the last 15 minutes"}
    OtherBroker:
      description: "More replicas consume than a new connection counts; see docs/4-options/moving.md#replicas-on-two-brokers"
      type: object
      required: [replicas, consumers, intended]
      properties:
        replicas: {type: integer}
        consumers: {type: integer}
        intended: {type: boolean, description: "the notice only informs, because a replica sets DEDUP_CONSUMER"}
    Symptoms:
      description: "How late the work is, and what share of requests succeeds; see docs/3-run/monitoring.md#symptoms"
      type: object
      required: [lateness_seconds, late_messages, succeeded, failed, period_seconds, most_requests_fail, slow_failure_ratio]
      properties:
        lateness_seconds: {type: number, description: "the age of the oldest unfinished message; 0 without any"}
        late_messages: {type: integer, description: "unfinished for 5 minutes or more; 10 at most"}
        missing_retries: {type: integer, description: "due retries that have not come back from the broker; 10 at most, and absent without any"}
        succeeded: {type: integer, description: "requests in the period"}
        failed: {type: integer, description: "requests in the period, also rejected or refused ones, and unknown outcomes"}
        period_seconds: {type: number, description: "about a minute, or up to 5 if there are few requests"}
        success_ratio: {type: number, description: "from 0 to 1; absent without requests"}
        most_requests_fail: {type: boolean, description: "true while the page and the log warn of that"}
        slow_failure_ratio: {type: number, description: "the part of the slots' time in the last 3 minutes that failed requests took; 0 if they took under 5 seconds on average"}
    Batches:
      type: object
      required: [limit, requests, messages, singly]
      properties:
        limit: {type: integer, description: "FORWARD_BATCH"}
        lowered_to: {type: integer, description: "the limit for now, after a batch that mostly failed"}
        requests: {type: integer, description: "since the start"}
        messages: {type: integer, description: "in those requests"}
        singly: {type: boolean, description: "each request carries one message until the service has proved itself"}
    Jobs:
      type: object
      required: [running, limit, consumer]
      properties:
        running: {type: integer, description: "can exceed the limit when jobs of another process report here"}
        limit: {type: integer, description: "FORWARD_WORK_CONCURRENCY"}
        oldest: {type: string, format: date-time, description: "when the oldest running job began"}
        last_report: {type: string, format: date-time, description: "of any job, also a finished one"}
        consumer: {$ref: '#/components/schemas/Part', description: "up while the work queue is consumed"}
    Job:
      type: object
      required: [id, since, attempt]
      properties:
        id: {type: string}
        since: {type: string, format: date-time}
        attempt: {type: integer}
        last_report: {type: string, format: date-time}
    Part:
      type: object
      required: [up, since]
      properties:
        up: {type: boolean}
        since: {type: string, format: date-time}
        problem: {type: string, description: "only while it is not up"}
        why: {type: string, description: "for broker problems, one of docs/5-reference/metrics.md#reasons; for the service, starting, unhealthy, behind-proxy, presumed, stranger, login or search-echoes; for a search that no message waits for, broken or untestable"}
    Pause:
      description: "A reason why a queue is paused"
      type: object
      required: [why, since]
      properties:
        why: {type: string, description: "admin, drain, pre-stop or all-replicas; no route of this API ends the last"}
        until: {type: string, format: date-time, description: "only for all-replicas with --for"}
        reason: {type: string, description: "only for all-replicas with --reason"}
        since: {type: string, format: date-time}
    DuplicateRun:
      type: object
      required: [length, last]
      properties:
        length: {type: integer}
        last: {type: string, format: date-time}
    SharedIDs:
      description: "Conflicts since the start, see docs/5-reference/message-ids.md#shared-ids"
      type: object
      required: [other_body, other_kind, last, handling]
      properties:
        other_body: {type: integer, description: "messages with a used ID and another body"}
        other_kind: {type: integer, description: "messages with a used ID and the same body, but another routing key or type"}
        last: {type: string, format: date-time}
        handling: {type: string, enum: [dead-lettered, rejected, copied, sent], description: "with DEDUP_MODE=observe they are sent, and copied to the dead letters unless DEADLETTER_MODE=reject"}
        id_from: {type: string, description: "a DEDUP_ID_FROM that tells them apart; only if one is known"}
    WithoutID:
      type: object
      required: [deliveries, last, chosen]
      properties:
        deliveries: {type: integer, description: "since the start"}
        last: {type: string, format: date-time}
        chosen: {type: boolean, description: "by DEDUP_ON_MISSING_ID=forward; otherwise DEDUP_MODE=observe lets them through"}
    Brake:
      type: object
      required: [holds, since, next, in_a_row, last, hint]
      properties:
        holds: {type: string, enum: [retries, all], description: "with retries, new messages pass"}
        since: {type: string, format: date-time}
        next: {type: string, format: date-time, description: "when the pause ends, and a held message is tried"}
        yielding: {type: boolean, description: "present while the replica leaves the messages to other consumers"}
        let_go: {type: string, enum: [expiry, length, invalid], description: "present if the brake holds less than `holds` says: because the broker would drop messages, or because it lets rejections pass"}
        in_a_row: {type: integer, description: "failed attempts in a row"}
        last: {type: string, description: "how the last one ended"}
        hint: {type: string, description: "what to change"}
    Advice:
      description: "Which DEDUP_ID_FROM is right, see docs/5-reference/message-ids.md#advice"
      type: object
      required: [verdict, proven, text, messages, places]
      properties:
        verdict: {type: string, description: "learning, use, undecided or none"}
        proven: {type: boolean, description: "messages came again with the ID that they have in this place"}
        text: {type: string}
        messages: {type: integer}
        places: {type: array, items: {$ref: '#/components/schemas/Place'}}
        place: {type: string, description: "only with the verdict use"}
    Place:
      type: object
      required: [place, carried, repeats, conflicts, verdict]
      properties:
        place: {type: string, description: "as in DEDUP_ID_FROM"}
        carried: {type: integer, description: "messages with a value there"}
        repeats: {type: integer, description: "those with the value and the content of an earlier one"}
        conflicts: {type: integer, description: "those with the value of an earlier one and another content"}
        verdict: {type: string, description: "missing, shared, constant, other or fits"}
    Records:
      type: object
      required: [queue, id, records]
      properties:
        queue: {type: string}
        id: {type: string}
        records: {type: array, items: {$ref: '#/components/schemas/Record'}, description: "one for each place of DEDUP_ID_FROM under which the ID is recorded"}
        request: {$ref: '#/components/schemas/SentRequest', description: "only by the command: the request that the process beside it has in flight"}
        job: {$ref: '#/components/schemas/Job', description: "only by the command: the running job of the process beside it"}
        last_try: {$ref: '#/components/schemas/UndoneMessage', description: "what the process knows of a message that did not succeed when it was last tried"}
    Undone:
      type: object
      required: [queue, posts_in_flight, waiting, notices, requests, messages, dead_letters_without_id]
      properties:
        queue: {type: string}
        posts_in_flight: {type: integer}
        waiting: {type: integer, description: "deliveries held without a request in flight"}
        notices: {type: array, items: {$ref: '#/components/schemas/Notice'}, description: "the queue's problems, as on the status page"}
        requests: {type: array, items: {$ref: '#/components/schemas/SentRequest'}, description: "sent to the service and not answered yet, the oldest first"}
        messages: {type: array, items: {$ref: '#/components/schemas/UndoneMessage'}, description: "the latest first, 100 at most"}
        process_warnings: {type: array, items: {type: string}, description: "the warnings of /status"}
        setup_warnings: {type: array, items: {type: string}, description: "as in /status"}
        commands: {type: array, items: {type: string}, description: "the shell commands within the notices' remedies"}
        dead_letters_without_id: {type: integer, description: "since the start of the process; they are not among the messages"}
        jobs: {type: array, items: {$ref: '#/components/schemas/Job'}, description: "running jobs, oldest first"}
        consuming: {type: boolean, description: "present while the queue is consumed"}
        messages_ready: {type: integer, description: "messages waiting in RabbitMQ; absent without a count"}
        backlog: {$ref: '#/components/schemas/Backlog'}
        losses: {type: array, items: {type: string}, description: "wait and dead-letter queues that disappeared"}
        dead_letters_waiting: {type: integer, description: "as in QueueStatus"}
    SentRequest:
      type: object
      required: [id, since, attempt]
      properties:
        id: {type: string}
        since: {type: string, format: date-time, description: "when it was sent"}
        attempt: {type: integer, description: "as in Delivery-Attempt"}
        others: {type: integer, description: "further messages in the same batch"}
        routing_key: {type: string, description: "the first; absent for the default exchange and for a batch"}
        type: {type: string, description: "the property, or else a framework's header; absent for a batch"}
    UndoneMessage:
      description: "A message that did not succeed when this process last tried it"
      type: object
      required: [id, at, attempts, why, next]
      properties:
        id: {type: string}
        at: {type: string, format: date-time}
        attempts: {type: integer}
        why: {type: string}
        routing_key: {type: string, description: "the first; absent for the default exchange"}
        type: {type: string, description: "the property, or else a framework's header"}
        response: {type: string, description: "the first line of the service's response, if it had a body"}
        next: {type: [string, "null"], format: date-time, description: "estimated time of the next attempt, including the brake's pause; null for a dead letter"}
    Notice:
      type: object
      required: [name, what, meanwhile, remedy]
      properties:
        name: {type: string}
        what: {type: string}
        meanwhile: {type: string, description: "what happens to the messages"}
        remedy: {type: string, description: "what to do"}
        command: {type: string, description: "a shell command that the remedy introduces"}
        said: {type: string, description: "the error from the broker, store or service"}
        page: {type: string, description: "the page of the manual that explains it"}
        informational: {type: boolean, description: "present if it needs no action"}
        since: {type: string, format: date-time}
    Record:
      description: "What is recorded of one message ID. Times are the store's clock; those that the record does not have are left out"
      type: object
      required: [queue, id, source, key, state, attempts, deferred, unknown, ever_unknown, where]
      properties:
        queue: {type: string}
        id: {type: string}
        source: {type: string, description: "where the ID was found, as in DEDUP_ID_FROM"}
        held_by: {type: string, description: "while it is processing: the replica, as its /status names it"}
        key: {type: string}
        state: {type: string, description: "processing, waiting, done or dead; foreign when the key holds something else"}
        attempts: {type: integer, description: "requests that began or may have begun, deferred and unknown ones included"}
        deferred: {type: integer}
        unknown: {type: integer}
        ever_unknown: {type: boolean}
        where: {type: string, description: "in words: where the message may be, and what comes next"}
        dead_at: {type: string, format: date-time}
        dead_id: {type: string}
        done_at: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: "when it is forgotten, if nothing changes it"}
        first_claimed: {type: string, format: date-time}
        last_outcome: {type: string}
        lease_until: {type: string, format: date-time}
        not_before: {type: string, format: date-time}
        now: {type: string, format: date-time, description: "the store's clock"}
        reason: {type: string, description: "when dead"}
        request_deadline: {type: string, format: date-time}
        status: {type: integer, description: "of the answer, when done"}
        to_do: {type: string, description: "what the operator must do, if anything"}
        store_loss: {type: string, description: "present if the store lost records within DEDUP_RETENTION, so that this one may lack earlier attempts or a success"}
    Forgotten:
      type: object
      required: [forgotten, was, next]
      properties:
        forgotten: {type: boolean}
        was: {$ref: '#/components/schemas/Record', description: "the record that was deleted"}
        next: {type: string, description: "in words: what happens to a duplicate now"}
    RedriveRequest:
      description: "The options of `rabbitonce redrive`, see `rabbitonce help redrive`"
      type: object
      properties:
        body: {type: string, description: "only bodies whose SHA-256 begins with these 12 digits"}
        delete: {type: boolean, description: "delete the dead letters instead"}
        dry_run: {type: boolean, description: "put nothing back"}
        from: {type: string, description: "take the dead letters from this queue, default DEADLETTER_QUEUE"}
        id: {type: array, items: {type: string}, description: "only dead letters with these message IDs"}
        limit: {type: integer, description: "at most that many, 0 is all"}
        rate: {type: number, description: "dead letters per second, by default 100 or for a retry half of what FORWARD_RATE and FORWARD_BATCH allow, 0 as fast as the broker confirms"}
        reason: {type: array, items: {type: string}, description: "only dead letters of these reasons"}
        id_contains: {type: string, description: "only IDs that contain this"}
        routing_key: {type: array, items: {type: string}, description: "only these first routing keys"}
        type: {type: array, items: {type: string}, description: "only these message types"}
        status: {type: array, items: {type: string}, description: "only these HTTP statuses"}
        since: {type: string, description: "a time, or an age such as 90m"}
        until: {type: string, description: "likewise"}
        text: {type: string, description: "in the ID, body, headers or response"}
        group: {type: array, items: {type: string}, description: "only these groups"}
        name: {type: array, items: {type: string}, description: "only dead letters with these names"}
    RedriveEnd:
      description: "The last line of the answer"
      type: object
      required: [summary]
      properties:
        summary: {$ref: '#/components/schemas/RedriveSummary'}
        error: {type: string, description: "why it ended early"}
    RedriveSummary:
      type: object
      required: [queue, dead_letter_queue, dry_run, letters, looked_at, put_back, deleted, by_reason, other_queues, not_selected, died_since, moved_to_end, unknown_outcome, records_expired, by_broker, headers_left_out, ids_not_found]
      properties:
        queue: {type: string}
        dead_letter_queue: {type: string}
        dry_run: {type: boolean}
        letters: {type: integer, description: "that were there at the start"}
        looked_at: {type: integer, description: "of them"}
        put_back: {type: integer, description: "in a dry run, would have been"}
        deleted: {type: integer, description: "in a dry run, would have been"}
        by_reason: {type: object, additionalProperties: {type: integer}}
        other_queues: {type: integer, description: "dead letters that are not this queue's"}
        not_selected: {type: integer, description: "dead letters of this queue that were not asked for"}
        died_since: {type: integer, description: "dead letters that came after the start; they stay"}
        moved_to_end: {type: integer, description: "of the dead letters that stay"}
        unknown_outcome: {type: integer}
        records_expired: {type: integer, description: "of those of unknown outcome"}
        by_broker: {type: integer}
        headers_left_out: {type: integer}
        ids_not_found: {type: array, items: {type: string}}
        held: {type: boolean, description: "another reader holds dead letters, which are left out"}
        warning: {type: string, description: "why the broker may drop a message that is dead-lettered again"}
        error: {type: string}
        left_out: {type: array, items: {$ref: '#/components/schemas/LeftOut'}, description: "of not_selected"}
        unconfirmed: {type: array, items: {$ref: '#/components/schemas/Unconfirmed'}}
    LeftOut:
      description: "Selected dead letters whose work may be done, see docs/3-run/dead-letters.md#what-a-retry-leaves-out"
      type: object
      required: [why, letters, advice]
      properties:
        why: {type: string, description: "unknown-outcome, conflict, conflict-sent, conflict-unknown, old, recent or shared-id"}
        letters: {type: integer}
        advice: {type: string}
        option: {type: string, description: "selects them expressly; missing if only their names do"}
        value: {type: string, description: "of that option; with ORDERING, a reason is a list that also selects the other dead letters"}
    Unconfirmed:
      description: "A dead letter whose confirm or acknowledgement may be lost"
      type: object
      required: [name, id, reason, state]
      properties:
        name: {type: string}
        id: {type: string}
        reason: {type: string}
        state: {type: string, description: "may-be-sent, sent-may-stay or may-be-removed; only sent-may-stay is counted"}
    RetryNow:
      type: object
      required: [queue, brought_forward, deferred, unknown_outcome, others, unread, replicas]
      properties:
        queue: {type: string}
        brought_forward: {type: integer, description: "message IDs in wait queues that are due now"}
        deferred: {type: integer, description: "keep waiting, because the service has deferred them and may have named the time"}
        unknown_outcome: {type: integer, description: "keep waiting, because a request had an unknown outcome"}
        others: {type: integer, description: "have no retry in the store, such as duplicates and messages sent without a claim"}
        unread: {type: integer, description: "because the run has stopped early"}
        replicas: {type: integer, description: "that have ended the brake's pause and the waits inside their process"}
        notes: {type: array, items: {type: string}, description: "replicas that have not, and what keeps the retries from being sent"}
    Level:
      type: object
      required: [level]
      properties:
        level: {type: string, description: "debug, info, warn or error"}
    Error:
      type: object
      required: [error]
      properties:
        error: {type: string}
    Stopping:
      type: object
      required: [stopping]
      properties:
        stopping: {type: boolean}
