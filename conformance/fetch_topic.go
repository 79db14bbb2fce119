package conformance

var fetchTopicCases = []Case{{
	ID:          "fetch/topic/1",
	Title:       "Fetch returns UNKNOWN_TOPIC_OR_PARTITION for an unknown topic name, and UNKNOWN_TOPIC_ID for an unknown id",
	Requirement: "KIP-516; Fetch 13",
	Needs:       []Need{api(keyFetch, 13)},
	Run: func(t *T) {
		ghost := &topic{name: t.name("ghost"), id: [16]byte{9, 9}, leaders: []int32{t.any()}}
		t.code("unknown name", t.fetch(ghost.at(0), fetchCall{version: at(12)}).ErrorCode, codeUnknownTopicOrPartition)
		t.code("unknown id", t.fetch(ghost.at(0), fetchCall{}).ErrorCode, codeUnknownTopicID)
	},
}, {
	ID:          "fetch/topic/2",
	Title:       "Fetch v12 or older returns UNKNOWN_TOPIC_OR_PARTITION for an unknown topic",
	Requirement: "KafkaApis.handleFetchRequest",
	Run: func(t *T) {
		ghost := &topic{name: t.name("ghost"), leaders: []int32{t.any()}}
		t.code("unknown name", t.fetch(ghost.at(0), fetchCall{version: at(12)}).ErrorCode, codeUnknownTopicOrPartition)
	},
}}
