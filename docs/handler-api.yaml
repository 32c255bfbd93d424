openapi: 3.1.0
info:
  title: rabbitonce, requests to your service
  version: 0.14.0
  license: {name: Apache 2.0, identifier: Apache-2.0}
  description: >-
    Your service implements this API, and rabbitonce calls it. The paths are examples: each operation names the setting
    that holds its URL. FORWARD_HEADERS adds headers of your own. Later versions can add headers and fields.
    Without a health path, rabbitonce can also send the method PROBE to a missing path; see docs/4-options/proxies.md#outages.
servers:
  - {url: "http://localhost:8080"}
security:
  - {}
  - login: []
  - session: []
paths:
  /messages:
    post:
      summary: "Process one message (FORWARD_URL)"
      operationId: processMessage
      description: >-
        The RabbitMQ- headers carry the message's origin and its AMQP properties. They and the key are percent-encoded,
        and omitted if empty. A message header whose name has at most 48 letters, digits and hyphens arrives as
        RabbitMQ-Header-NAME. The statuses have these meanings by default; see docs/5-reference/http.md#your-answer-decides.
        A request with a JSON body asks for JSON in Accept; see docs/5-reference/http.md#the-request.
        FORWARD_METHOD can replace POST with PUT, PATCH or DELETE. With FORWARD_DONE_TEXT, a success needs that text in
        the body of a 2xx, or in the Location of a redirect that FORWARD_STATUS_DONE lists; otherwise the outcome is unknown.
        With an inbox (retry or table) or long work, 409 is a deferral, and 302, 303, 408, 500, 501 and 505-599 are failures.
        Unless FORWARD_ON_UNKNOWN is retry, a failure or deferral that comes late is unknown too, and so is a web server's
        own page for 500. Under every policy, so is a 200 that looks like a web page or an error.
      x-header-prefix: RabbitMQ-Header-
      parameters:
        - name: Idempotency-Key
          in: header
          schema: {type: string, maxLength: 1026}
          description: "the message ID, if there is one; store it with RabbitMQ-Queue in the work's transaction"
        - name: Delivery-Attempt
          in: header
          required: true
          schema: {type: integer, minimum: 1}
          description: "the request's number; deferred requests count too"
        - name: Delivery-Outcome-Unknown
          in: header
          schema: {type: boolean}
          description: "true if an earlier request may have succeeded"
        - name: Delivery-Report
          in: header
          schema: {type: string, format: uri}
          description: "only with FORWARD_WORK_MAX: the secret URL for reports, see sidecar-api.yaml"
        - $ref: '#/components/parameters/Deadline'
        - $ref: '#/components/parameters/Queue'
        - {name: RabbitMQ-Exchange, in: header, schema: {type: string}}
        - {name: RabbitMQ-Routing-Key, in: header, schema: {type: string}}
        - {name: RabbitMQ-Message-Id, in: header, schema: {type: string}}
        - {name: RabbitMQ-Correlation-Id, in: header, schema: {type: string}}
        - {name: RabbitMQ-Type, in: header, schema: {type: string}}
        - {name: RabbitMQ-App-Id, in: header, schema: {type: string}}
        - name: RabbitMQ-Reply-To
          in: header
          schema: {type: string}
          description: "a caller waits; if REPLY_TO lists this queue, the answer becomes its reply"
        - {name: RabbitMQ-Content-Encoding, in: header, schema: {type: string}}
        - {name: RabbitMQ-Priority, in: header, schema: {type: integer, minimum: 1, maximum: 255}}
        - {name: RabbitMQ-Redelivered, in: header, schema: {type: boolean}}
        - {name: RabbitMQ-Timestamp, in: header, schema: {type: string, format: date-time}}
        - name: RabbitMQ-Headers
          in: header
          schema: {type: string}
          description: "the message headers with other names, as a JSON object; decode it before you parse it"
        - name: Content-Encoding
          in: header
          schema: {type: string}
          description: "gzip, deflate, br, zstd or identity; rabbitonce does not decompress the body"
        - {name: traceparent, in: header, schema: {type: string}}
        - {name: tracestate, in: header, schema: {type: string}}
        - {name: baggage, in: header, schema: {type: string}}
      requestBody:
        description: "the message's body, the part that FORWARD_BODY selects, or the form, JSON or XML that its template or jq program builds"
        content:
          "*/*": {}
      responses:
        "2XX": {$ref: '#/components/responses/Done'}
        "425": {$ref: '#/components/responses/Defer'}
        "429": {$ref: '#/components/responses/Defer'}
        "503": {$ref: '#/components/responses/Defer'}
        "302": {$ref: '#/components/responses/Unknown'}
        "303": {$ref: '#/components/responses/Unknown'}
        "3XX": {$ref: '#/components/responses/Fail'}
        "401": {$ref: '#/components/responses/Fail'}
        "403": {$ref: '#/components/responses/Fail'}
        "404": {$ref: '#/components/responses/Fail'}
        "405": {$ref: '#/components/responses/Fail'}
        "406": {$ref: '#/components/responses/Unknown'}
        "408": {$ref: '#/components/responses/Unknown'}
        "421": {$ref: '#/components/responses/Fail'}
        "5XX": {$ref: '#/components/responses/Unknown'}
        "4XX": {$ref: '#/components/responses/Reject'}
        "499": {$ref: '#/components/responses/Unknown'}
        default: {$ref: '#/components/responses/Unknown'}
  /batches:
    post:
      summary: "Process a list of messages (FORWARD_URL, with FORWARD_BATCH)"
      operationId: processBatch
      description: >-
        Once you have committed any work, never answer with Delivery-Action or 413. For a batch of one message, an error
        means the same as in processMessage. See docs/4-options/batches.md.
      parameters:
        - name: Delivery-Batch
          in: header
          required: true
          schema: {type: integer, minimum: 1, maximum: 1000}
          description: "the number of messages; answer 503 if the header is missing"
        - $ref: '#/components/parameters/Deadline'
        - $ref: '#/components/parameters/Queue'
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: array, minItems: 1, maxItems: 1000, items: {$ref: '#/components/schemas/Message'}}
      responses:
        "2XX":
          description: "one outcome for each key, after the commit, in at most 1 MiB; an unlisted key is unknown"
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/Outcome'}}
        "413":
          description: "nothing was done: the messages are sent again at once, one by one"
        default:
          description: "without Delivery-Action, the outcome of every message is unknown, even after 429 or 503"
          headers:
            Delivery-Action:
              description: "nothing was done: defer postpones all messages, and fail and reject act like 413"
              schema: {type: string, enum: [defer, fail, reject]}
            Retry-After: {$ref: '#/components/headers/RetryAfter'}
  /messages/{id}:
    get:
      summary: "Say whether a message's work was done (FORWARD_LOOKUP_URL, with FORWARD_ON_UNKNOWN=lookup)"
      operationId: lookUp
      description: >-
        Sent after an unknown outcome. Answer within 10 seconds. rabbitonce also looks up made-up IDs, which must get
        404. With FORWARD_LOOKUP_TEXT, the body decides instead of the status. FORWARD_LOOKUP_BODY makes that search a
        POST of your own format, with FORWARD_LOOKUP_HEADERS. See docs/4-options/lookup.md.
      parameters:
        - name: id
          in: path
          required: true
          schema: {type: string}
          description: "the Idempotency-Key"
        - $ref: '#/components/parameters/Queue'
      responses:
        "2XX":
          description: "done: the message is acknowledged"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
        "404":
          description: "neither done nor in progress: the message is sent again, without Delivery-Outcome-Unknown"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
        "409":
          description: "in progress: rabbitonce asks again"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
        default:
          description: "inconclusive: rabbitonce asks again, and dead-letters the message after RETRY_MAX_AGE"
  /health:
    get:
      summary: "Say whether the service is up (FORWARD_HEALTH_PATH)"
      operationId: checkHealth
      description: >-
        Answer within 3 seconds. Also sent after a rejection, which does not count if the answer here is a redirect, 400,
        401 or 403. With FORWARD_LOGIN_URL, it must fail for a made-up session. With the value lookup, the search is sent
        instead. See docs/5-reference/http.md#the-health-path.
      parameters:
        - $ref: '#/components/parameters/Queue'
      responses:
        "2XX":
          description: "up, unless FORWARD_HEALTH_STATUS lists other statuses"
          headers:
            Cache-Control: {$ref: '#/components/headers/NoStore'}
        default:
          description: "down: the queue waits"
