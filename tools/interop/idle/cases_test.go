package main

import (
	"regexp"
	"testing"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

func TestCasesCoverEachLibraryAndRepeat(t *testing.T) {
	clients, err := driver.ReadClients("..")
	if err != nil {
		t.Fatal(err)
	}
	clients = usable(clients)
	for _, pattern := range []string{
		`java `, `java/KIP-848 `, `confluent-kafka `, `aiokafka `, `kafka-python `, `kafkajs `, `sarama `, `kafka-go `,
		`franz-go commits=auto writes=unawaited .*start=cold .*error api=Produce .*NOT_LEADER`,
		`read_committed=false .*input=1\*\[aborted\]`,
		`start=fixture input=1\*\[sent\]`,
	} {
		cases, err := selectCases(clients, 1, 2, regexp.MustCompile(pattern))
		if err != nil {
			t.Fatal(err)
		}
		again := generate(clients, cases[1].seed)
		if again.String() != cases[1].String() {
			t.Errorf("the seed of %s gives %s", cases[1], again)
		}
	}
}
