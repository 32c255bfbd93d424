// Package advice recommends a DEDUP_ID_FROM from the messages that a queue receives in observe mode.
//
// A place is a property, header or JSON field that could hold an ID, written as in DEDUP_ID_FROM. The [Learner] counts
// how the values of each place repeat. Wrong advice would make rabbitonce skip real work, so any doubt results in
// [Undecided]. Counters and ordinary body fields therefore stay undecided even where they are right. No confidence is
// shown, because users would act on a percentage.
//
// Places are message_id, correlation_id, headers, and the fields of a JSON body up to 64 KiB, four levels deep, without
// lists. A header or field that fewer than half of the messages have is not listed, because its name may be data.
// A field that is named like an ID is also tried together with the routing key, and with the type.
// Redeliveries, retries and redriven messages are ignored, because they say nothing about the publisher.
//
// A place is recommended only if it is meant for message IDs: message_id, a header like x-message-id, or the id of a
// CloudEvent, Celery task or Laravel job. Its values need at least 19 letters and digits, without words or values from
// elsewhere in the message. They must match contents (body, exchange, routing key, type and type-like headers) one to
// one. Repeats may be scheduled work if they exceed a tenth of the messages, or if one comes more than 5 times or after
// 5 minutes.
//
// Celery and Rebus publish their own retries under the first attempt's ID. For their messages, the only candidate is the
// setting that joins the ID with their counters, and the counters are part of the content.
//
// Duplicates are found at least 2,500 messages back. A permanent sample of 1,000 values a place finds counters that
// restart.
//
// A shovel changes a message's routing key, so a shovelled message and its resend count as different content until the
// process restarts.
package advice
