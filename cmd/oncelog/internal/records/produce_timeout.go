package records

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// maxDiagnosis is how long produce searches for the cause of a timeout.
const maxDiagnosis = 3 * time.Second

// explainTimeout adds to err what keeps the topic from accepting records: the client retries such errors, and reports only
// its timeout. It returns err unchanged if no broker responds.
func (s *sender) explainTimeout(ctx context.Context, topic string, err error) error {
	ctx, cancel := context.WithTimeout(ctx, min(maxDiagnosis, s.app.Client.Timeout))
	defer cancel()
	client, failed := s.app.Dial(ctx) // a new client has no cached metadata
	if failed != nil {
		return err
	}
	defer client.Close()
	cause := "a broker responds, but the records were not acknowledged"
	if found := s.unwritable(ctx, kadm.NewClient(client), topic); found != "" {
		cause = found
	}
	return cli.Failed(cli.ExitUnreachable, "%w\n  %s; see: oncelog cluster status", err, cause)
}

// unwritable describes the first partition that cannot accept the command's records. It returns "" if it finds none.
func (s *sender) unwritable(ctx context.Context, admin *kadm.Client, topic string) string {
	metadata, err := admin.Metadata(ctx, topic)
	if err != nil {
		return ""
	}
	need := 0
	if s.flags.acks == "all" {
		need = minInSync(ctx, admin, topic)
	}
	for _, p := range metadata.Topics[topic].Partitions.Sorted() {
		switch {
		case s.flags.partition >= 0 && p.Partition != s.flags.partition:
		case p.Leader < 0:
			return fmt.Sprintf("partition %d of %s has no leader", p.Partition, topic)
		case len(p.ISR) < min(need, len(p.Replicas)):
			return fmt.Sprintf("partition %d of %s has %d of its %d replicas in sync, and min.insync.replicas is %d",
				p.Partition, topic, len(p.ISR), len(p.Replicas), need)
		}
	}
	return ""
}

// minInSync returns the topic's min.insync.replicas, or 0 if it cannot be read.
func minInSync(ctx context.Context, admin *kadm.Client, topic string) int {
	value, err := topicSetting(ctx, admin, topic, "min.insync.replicas")
	n, invalid := strconv.Atoi(value)
	if err != nil || invalid != nil {
		return 0
	}
	return n
}
