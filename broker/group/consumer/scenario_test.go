package consumer

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/scenario"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// TestScenarios applies the commands in testdata/*.txt to a KIP-848 consumer group, and compares the responses and
// stored records with those in the file. A file is a list of steps: a command, a line "----", and the expected output.
// Kafka's responses to the same commands are in broker/testdata/groups. The group of share.txt is a share group.
//
//	topic NAME PARTITIONS                  creates a topic, or adds partitions
//	beat MEMBER epoch=0 topics=a,b         a heartbeat; has=a:0,1 pattern= instance= assignor=
//	join MEMBER topics=a has=a:0           a classic member joins, and syncs
//	classic MEMBER                         its heartbeat
//	upgrade MEMBER=a:0,1 ...               a classic group at generation 5 becomes this one
//	commit MEMBER epoch=1 a:0              may these offsets be committed?
//	share MEMBER topics=a                  a heartbeat in a share group
//	state STEP a:0,1                       storing, stored, deleting or deleted
//	remove MEMBER, resolve PATTERN, wait 1s
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", *golden, func(t *testing.T, steps []*scenario.Step) {
		p := player{world: newWorld(t.Fatalf), epochs: map[string]int32{}}
		p.group.Share = strings.HasSuffix(t.Name(), "/share")
		for _, s := range steps {
			p.news = nil
			result := p.run(scenario.Args(s.Command))
			s.Got = strings.Join(append([]string{result}, p.news...), "\n")
		}
	})
}

type player struct {
	*world
	epochs map[string]int32 // the last epoch that each member received
}

func (p player) run(name string, args map[string]string) string {
	who := args["0"]
	switch name {
	case "topic":
		p.setTopic(who, int32(p.number(args["1"])))
	case "wait":
		d, err := time.ParseDuration(who)
		if err != nil {
			p.fatal("%v", err)
		}
		p.now = p.now.Add(d)
	case "beat":
		return p.beat(who, args)
	case "join":
		return p.join(who, args)
	case "classic":
		req := kmsg.NewPtrHeartbeatRequest()
		req.MemberID, req.Generation = who, p.epochs[who]
		return told(p.group.ClassicHeartbeat(req))
	case "upgrade":
		return p.upgrade(args)
	case "commit":
		return told(p.group.CheckCommit(Commit{MemberID: who, Epoch: int32(p.number(args["epoch"])), Version: 9, Partitions: p.parse(args["2"])}))
	case "share":
		return p.share(who, args)
	case "state":
		steps := map[string]StateStep{"storing": StateStoring, "stored": StateStored, "deleting": StateDeleting, "deleted": StateDeleted}
		p.commit(p.group.NoteStates(p.parse(args["1"]), steps[who], p.env()))
	case "remove":
		p.commit(p.group.Remove(map[string]string{who: "it is not heard of"}, p.env()))
	case "resolve":
		names := slices.Collect(maps.Keys(p.topics.all))
		p.commit(p.group.Resolve(Match([]string{who}, names, p.topics.version, p.now), p.env()))
	default:
		p.fatal("unknown command %q", name)
	}
	return "done, " + p.group.State().String()
}

func (p player) number(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		p.fatal("%v", err)
	}
	return n
}

// parse parses a list of partitions such as a:0,1;b:2.
func (p player) parse(text string) (list []Partition) {
	for part := range strings.SplitSeq(text, ";") {
		if topic, indexes, ok := strings.Cut(part, ":"); ok {
			for index := range strings.SplitSeq(indexes, ",") {
				list = append(list, Partition{p.topics.all[topic].ID, int32(p.number(index))})
			}
		}
	}
	return list
}

func told(err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Message + ": " + strings.TrimSuffix(strings.TrimSuffix(err.Error(), code.Error()), ": ")
	}
	return "ok"
}

