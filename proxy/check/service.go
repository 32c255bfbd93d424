package check

import (
	"context"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline"
)

// DryHeader marks the dry request, so that a service can answer it without side effects.
const DryHeader = "Rabbitonce-Dry-Run"

// checkService probes the service as the process does before it consumes, and sends the dry request if there is one.
func checkService(ctx context.Context, q config.Queue, o Options) []finding {
	subject := about("service of " + q.Name)
	if o.dryRequest {
		q.Forward.Headers += "\n" + DryHeader + ": true"
	}
	client, err := forward.New(q.Forward, q.Name)
	if err != nil {
		return []finding{subject.info(invalidConfig)}
	}
	defer client.Close()
	if err := client.Probe(ctx); err != nil {
		return []finding{subject.fail(err.Error(), "start the service, or correct FORWARD_URL and FORWARD_HEALTH_PATH")}
	}
	if err := client.ProbeLookup(ctx, pipeline.UnknownID()); err != nil {
		return []finding{subject.fail(err.Error(), "the queue is not consumed until the service answers 404 for an unknown ID")}
	}
	ready := subject.ok("%s accepts connections (--dry-request tests the path, FORWARD_HEALTH_PATH tests readiness)", client.Target())
	if q.Forward.HealthPath != "" {
		ready = subject.ok("%s answers at %s", client.Target(), q.Forward.HealthPath)
	}
	if !o.dryRequest {
		return []finding{ready}
	}
	return []finding{ready, sendDryRequest(ctx, subject, client, q.Name, o.dryBody)}
}

// sendDryRequest POSTs body and reports what the response would mean for a real message.
func sendDryRequest(ctx context.Context, subject about, client *forward.Client, queue string, body []byte) finding {
	res := client.Post(ctx, &forward.Request{
		Queue: queue, RoutingKey: queue, Attempt: 1, Body: body,
		MessageID: "rabbitonce-check", IdempotencyKey: "rabbitonce-check-" + dedup.NewDeadID(),
	})
	result := fmt.Sprintf("the dry request was answered %d", res.Status)
	if res.Status == 0 {
		result = "the dry request got no answer: " + answer.ErrText(res.Err)
	}
	const orRemap = ", or change the meaning of this status with FORWARD_STATUS_*"
	switch res.Outcome {
	case forward.Done:
		return subject.ok("%s: a message would succeed", result)
	case forward.Defer:
		return subject.warn(result+": a message would be retried later", "wait until the service is ready"+orRemap)
	case forward.Fail:
		return subject.fail(result+": a message would be retried, and dead-lettered after RETRY_MAX_ATTEMPTS",
			"check the path of FORWARD_URL and the credentials"+orRemap)
	case forward.Reject:
		return subject.fail(result+": a message would be dead-lettered at once", "send a body that the service accepts"+orRemap)
	case forward.Unknown:
		return subject.fail(result+": the outcome of a message would be unknown", "check that the service answers within FORWARD_TIMEOUT")
	}
	return subject.fail(result, "start the service, or correct FORWARD_URL")
}
