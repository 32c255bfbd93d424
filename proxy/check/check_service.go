package check

import (
	"context"
	"fmt"
	"os"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline"
)

// dryHeader marks the request of a check, so that a service can answer it without working.
const DryHeader = "Rabbitonce-Dry-Run"

// dryRequest is what a check POSTs, if anything: no request is harmless to every service, so a person has to ask for it.
type DryRequest struct {
	asked bool
	body  []byte
}

// set implements a flag.
func (d *DryRequest) Set(value string) error {
	d.asked, d.body = true, []byte(value)
	if file, ok := strings.CutPrefix(value, "@"); ok {
		var err error
		if d.body, err = os.ReadFile(file); err != nil {
			return fmt.Errorf("read the body: %w", err)
		}
	}
	return nil
}

// Services asks each queue's service whether it is ready, as is done before a queue is consumed, and sends the dry request.
func Services(ctx context.Context, cfg *config.Config, dry DryRequest) []Finding {
	var checks []func() []Finding
	for _, q := range cfg.Queues {
		checks = append(checks, func() []Finding { return checkService(ctx, q, dry) })
	}
	return InParallel(checks...)
}

func checkService(ctx context.Context, q config.Queue, dry DryRequest) []Finding {
	subject := about("service of " + q.Name)
	if dry.asked {
		q.Forward.Headers += "\n" + DryHeader + ": true"
	}
	client, err := forward.New(q.Forward, q.Name)
	if err != nil {
		return []Finding{subject.info("not looked at: the configuration is wrong")}
	}
	defer client.Close()
	ready := subject.ok("%s takes connections (not tried: the path, which --dry-request does, and whether it is ready, which FORWARD_HEALTH_PATH would ask)", client.Target())
	if q.Forward.HealthPath != "" {
		ready = subject.ok("%s answers under %s", client.Target(), q.Forward.HealthPath)
	}
	if err := client.Probe(ctx); err != nil {
		return []Finding{subject.fail(err.Error(), "is it up, and are FORWARD_URL and FORWARD_HEALTH_PATH right?")}
	}
	if err := client.ProbeLookup(ctx, pipeline.UnknownID()); err != nil {
		return []Finding{subject.fail(err.Error(), "until an ID that the service does not know is answered 404, the queue is not consumed")}
	}
	if !dry.asked {
		return []Finding{ready}
	}
	return []Finding{ready, sendDry(ctx, subject, client, q.Name, dry.body)}
}

// sendDry POSTs the dry request and says what would become of a message that is answered so.
func sendDry(ctx context.Context, subject about, client *forward.Client, queue string, body []byte) Finding {
	res := client.Post(ctx, &forward.Request{
		Queue: queue, RoutingKey: queue, IdempotencyKey: "rabbitonce-check-" + dedup.NewDeadID(), MessageID: "rabbitonce-check", Attempt: 1, Body: body,
	})
	answer := fmt.Sprintf("the dry request was answered %d", res.Status)
	if res.Status == 0 {
		answer = "the dry request has no answer: " + answerpkg.ErrText(res.Err)
	}
	switch res.Outcome {
	case forward.Done:
		return subject.ok("%s: a message would be done", answer)
	case forward.Defer:
		return subject.warn(answer+": a message would be tried again later", "wait until the service is ready; if it never answers otherwise, FORWARD_STATUS_* say what a status means")
	case forward.Fail:
		return subject.fail(answer+": a message would be tried again, and go to the dead letters after RETRY_MAX_ATTEMPTS", "are the path of FORWARD_URL and the login right? FORWARD_STATUS_* say what a status means")
	case forward.Reject:
		return subject.fail(answer+": a message would go to the dead letters at once", "is the body one that the service takes? FORWARD_STATUS_* say what a status means")
	case forward.Unknown:
		return subject.fail(answer+": the outcome of a message would be unknown", "is the service quicker than FORWARD_TIMEOUT?")
	}
	return subject.fail(answer, "is it up, and is FORWARD_URL right?")
}
