package history

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// findDeletedTopics sets TopicDeleted and EndedByDeletion. The event of a deletion names no topic, and can follow its errors.
func (h *History) findDeletedTopics() {
	var deletions []*Event
	for e := range h.all {
		if e.Kind == event.Request && e.API == kmsg.DeleteTopics.Int16() {
			deletions = append(deletions, e)
		}
	}
	ended := map[link]*Event{} // the last fetch of each connection that a deletion has ended
	for _, r := range h.Rejections {
		if r.Injected || r.Err() != kerr.UnknownTopicOrPartition && r.Err() != kerr.UnknownTopicID {
			continue
		}
		for len(deletions) > 1 && deletions[1].Began() <= r.At {
			deletions = deletions[1:]
		}
		if len(deletions) == 0 || deletions[0].Began() > r.At {
			continue
		}
		deletion, connection := deletions[0], link{r.Node, r.Conn}
		elected := Newest(Before(h.elections[r.Topic], r.Event))
		isFetch := r.API == kmsg.Fetch.Int16() || r.API == kmsg.ShareFetch.Int16() // consumers fetch only topics that have existed
		r.TopicDeleted = isFetch || elected != nil && elected.Before(deletion)
		if isFetch && r.Began() <= deletion.At {
			ended[connection] = r.Event
		}
		r.EndedByDeletion = ended[connection] != nil && r.Began()-ended[connection].At <= ResponseWindow
	}
}
