package conformance

var produceTopicCases = []Case{{
	ID:          "produce/topic/1",
	Title:       "Produce returns UNKNOWN_TOPIC_OR_PARTITION for an unknown name or partition, and UNKNOWN_TOPIC_ID for an unknown id",
	Requirement: "KIP-516; Produce 13",
	Needs:       []Need{api(keyProduce, 13)},
	Run: func(t *T) {
		tp := t.newTopic(1)
		ghost := &topic{name: t.name("ghost"), id: [16]byte{1, 2, 3}, leaders: tp.leaders}
		t.code("unknown name", t.produce(ghost.at(0), call{version: at(12)}, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
		t.code("unknown id", t.produce(ghost.at(0), call{}, plain("a")).ErrorCode, codeUnknownTopicID)
		wide := &topic{name: tp.name, id: tp.id, leaders: make([]int32, 100)}
		for i := range wide.leaders {
			wide.leaders[i] = tp.leaders[0]
		}
		t.code("partition 99 by name", t.produce(wide.at(99), call{version: at(12)}, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
		t.code("partition 99 by id", t.produce(wide.at(99), call{}, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
	},
}, {
	ID:          "produce/topic/2",
	Title:       "Produce v12 or older returns UNKNOWN_TOPIC_OR_PARTITION for an unknown topic or partition",
	Requirement: "KafkaApis.handleProduceRequest",
	Run: func(t *T) {
		log, byName := t.oneLog(), call{version: at(12)}
		ghost := &topic{name: t.name("ghost"), leaders: log.topic.leaders}
		t.code("unknown name", t.produce(ghost.at(0), byName, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
		byName.on = t.node(log.leader())
		t.code("partition 99", t.produce(log.topic.at(99), byName, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
	},
}}
