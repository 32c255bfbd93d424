openapi: 3.1.0
info:
  title: rabbitonce, publishing and reports of long work
  version: 0.14.0
  license: {name: Apache 2.0, identifier: Apache-2.0}
  description: "Your service calls this API on SIDECAR_ADDR. Later versions can add headers and fields."
servers:
  - {url: "http://127.0.0.1:8087"}
paths:
  /publish/{exchange}/{routing_key}:
    post:
      summary: "Publish a persistent message"
      operationId: publish
      description: >-
        After a 5xx or no answer, send the same key and body again. After a 4xx, correct the cause first.
        The RabbitMQ- headers set the AMQP properties of the same names, and RabbitMQ-Header-NAME sets a text header.
        Percent-encode their values and the key. Each error lists its reasons; see docs/4-options/publishing.md#answers.
      x-header-prefix: RabbitMQ-Header-
      security:
        - {}
        - token: []
      parameters:
        - name: exchange
          in: path
          required: true
          schema: {type: string}
          description: "an exchange of PUBLISH_TO; amq.default routes to the queue that the routing key names"
        - name: routing_key
          in: path
          required: true
          schema: {type: string}
          description: "for an empty routing key, leave this segment empty or omit it"
        - name: unrouted
          in: query
          schema: {type: string, enum: [ok]}
          description: "answer 200 instead of 422 if no queue takes the message"
        - name: Idempotency-Key
          in: header
          schema: {type: string}
          description: "the message ID; required without RabbitMQ-Message-Id or PUBLISH_ON_MISSING_KEY=generate"
        - name: RabbitMQ-Message-Id
          in: header
          schema: {type: string}
          description: "the message ID if there is no key; ignored with PUBLISH_ON_MISSING_KEY=generate"
        - {name: RabbitMQ-Correlation-Id, in: header, schema: {type: string}}
        - {name: RabbitMQ-Type, in: header, schema: {type: string}}
        - {name: RabbitMQ-App-Id, in: header, schema: {type: string}}
        - {name: RabbitMQ-Reply-To, in: header, schema: {type: string}}
        - {name: RabbitMQ-Content-Encoding, in: header, schema: {type: string}}
        - {name: RabbitMQ-Priority, in: header, schema: {type: integer, minimum: 0, maximum: 255}}
        - name: RabbitMQ-Expiration
          in: header
          schema: {type: integer, format: int64, minimum: 0, maximum: 315360000000}
          description: "milliseconds"
        - name: RabbitMQ-Timestamp
          in: header
          schema: {type: string}
          description: "RFC 3339, or seconds since 1970"
        - name: RabbitMQ-Headers
          in: header
          schema: {type: string}
          description: "a JSON object, for headers with exact names and types"
        - {name: Content-Encoding, in: header, schema: {type: string}}
        - {name: traceparent, in: header, schema: {type: string}}
        - {name: tracestate, in: header, schema: {type: string}}
        - {name: baggage, in: header, schema: {type: string}}
      requestBody:
        description: "published unchanged, with its Content-Type; at most PUBLISH_MAX_BODY bytes"
        content:
          "*/*": {}
      responses:
        "200":
          description: "the broker has confirmed the message"
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Published'}
        "400":
          description: "a mistake in the request: invalid, missing-key"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "401":
          description: "PUBLISH_TOKEN is missing or wrong: token"
          headers:
            WWW-Authenticate: {required: true, schema: {type: string}}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "403":
          description: "not permitted: access-refused, not-allowed, web-page"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "404":
          description: "the exchange is missing: no-exchange"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "405":
          description: "not a POST: method"
          headers:
            Allow: {required: true, schema: {type: string, enum: [POST]}}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "413":
          description: "the body exceeds a limit: too-large"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "422":
          description: "no queue took the message: unrouted, unrouted-copy, unrouted-delayed"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "503":
          description: "send it again: broker-away, broker-blocked, nacked, no-room, slow-body"
          headers:
            Retry-After: {required: true, schema: {type: integer}, description: "seconds"}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
        "504":
          description: "sent but not confirmed, so send it again: no-confirm"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/PublishProblem'}
  /reports/{attempt}/{word}:
    post:
      summary: "Report on a job"
      operationId: report
      description: "Append the word to the URL in the request's Delivery-Report header. See docs/4-options/long-work.md."
      security: []
      parameters:
        - name: attempt
          in: path
          required: true
          schema: {type: string}
          description: "the last segment of Delivery-Report; it is the report's credential"
        - name: word
          in: path
          required: true
          schema: {type: string, enum: [working, done, fail, reject, defer]}
          description: "send working at least twice per FORWARD_SILENCE; any other word is the job's outcome"
        - name: Retry-After
          in: header
          schema: {type: string}
          description: "with defer: seconds or an HTTP date"
      requestBody:
        description: "the cause of a failure; the first KiB is kept for the dead letter"
        content:
          "*/*": {}
      responses:
        "204":
          description: "recorded, or a repeated done or reject"
        "400":
          description: "an unknown word"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        "404":
          description: "not a Delivery-Report of a queue with long work in this process"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        "405":
          description: "not a POST"
          headers:
            Allow: {required: true, schema: {type: string, enum: [POST]}}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        "409":
          description: "stop the job: the message is done, a newer attempt has started, or the table is being checked"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        "410":
          description: "stop the job: this attempt has ended or timed out"
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        "503":
          description: "continue the job, and report again"
          headers:
            Retry-After: {required: true, schema: {type: integer}, description: "seconds"}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "PUBLISH_TOKEN, needed where it is set"}
  schemas:
    Published:
      type: object
      required: [message_id, routed]
      properties:
        message_id: {type: string}
        routed: {type: boolean, description: "a queue took the message; false only with unrouted=ok"}
    Problem:
      description: "An error, as in RFC 9457"
      type: object
      required: [title, status, detail]
      properties:
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
    PublishProblem:
      description: "A Problem that also says what became of the message"
      type: object
      required: [title, status, detail, reason, published]
      properties:
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        reason: {type: string, description: "one of those that the status lists"}
        published: {type: string, enum: ["no", unknown], description: "whether this request published the message"}
        message_id: {type: string, description: "only if published is unknown: the key with which to send it again"}
