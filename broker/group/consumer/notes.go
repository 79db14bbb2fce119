package consumer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
)

// A Note describes the effect of a decision on one member.
type Note struct {
	Member   string
	ClientID string
	Replaces string // the member that it replaces
	Gets     bool   // it gets partitions
	Text     string // a human-readable description
}

// Notes returns human-readable descriptions of how the change out affects the members: removals, replacements and
// assignment changes. It must be called before out is applied to g.
func (g *Group) Notes(out Outcome, topics Topics) []Note {
	var notes []Note
	for _, id := range slices.Sorted(maps.Keys(out.Removed)) {
		notes = append(notes, Note{
			Member:   id,
			ClientID: g.members.Get(id).ClientID,
			Text:     fmt.Sprintf("member %s is removed: %s", id, out.Removed[id]),
		})
	}
	before, after := slices.Clone(g.members), map[string]*Current{}
	for _, r := range out.Records {
		switch v := r.Value.(type) {
		case *Subscription:
			old := g.staticMember(v.InstanceID)
			if old != nil && old.ID != r.Name && g.members.Get(r.Name) == nil {
				text := fmt.Sprintf("member %s takes the place of %s: both have group.instance.id %s", r.Name, old.ID, *v.InstanceID)
				notes = append(notes, Note{Member: r.Name, ClientID: old.ClientID, Replaces: old.ID, Text: text})
				before.Set(r.Name, old)
			}
			if before.Get(r.Name) == nil {
				before.Set(r.Name, &Member{ID: r.Name, Subscription: v, Current: &Current{}})
			}
		case *Current:
			after[r.Name] = v
		}
	}
	for _, id := range slices.Sorted(maps.Keys(after)) {
		if note := before.Get(id).moves(after[id], topics); note.Text != "" {
			note.Member = id
			note.ClientID = before.Get(id).ClientID
			note.Text = fmt.Sprintf("member %s %s", id, note.Text)
			notes = append(notes, note)
		}
	}
	return notes
}

// moves returns a note about the partitions that a member gains and loses when its assignment becomes next. The note's
// Text is empty if nothing changes.
func (m *Member) moves(next *Current, topics Topics) Note {
	if next.Epoch == leaveStaticEpoch {
		return Note{Text: "has stopped, and has the time of its session to come back to its partitions"}
	}
	had := m.Assigned.and(m.Revoking)
	has := next.Assigned.and(next.Revoking)
	var texts []string
	add := func(what string, names []string) {
		if len(names) > 0 {
			texts = append(texts, what+" "+joinNames(names))
		}
	}
	add("has given up", namesWithout(had, has, topics))
	add("must give up", namesWithout(next.Revoking, m.Revoking, topics))
	gets := namesWithout(has, had, topics)
	add("gets", gets)
	return Note{Gets: len(gets) > 0, Text: strings.Join(texts, ", and ")}
}

// namesWithout returns, as topic-index strings, the partitions of existing topics that are in of but not in others.
func namesWithout(of, others Holdings, topics Topics) (names []string) {
	for _, p := range of.partitions() {
		if t, exists := topics.ByID(p.Topic); exists && !others.has(p) {
			names = append(names, fmt.Sprintf("%s-%d", t.Name, p.Index))
		}
	}
	return names
}

// maxNames limits the number of partitions that a note lists.
const maxNames = 5

func joinNames(names []string) string { return phrase.FirstOf(names, maxNames) }
