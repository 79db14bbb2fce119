package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/lazy"
)

// runName matches the names that Stage.name returns for a scene: the demo's name, the scene's number and the suffix of its run.
var runName = lazy.Regexp(`^` + prefix + `(.+?)-\d+-[0-9a-f]{4}(-.+)?$`)

// isOfDemo reports whether one of the demos gives such a name to a topic or a group.
func isOfDemo(name string) bool {
	parts := runName().FindStringSubmatch(name)
	return parts != nil && slices.ContainsFunc(All(), func(d Demo) bool { return d.Name == parts[1] })
}

// A Topic is a topic with its id, which tells it from a later one of the same name.
type Topic struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

// Leftovers are topics and groups that demos and lessons have created.
type Leftovers struct {
	Topics []Topic  `json:"topics"`
	Groups []string `json:"groups"`
}

// ErrOutdated is returned by Clean for a list with a topic or a group that is not left over any more.
var ErrOutdated = errors.New("nothing was deleted, because the topics or groups have changed in the meantime")

// A Cleaner finds and deletes what demos and lessons have left on brokers. The caller must close it.
type Cleaner struct{ client *kgo.Client }

// NewCleaner returns a Cleaner for the brokers.
func NewCleaner(brokers []string, access Access) (Cleaner, error) {
	client, err := kgo.NewClient(access.direct(brokers)...)
	return Cleaner{client}, err
}

// Close closes the connections to the brokers.
func (c Cleaner) Close() { c.client.Close() }

// Find returns the topic with this name. It waits for a broker that has not learned of a new topic yet.
func (c Cleaner) Find(ctx context.Context, name string) (found Topic, err error) {
	ctx, cancel := context.WithTimeout(ctx, metadataTime)
	defer cancel()
	err = until(ctx, func() error {
		topics, err := kadm.NewClient(c.client).ListTopics(ctx, name)
		found = Topic{name, topics[name].ID.String()}
		return errors.Join(err, topics.Error())
	})
	return found, err
}

// List returns the topics and groups of demos, those of the topics lessons that still exist, and the groups that have
// the name of one of these.
func (c Cleaner) List(ctx context.Context, lessons []Topic) (Leftovers, error) {
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	left := Leftovers{[]Topic{}, []string{}}
	topics, err := kadm.NewClient(c.client).ListTopics(ctx)
	if err != nil {
		return left, fmt.Errorf("list the topics of demos: %w", err)
	}
	groups, err := kadm.NewClient(c.client).ListGroups(ctx)
	if err != nil {
		return left, fmt.Errorf("list the groups of demos: %w", err)
	}
	isLeft := func(name string) bool {
		return isOfDemo(name) || slices.Contains(lessons, Topic{name, topics[name].ID.String()})
	}
	for _, t := range topics.Sorted() {
		if isLeft(t.Topic) {
			left.Topics = append(left.Topics, Topic{t.Topic, t.ID.String()})
		}
	}
	for _, name := range groups.Groups() {
		if isLeft(name) {
			left.Groups = append(left.Groups, name)
		}
	}
	return left, nil
}

// Clean deletes exactly the chosen topics and groups. It returns ErrOutdated unless left, a result of List, has them all.
func (c Cleaner) Clean(ctx context.Context, chosen, left Leftovers) error {
	var names []string
	for _, t := range chosen.Topics {
		if names = append(names, t.Name); !slices.Contains(left.Topics, t) {
			return ErrOutdated
		}
	}
	if slices.ContainsFunc(chosen.Groups, func(name string) bool { return !slices.Contains(left.Groups, name) }) {
		return ErrOutdated
	}
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	return remove(ctx, c.client, names, chosen.Groups)
}
