package fakebroker

import "slices"

// binding leads from a direct or fanout exchange to a queue.
type binding struct{ exchange, key, queue string }

// DeclareExchange makes sure that an exchange is there. Its kind is direct or fanout.
func (b *Broker) DeclareExchange(name, kind string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.exchanges[name] = kind
}

// Bind binds a queue to an exchange, until the queue is deleted.
func (b *Broker) Bind(exchange, key, queue string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bind(binding{exchange, key, queue})
}

func (b *Broker) bind(to binding) {
	if !slices.Contains(b.bindings, to) {
		b.bindings = append(b.bindings, to)
	}
}

func (b *Broker) unbind(queue string) {
	b.bindings = slices.DeleteFunc(b.bindings, func(to binding) bool { return to.queue == queue })
}

func (b *Broker) checkExchange(name string) error {
	if name != "" && b.exchanges[name] == "" {
		return soft(codeNotFound, "NOT_FOUND - no exchange '%s' in vhost '/'", name)
	}
	return nil
}

// route returns the queues that get a message with these routing keys.
func (b *Broker) route(exchange string, keys ...string) (targets []*queue) {
	names := keys
	if exchange != "" {
		names = nil
		for _, to := range b.bindings {
			if to.exchange == exchange && (b.exchanges[exchange] == "fanout" || slices.Contains(keys, to.key)) {
				names = append(names, to.queue)
			}
		}
	}
	for _, name := range names {
		if q := b.queues[name]; q != nil && !slices.Contains(targets, q) {
			targets = append(targets, q)
		}
	}
	return targets
}

func (ch *channel) declareExchange(d *decoder) error {
	d.short()
	b, name, kind, passive := ch.conn.broker, d.shortstr(), d.shortstr(), d.octet()&1 != 0
	switch {
	case passive:
	case kind != "direct" && kind != "fanout":
		return hard(codeNotImplemented, "NOT_IMPLEMENTED - exchange type %s", kind)
	default:
		b.exchanges[name] = kind
	}
	if err := b.checkExchange(name); err != nil {
		return err
	}
	ch.send(exchangeDeclareOK, nil)
	return nil
}

func (ch *channel) bind(d *decoder) error {
	d.short()
	b, to := ch.conn.broker, binding{queue: d.shortstr(), exchange: d.shortstr(), key: d.shortstr()}
	if err := b.checkExchange(to.exchange); err != nil {
		return err
	}
	if b.queues[to.queue] == nil {
		return noQueue(to.queue)
	}
	b.bind(to)
	ch.send(queueBindOK, nil)
	return nil
}
