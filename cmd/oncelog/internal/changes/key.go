package changes

import (
	"context"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/testkit/logread"
	"github.com/oncelog/oncelog/testkit/search"
)

// keySearchTime bounds the search for a key.
const keySearchTime = 10 * time.Second

// findKey returns the Stored of the newest record of a topic with exactly this key. It returns nil only if it has
// searched all records.
func (s *server) findKey(ctx context.Context, topic string, key []byte) (any, error) {
	if topic == "" || key == nil {
		return nil, badRequest("find_key requires a topic and a key")
	}
	client, err := s.newClient(logread.ClientOptions()...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, keySearchTime)
	defer cancel()
	found, err := search.NewestWithKey(ctx, client, topic, key)
	switch {
	case found != nil:
		return Stored{topic, found.Partition, found.Offset}, nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("the search of %s did not end within %v", topic, keySearchTime)
	}
	return nil, topicError("search", topic, err, "")
}
