package transport

// Releases up to 2a4c054 greet with a proof that lets any recipient test guesses of the secret quickly. For a rolling
// upgrade, both kinds of nodes must form one cluster. So a node accepts the earlier greeting, but only from a peer
// whose own listener has just shown that it runs such a release and knows the secret. Anyone who reaches that peer can
// get such a proof there anyway. Without such a peer, no proof is given out.

// isEarlier reports whether node runs an earlier release: there is an open connection to it that it accepted with that
// release's handshake and a valid proof of the shared secret.
func (m *Mesh) isEarlier(node int32) bool {
	p := m.Peer(node)
	return p != nil && (p.links[control].isEarlier() || p.links[data].isEarlier())
}

func (l *link) isEarlier() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn != nil && l.earlier
}

// logEarlier records whether the peer runs an earlier release, and logs a message when that changes.
func (p *Peer) logEarlier(earlier bool) {
	if p.earlier.Swap(earlier) == earlier {
		return
	}
	if earlier {
		p.mesh.cfg.Logger.Warn("a broker runs an earlier release: until it is upgraded, whoever reaches the brokers' "+
			"listener can test guesses of the password in sasl.jaas.config", "peer", p.node, "address", p.address)
	} else {
		p.mesh.cfg.Logger.Info("a broker was upgraded: its password is safe from guesses", "peer", p.node)
	}
}
