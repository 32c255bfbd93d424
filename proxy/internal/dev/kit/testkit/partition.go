package testkit

import "context"

// cutOff is the Erlang expression for CutOff. A wrong cookie for the peers keeps either side from connecting again.
const cutOff = `Peers = nodes(),
	[erlang:set_cookie(Peer, cut_off) || Peer <- Peers],
	[erlang:disconnect_node(Peer) || Peer <- Peers].`

// CutOff separates a node from the other nodes of its cluster until it restarts. Its clients stay connected.
func (b *Broker) CutOff(ctx context.Context) error {
	_, err := b.Ctl(ctx, "eval", cutOff)
	return err
}
