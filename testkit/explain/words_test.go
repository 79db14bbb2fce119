package explain_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/explain"
)

// sentences returns the string literals with several words in the sources of explain and diagnosis.
func sentences(t *testing.T) (all []string) {
	for _, pattern := range []string{"*.go", "../internal/diagnosis/*.go"} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("no files match %s: %v", pattern, err)
		}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if literal, ok := node.(*ast.BasicLit); ok && strings.Contains(literal.Value, " ") {
					all = append(all, literal.Value)
				}
			}
		}
	}
	return all
}

func TestAdviceNamesNoOtherLibrary(t *testing.T) {
	names := regexp.MustCompile(`(?i)java|rdkafka|kafkajs|kafka-go|franz|sarama|kafka streams|aiokafka`)
	for _, text := range sentences(t) {
		if names.MatchString(text) {
			t.Errorf("move this to package library: %s", text)
		}
	}
}

// With a library that has no dots in its names, only settings of the brokers may be left, and those of features that it lacks.
func TestAdviceNamesOnlySettingsThatTheLibraryHas(t *testing.T) {
	ofBrokers := regexp.MustCompile(`^(share|errors|log|message|segment|retention|cleanup|producer\.id|transactional\.id\.expiration|` +
		`group\.(consumer|coordinator|share|min|max|version)|` +
		`consumer\.session|offset|offsets\.commit|socket|ssl\.(client|enabled|cipher)|sasl\.enabled|advertised|` +
		`auto\.create|delete|(default\.)?replication|min\.insync|max\.(message|decompressed)|unclean|transaction\.(max|version)|oncelog|apis)\b`)
	const ofNewProtocol = "group.protocol group.remote.assignor client.rack"
	ofKafkaJS := []string{"consumer.subscribe", "sasl.mechanism", "ssl.ca", "ssl.cert"}
	texts := append(sentences(t), library.TurnOnIdempotence, library.SetEarliest, library.SetReadCommitted, library.PollSooner)
	for name, lacks := range map[library.Library]string{
		"franz-go": "", "sarama": "", "kafka-python": "", "confluent-kafka-dotnet": "",
		"aiokafka": "max.in.flight.requests.per.connection",
		"kafkajs":  "group.instance.id",
		"kafka-go": "group.instance.id transactional.id transaction.timeout.ms max.in.flight.requests.per.connection",
	} {
		for _, text := range texts {
			for _, setting := range regexp.MustCompile(`[\w.]*\b[a-z]+(\.[a-z]+)+\b`).FindAllString(name.Reword(text), -1) {
				isKafkas := setting == strings.ToLower(setting) && !slices.Contains(ofKafkaJS, setting)
				if isKafkas && !ofBrokers.MatchString(setting) && !slices.Contains(strings.Fields(lacks+" "+ofNewProtocol), setting) {
					t.Errorf("%s has no %s: %s", name, setting, text)
				}
			}
		}
	}
}

func TestAdviceHasTheWordsOfTheClientsLibrary(t *testing.T) {
	for software, want := range map[string][2]string{
		"kgo":          {"use kgo.FetchIsolationLevel(kgo.ReadCommitted())", "use kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())"},
		"kafka-python": {`set isolation_level="read_committed"`, `set auto_offset_reset="earliest"`},
		"unheard-of":   {"set isolation.level=read_committed", "set auto.offset.reset=earliest"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, named := newStage(t, 1, keepForever), kgo.SoftwareNameAndVersion(software, "1")
			s.openTransaction("a")(kgo.TryAbort)
			s.consume("early", "first", named)
			s.consume("late", "second", named, atEnd)
			_, list := s.summary(s.ring.Kept(), 5)
			var record strings.Builder
			s.must(new(s.ask(0, true)).Write(&record))
			wantPhrases(t, list, want[:]...)
			wantPhrases(t, record.String(), want[:]...)
			wantPhrases(t, strings.Join(explain.GroupLines(t.Context(), s.client("asks"), s.ring.Kept(), []string{"late"}), ""), want[1])
		})
	}
}

// The event of a timeout has no request, so the library is known only from the member's earlier events.
func TestAWarningHasTheWordsOfTheClientsLibrary(t *testing.T) {
	for _, shared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			want := "kgo.SessionTimeout"
			if shared { // with another library
				s.consume("other", "worker", kgo.SoftwareNameAndVersion("sarama", "1"))
				want = "raise session.timeout.ms"
			}
			s.consume("g", "worker", kgo.SoftwareNameAndVersion("kgo", "1")).disconnect(true)
			time.Sleep(10 * time.Second)
			warner, advice := new(explain.Warner), ""
			for _, e := range s.ring.Kept() {
				_, do := warner.Warning(&e)
				advice += do
			}
			wantPhrases(t, advice, want)
		})
	}
}

// librdkafka does not start if only the rejected timeout is changed, and others then contradict it.
func TestAdviceOnARejectedTimeoutNamesThoseThatDependOnIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		ask[*kmsg.JoinGroupResponse](s, "c", 1, &kmsg.JoinGroupRequest{Group: "g", SessionTimeoutMillis: 1})
		ask[*kmsg.InitProducerIDResponse](s, "p", 1, &kmsg.InitProducerIDRequest{
			TransactionalID: new("a"), TransactionTimeoutMillis: 1 << 30, ProducerID: -1, ProducerEpoch: -1,
		})
		all := s.ring.Kept()
		for i := range all {
			all[i].Software = "librdkafka"
		}
		_, text := s.summary(all, 5)
		wantPhrases(t, text, "keep max.poll.interval.ms at least as high", "keep message.timeout.ms and socket.timeout.ms at most as high")
	})
}

func TestAdviceToLowerTheSessionTimeoutNamesItsBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.joinAlone()
		s.client("c").Close()
		tick()
		lines := explain.GroupLines(t.Context(), s.client("asks"), s.ring.Kept(), []string{"g"})
		wantPhrases(t, strings.Join(lines, ""), "lower session.timeout.ms", "group.min.session.timeout.ms", "heartbeat.interval.ms")
	})
}

// KafkaJS sends no software name.
func TestALibraryIsRecognizedByItsAssignor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeOne()
		s.consume("late", "billing", atEnd, kgo.Balancers(namedBalancer{kgo.RoundRobinBalancer()}))
		all := s.ring.Kept()
		for i := range all {
			all[i].Software = ""
		}
		_, text := s.summary(all, 5)
		wantPhrases(t, text, "fromBeginning: true")
	})
}

type namedBalancer struct{ kgo.GroupBalancer }

func (namedBalancer) ProtocolName() string { return "RoundRobinAssigner" }
