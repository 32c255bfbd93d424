-- PostgreSQL
CREATE TABLE processed_messages (
    message_id    text NOT NULL,
    consumer_name text NOT NULL,
    processed_at  timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (message_id, consumer_name)
);
