package console

import "github.com/oncelog/oncelog/testkit/internal/snapshot"

// These types describe a cluster. They are declared in a package of their own, because package explain uses them too.
type (
	Batch          = snapshot.Batch
	Counts         = snapshot.Counts
	Delivered      = snapshot.Delivered
	Doubled        = snapshot.Doubled
	Group          = snapshot.Group
	GroupOverview  = snapshot.GroupOverview
	GroupPartition = snapshot.GroupPartition
	LogOverview    = snapshot.LogOverview
	Loss           = snapshot.Loss
	Member         = snapshot.Member
	Node           = snapshot.Node
	Offset         = snapshot.Offset
	Partition      = snapshot.Partition
	Producer       = snapshot.Producer
	Reader         = snapshot.Reader
	Record         = snapshot.Record
	Remembered     = snapshot.Remembered
	Repeat         = snapshot.Repeat
	Replica        = snapshot.Replica
	Setting        = snapshot.Setting
	State          = snapshot.State
	Topic          = snapshot.Topic
	TopicAndPart   = snapshot.TopicAndPart
	TopicOverview  = snapshot.TopicOverview
	Transaction    = snapshot.Transaction
	Wait           = snapshot.Wait
)
