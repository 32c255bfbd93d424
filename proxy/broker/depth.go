package broker

import "context"

// QueueDepths returns how many messages are ready in each queue, omitting queues that it could not read before ctx ended.
//
// It declares passively, which the read permission of a consumer allows. It uses a connection of its own, because the broker
// answers some refusals, such as a channel limit, by closing the connection.
func (b *Broker) QueueDepths(ctx context.Context, queues []string) map[string]int {
	conn, err := b.Dial(ctx, "status")
	if err != nil {
		return nil
	}
	defer Disconnect(conn)
	stop := context.AfterFunc(ctx, func() { Disconnect(conn) })
	defer stop()

	depths := make(map[string]int, len(queues))
	for _, queue := range queues {
		_ = WithChannel(conn, func(ch *Channel) error { // the queue's consumer reports what is wrong with it
			declared, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
			if err == nil {
				depths[queue] = declared.Messages
			}
			return err
		})
	}
	return depths
}
