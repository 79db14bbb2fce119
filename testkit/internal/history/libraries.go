package history

import (
	"cmp"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/event"
)

// Libraries recognizes the libraries of clients from their events. The zero value is ready to use.
type Libraries struct {
	// Limit is how many client ids and transactional ids it remembers; 0 means all.
	Limit int

	clients   map[string]*client
	producers map[string]string // the newest client id of each transactional id
}

type client struct {
	library.Signs
	isShared bool // programs with different software have its id
}

// Add notes the signs in e.
func (l *Libraries) Add(e *event.Event) {
	if l.clients == nil {
		l.clients, l.producers = map[string]*client{}, map[string]string{}
	}
	hasRoom := l.Limit == 0 || len(l.clients)+len(l.producers) < l.Limit
	if e.TransactionalID != "" && e.Client != "" && hasRoom {
		l.producers[e.TransactionalID] = e.Client
	}
	if e.Software+e.Assignor == "" || l.clients[e.Client] == nil && !hasRoom {
		return
	}
	c := entry(l.clients, e.Client)
	c.isShared = c.isShared || c.Software != "" && e.Software != "" && c.Software != e.Software
	c.Software, c.Assignor = cmp.Or(e.Software, c.Software), cmp.Or(e.Assignor, c.Assignor)
}

// Of returns the library of the client that has caused e, or else of its transactional id. e may be nil.
func (l *Libraries) Of(e *event.Event) library.Library {
	if e == nil {
		return ""
	}
	id := cmp.Or(e.Client, l.producers[e.TransactionalID])
	if e.Software != "" {
		return library.Signs{Software: e.Software, ClientID: id}.Library()
	}
	return l.OfClient(id)
}

// OfClient returns the library of a client id. It is not known if programs with different libraries have that id.
func (l *Libraries) OfClient(id string) library.Library {
	c := cmp.Or(l.clients[id], new(client))
	if c.isShared || id == "" {
		return ""
	}
	return library.Signs{Software: c.Software, ClientID: id, Assignor: c.Assignor}.Library()
}

// Libraries returns the libraries of the clients in h. h may be nil.
func (h *History) Libraries() *Libraries {
	if h == nil {
		return new(Libraries)
	}
	return h.libraries()
}

func (h *History) findLibraries() *Libraries {
	libraries := new(Libraries)
	for e := range h.all {
		libraries.Add(e.Event)
	}
	return libraries
}
