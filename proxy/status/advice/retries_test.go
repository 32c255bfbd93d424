package advice

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rabbitonce/dedup/id"
)

// retryingPublisher builds the messages of a framework that publishes a retry under the first attempt's ID.
type retryingPublisher struct {
	name    string
	setting string
	message func(messageID string, order, retries int) id.Envelope
}

func retryingPublishers() []retryingPublisher {
	const celerySetting = "header:id+header:retries+header:replaced_task_nesting,header:id+header:retries"

	return []retryingPublisher{
		{"Celery", celerySetting, celeryTask},
		{"Celery", celerySetting, func(messageID string, order, retries int) id.Envelope {
			e := celeryTask(messageID, order, retries)
			e.CorrelationID = uuid("request", order)
			e.Headers["replaced_task_nesting"] = int32(0)
			return e
		}},
		{"Celery", "json:/id+json:/retries", func(messageID string, order, retries int) id.Envelope {
			body := fmt.Appendf(nil, `{"task":"shop.charge","id":%q,"args":[%d],"retries":%d}`, messageID, order, retries)
			return id.Envelope{CorrelationID: messageID, Body: body}
		}},
		{"Rebus", "message-id+header:rbs2-defer-count,message-id", func(messageID string, order, retries int) id.Envelope {
			headers := map[string]any{"rbs2-msg-id": []byte(messageID), "rbs2-corr-id": []byte(messageID)}
			if retries > 0 {
				headers["rbs2-defer-count"] = fmt.Append(nil, retries)
			}
			return id.Envelope{MessageID: messageID, CorrelationID: messageID, Headers: headers, Body: fmt.Append(nil, order)}
		}},
	}
}

func celeryTask(messageID string, order, retries int) id.Envelope {
	headers := map[string]any{"task": "shop.charge", "id": messageID, "root_id": messageID, "retries": int32(retries)}
	if retries > 0 {
		headers["parent_id"] = messageID
	}
	return id.Envelope{CorrelationID: messageID, Headers: headers, Body: fmt.Appendf(nil, "[[%d], {}, {}]", order)}
}

// adviceAfter returns the advice under a setting, after enough first attempts and then the further messages.
func (p retryingPublisher) adviceAfter(setting string, further ...id.Envelope) Advice {
	learner := NewLearner(id.ParseSources(setting))
	for order := range minMessages {
		learner.Learn(new(p.message(uuid("1", order), order, 0)))
	}
	for _, e := range further {
		learner.Learn(&e)
	}
	return learner.Advice()
}

func TestAdviceKeepsAFrameworksRetries(t *testing.T) {
	for _, p := range retryingPublishers() {
		if !slices.Contains(documentedSettings(t)[p.name], p.setting) {
			t.Errorf("the manual does not list %s for %s", p.setting, p.name)
		}

		first := uuid("1", 0)
		for name, c := range map[string]struct {
			last   id.Envelope
			want   Verdict
			proven bool
		}{
			"no retry yet":      {p.message(uuid("2", 0), -1, 0), Use, false},
			"a retry":           {p.message(first, 0, 1), Use, false},
			"a duplicate":       {p.message(first, 0, 0), Use, true},
			"a conflict":        {p.message(first, -1, 0), Undecided, false},
			"a short ID":        {p.message("order-17", -1, 0), Undecided, false},
			"another publisher": {id.Envelope{MessageID: uuid("2", 0), CorrelationID: uuid("3", 0)}, Undecided, false},
		} {
			t.Run(p.name+"/"+name, func(t *testing.T) {
				for _, configured := range []string{"correlation-id", p.setting} {
					got := p.adviceAfter(configured, c.last)
					if got.Verdict != c.want || got.Proven != c.proven || (got.Place == p.setting) != (c.want == Use) {
						t.Errorf("%v %q, proven %v: %s", got.Verdict, got.Place, got.Proven, got.Text)
					}

					otherText := strings.ReplaceAll(got.Text, "DEDUP_ID_FROM="+p.setting, "")
					if !strings.Contains(got.Text, p.setting) || strings.Contains(otherText, "DEDUP_ID_FROM=") {
						t.Errorf("want only the setting %s: %s", p.setting, got.Text)
					}
					if strings.Contains(got.Text, "already has") != (configured == p.setting) {
						t.Errorf("with %s: %s", configured, got.Text)
					}
				}
			})
		}
	}
}

// Clients in other languages can omit the counter, and the listed setting then finds no ID.
func TestAdviceOnCeleryTaskWithoutCounter(t *testing.T) {
	task := celeryTask(uuid("2", 0), -1, 0)
	delete(task.Headers, "retries")

	got := retryingPublishers()[0].adviceAfter("header:id", task)
	if got.Verdict != Undecided || !strings.Contains(got.Text, "finds no ID in 1 of") {
		t.Errorf("%v: %s", got.Verdict, got.Text)
	}
}

func TestAdviceOnJobsOfOtherPublishers(t *testing.T) {
	for name, body := range map[string]string{
		"Laravel":    `{"job":"Illuminate\\Queue\\CallQueuedHandler@call","id":%q}`,
		"CloudEvent": `{"specversion":"1.0","task":"charge","id":%q}`,
	} {
		p := retryingPublisher{message: func(messageID string, _, _ int) id.Envelope {
			return id.Envelope{CorrelationID: messageID, Body: fmt.Appendf(nil, body, messageID)}
		}}

		if got := p.adviceAfter("json:/id"); !strings.Contains(got.Text, "json:/id") || strings.Contains(got.Text, "retry") {
			t.Errorf("%s: %s", name, got.Text)
		}
	}
}