components:
  securitySchemes:
    login: {type: http, scheme: basic, description: "from a login in the URL"}
    session:
      type: http
      scheme: bearer
      description: "from FORWARD_LOGIN_URL; it can also be another header, or cookies. See docs/5-reference/login.md."
  parameters:
    Deadline:
      name: Delivery-Deadline
      in: header
      required: true
      schema: {type: string, format: date-time}
      description: "when rabbitonce stops waiting for the answer"
    Queue: {name: RabbitMQ-Queue, in: header, required: true, schema: {type: string}}
  headers:
    Action:
      description: >-
        Overrides the status. With accepted, the message becomes a job, which reports its outcome to Delivery-Report.
        Avoid done: frameworks keep the header when an exception follows.
      schema: {type: string, enum: [done, defer, fail, reject, accepted]}
    RetryAfter:
      description: "how long to defer: seconds or an HTTP date, at most an hour"
      schema: {type: string}
    NoStore:
      description: "send no-store, so that no cache answers for your service"
      schema: {type: string}
  responses:
    Done:
      description: >-
        done: the message is acknowledged. Answer 204, and only after the commit. With REPLY_TO, any other 2xx becomes the
        reply to a message that has RabbitMQ-Reply-To: answer 201. RabbitMQ- headers then set the reply's properties, as
        in sidecar-api.yaml. See docs/2-adopt/replies.md.
      headers:
        Delivery-Action: {$ref: '#/components/headers/Action'}
        RabbitMQ-Type:
          description: "the reply's type"
          schema: {type: string}
        RabbitMQ-Headers:
          description: "the reply's headers, as a percent-encoded JSON object"
          schema: {type: string}
      content:
        "*/*": {}
    Defer:
      description: "defer: the message is retried later, without using up an attempt"
      headers:
        Delivery-Action: {$ref: '#/components/headers/Action'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
    Fail:
      description: "fail: the message is retried, and finally dead-lettered. Redirects are not followed. A 403 with Retry-After is deferred instead"
      headers:
        Delivery-Action: {$ref: '#/components/headers/Action'}
    Reject:
      description: "reject: the message is dead-lettered at once. A 413 with Retry-After is deferred instead"
      headers:
        Delivery-Action: {$ref: '#/components/headers/Action'}
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
    Unknown:
      description: "unknown: the work may have happened. By default the message becomes a dead letter. With FORWARD_ON_UNKNOWN=retry it is sent again after Delivery-Deadline"
      headers:
        Delivery-Action: {$ref: '#/components/headers/Action'}
  schemas:
    Message:
      description: "One message of a batch, with either body or body_base64. Empty properties are omitted"
      type: object
      required: [key, attempt, unknown]
      properties:
        key: {type: [string, "null"], maxLength: 512, description: "as in Idempotency-Key; null without an ID"}
        attempt: {type: integer, minimum: 1, description: "as in Delivery-Attempt"}
        unknown: {type: boolean, description: "as in Delivery-Outcome-Unknown"}
        body: {type: string, description: "a string, even if the body is JSON"}
        body_base64: {type: string, contentEncoding: base64, description: "a body that is not UTF-8"}
        exchange: {type: string}
        routing_key: {type: string}
        message_id: {type: string}
        correlation_id: {type: string}
        type: {type: string}
        app_id: {type: string}
        reply_to: {type: string}
        content_type: {type: string}
        content_encoding: {type: string}
        timestamp: {type: string, format: date-time}
        priority: {type: integer, minimum: 1, maximum: 255}
        redelivered: {type: boolean}
        headers: {type: object, additionalProperties: true}
    Outcome:
      type: object
      required: [key, outcome]
      properties:
        key: {type: [string, "null"], description: "the message's key, unchanged"}
        outcome: {type: string, enum: [done, defer, fail, reject]}
        error: {type: string, description: "the cause, for the dead letter"}