func (p player) beat(who string, args map[string]string) string {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.MemberID, req.MemberEpoch = who, p.epochs[who]
	for name, to := range map[string]**string{
		"instance": &req.InstanceID,
		"pattern":  &req.SubscribedTopicRegex,
		"assignor": &req.ServerAssignor,
	} {
		if value, ok := args[name]; ok {
			*to = &value
		}
	}
	if epoch, ok := args["epoch"]; ok {
		req.MemberEpoch = int32(p.number(epoch))
	}
	if topics, ok := args["topics"]; ok {
		req.SubscribedTopicNames = strings.FieldsFunc(topics, func(r rune) bool { return r == ',' })
	}
	if req.MemberEpoch == 0 {
		req.RebalanceTimeoutMillis, req.Topics = 30_000, wirePartitions(nil)
	}
	if has, ok := args["has"]; ok {
		req.Topics = wirePartitions(p.parse(has))
	}
	resp, err := p.heartbeat(req)
	if err != nil {
		return told(err)
	}
	p.epochs[who] = resp.MemberEpoch
	text := fmt.Sprintf("epoch %d", resp.MemberEpoch)
	if resp.Assignment != nil {
		var has []Partition
		for _, t := range resp.Assignment.Topics {
			for _, index := range t.Partitions {
				has = append(has, Partition{t.TopicID, index})
			}
		}
		text += ", has " + p.partitions(has)
	}
	return text + ", " + p.group.State().String()
}

func (p player) share(who string, args map[string]string) string {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID = "g", who
	req.MemberEpoch = p.epochs[who]
	if epoch, ok := args["epoch"]; ok {
		req.MemberEpoch = int32(p.number(epoch))
	}
	if topics, ok := args["topics"]; ok {
		req.SubscribedTopicNames = strings.FieldsFunc(topics, func(r rune) bool { return r == ',' })
	}
	if err := CheckShareHeartbeat(req); err != nil {
		return told(err)
	}
	out, resp, err := p.group.ShareHeartbeat(req, Client{"app", "/127.0.0.1"}, p.env())
	if err != nil {
		return told(err)
	}
	p.commit(out)
	p.epochs[who] = resp.MemberEpoch
	text := fmt.Sprintf("epoch %d", resp.MemberEpoch)
	if resp.Assignment != nil {
		var has []Partition
		for _, t := range resp.Assignment.TopicPartitions {
			for _, index := range t.Partitions {
				has = append(has, Partition{t.TopicID, index})
			}
		}
		text += ", has " + p.partitions(has)
	}
	return text + ", " + p.group.State().String()
}

func (p player) join(who string, args map[string]string) string {
	var instance *string
	if value, ok := args["instance"]; ok {
		instance = &value
	}
	req := p.joinRequest(who, instance, strings.Split(args["topics"], ","), p.parse(args["has"]))
	out, resp, err := p.group.Join(req, p.epochs[who] == 0, Client{ID: "old"}, p.env())
	if err != nil {
		return told(err)
	}
	p.commit(out)
	p.epochs[who] = resp.Generation
	if out.Classic != nil {
		return fmt.Sprintf("generation %d", resp.Generation)
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.MemberID = who
	sync.InstanceID = instance
	sync.Generation = resp.Generation
	synced, err := p.group.Sync(sync, p.topics)
	return fmt.Sprintf("generation %d, %s, %s", resp.Generation, p.readAssignment(synced.MemberAssignment), told(err))
}

func (p player) readAssignment(b []byte) string {
	var a kmsg.ConsumerMemberAssignment
	if len(b) == 0 {
		return "no assignment"
	}
	if err := a.ReadFrom(b); err != nil {
		p.fatal("%v", err)
	}
	var has []Partition
	for _, t := range a.Topics {
		for _, index := range t.Partitions {
			has = append(has, Partition{p.topics.all[t.Topic].ID, index})
		}
	}
	return "has " + p.partitions(has)
}

func (p player) upgrade(args map[string]string) string {
	old := ClassicGroup{ID: "g", ProtocolType: "consumer", Protocol: "cooperative-sticky", Generation: 5}
	for _, id := range slices.Sorted(maps.Keys(args)) {
		has := p.parse(args[id])
		old.Members = append(old.Members, ClassicMember{
			ID: id, ClientID: "old", RebalanceTimeout: 30_000, Assignment: classicAssignment(has, []byte{0, 1}, p.topics),
			SessionTimeout: 10_000, Protocols: []Protocol{{Name: old.Protocol, Metadata: p.subscription([]string{"orders"}, has)}},
		})
		p.epochs[id] = old.Generation
	}
	_, records, err := Upgrade(old, p.env())
	if err != nil {
		return told(err)
	}
	p.commit(Outcome{Records: records})
	return "done, " + p.group.State().String()
}
