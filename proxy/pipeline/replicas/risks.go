package replicas

import (
	"context"
	"fmt"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
)

// risks are what the broker can do to a queue that is not consumed.
type risks struct {
	losses   []string // messages can be deleted although the paused replicas keep running
	cautions []string
}

// readRisks asks the broker about the queue. What cannot be read becomes a caution, because a pause must also be
// possible while the broker is down.
func (o *Operator) readRisks(ctx context.Context) risks {
	verdict, known, unread := o.judge(ctx)

	isQuorum := known.Queues[o.queue.Name].Type == broker.TypeQuorum
	expiresDespiteReplicas := isQuorum && verdict.Source.Refresh(known.Version) == policy.RefreshIfEmpty

	found := risksOf(verdict, o.queue.Name, expiresDespiteReplicas)
	found.cautions = append(found.cautions, unread...)
	return found
}

// Deletions describes the TTL and the length limits by which the queue deletes messages, as far as they can be read.
// If RABBITMQ_MANAGEMENT_URL names the API, a failure to read them counts as one.
func (o *Operator) Deletions(ctx context.Context) (deletions []string) {
	verdict, known, unread := o.judge(ctx)
	if known.HasAPI {
		deletions = unread
	}

	for _, danger := range verdict.Dangers {
		if danger.Queue == o.queue.Name && deletesMessages(danger.Key) {
			deletions = append(deletions, danger.What)
		}
	}
	return deletions
}

// deletesMessages reports whether a danger with this key deletes messages that stay in their queue.
func deletesMessages(key string) bool {
	return key == "message-ttl" || key == "max-length" || key == "max-length-bytes"
}

// judge reads the queue's arguments and policies. The cautions say what could not be read.
func (o *Operator) judge(ctx context.Context) (verdict *policy.Verdict, known policy.Broker, cautions []string) {
	const unchecked = "the queue's %s could not be checked for a TTL or a length limit: %v"

	policies, err := o.readPolicies(ctx)
	if err != nil {
		cautions = append(cautions, fmt.Sprintf(unchecked, "policies", err))
	}

	known = policy.Broker{Vhost: o.cfg.Vhost(), HasAPI: o.cfg.ManagementURL != ""}
	err = o.withBroker(ctx, func(_ context.Context, conn *broker.Connection) error {
		declared, err := policy.ReadDeclared(conn, o.queue.Name)
		declared.TargetMissing = policy.ProbeTarget(conn, declared.Declaration) == policy.No

		known.Version = broker.VersionNumber(broker.ServerVersion(conn))
		known.Queues = map[string]policy.Declared{o.queue.Name: declared}
		return err
	})
	if err != nil && !policies.Knows(o.queue.Name) {
		cautions = append(cautions, fmt.Sprintf(unchecked, "arguments", err))
	}

	return policy.Judge(policies, o.queue, known), known, cautions
}

func (o *Operator) readPolicies(ctx context.Context) (*policy.Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	return policy.Read(ctx, o.cfg)
}

// risksOf picks the dangers that a pause makes worse. expiresDespiteReplicas says that paused replicas cannot keep the
// queue from expiring.
func risksOf(verdict *policy.Verdict, queue string, expiresDespiteReplicas bool) risks {
	var found risks
	for _, danger := range verdict.Dangers {
		if danger.Queue != queue {
			continue
		}

		expires := danger.Key == "expires"

		switch {
		case deletesMessages(danger.Key), expires && expiresDespiteReplicas:
			found.losses = append(found.losses, danger.Error())
		case expires, danger.Key == "auto-delete":
			found.cautions = append(found.cautions, danger.What+". Do not scale to zero during the pause")
		}
	}

	limits := verdict.Source
	hasLimit := limits.MessageTTL != policy.Never || limits.MaxLength != policy.NoLimit || limits.MaxBytes != policy.NoLimit
	if hasLimit && len(found.losses) == 0 {
		found.cautions = append(found.cautions,
			"the queue has a TTL or a length limit, so the broker can dead-letter messages during the pause")
	}
	return found
}
