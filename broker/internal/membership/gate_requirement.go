package membership

import "sync"

// A nodeRequirement is a condition that brokers must meet to connect, and that earlier releases did not have. In a data
// directory of such a release it is lenient, until all other brokers have connected and met it. Then it is stored in
// the directory and enforced permanently.
type nodeRequirement struct {
	member *Member
	name   string        // for the log
	store  func(*format) // marks it as required in the format file

	mu      sync.Mutex // guards the fields below
	lenient bool
	met     map[int32]bool // the nodes that connected, and whether they met it the last time
}

func (m *Member) newNodeRequirement(name string, required bool, store func(*format)) *nodeRequirement {
	return &nodeRequirement{member: m, name: name, store: store, lenient: !required, met: map[int32]bool{}}
}

func (r *nodeRequirement) isLenient() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lenient
}

// note records whether a node meets the requirement, and starts to enforce it if all brokers now do. It reports whether
// the node's result is new or different and the requirement was not enforced yet.
func (r *nodeRequirement) note(node int32, met bool) (changed bool) {
	r.mu.Lock()
	was, noted := r.met[node]
	r.met[node] = met
	changed = r.lenient && (!noted || was != met)
	r.mu.Unlock()
	r.requireIfAllMeet()
	return changed
}

// requireIfAllMeet starts to enforce a requirement for connecting brokers that was optional so far, and stores that in
// the data directory, once all other brokers have met it. r may be nil.
func (r *nodeRequirement) requireIfAllMeet() {
	if r == nil || !r.member.started.Load() { // it may not know all brokers yet
		return
	}
	m := r.member
	known := m.addressesIn(m.image())
	r.mu.Lock()
	ends := r.lenient
	for node := range known {
		ends = ends && (node == m.nodeID() || r.met[node])
	}
	r.lenient = r.lenient && !ends
	r.mu.Unlock()
	if !ends {
		return
	}
	m.cfg.Logger.Info("all brokers meet a requirement between brokers; others are refused from now on", "requirement", r.name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := rememberRequirement(m.cfg.FS, m.dir, r.store); err != nil {
		m.cfg.Logger.Warn("could not store a requirement between brokers; it applies until the next start only", "requirement", r.name,
			"error", err)
	}
}
