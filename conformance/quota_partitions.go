package conformance

var quotaPartitionsCases = []Case{{
	ID:          "quota/partitions/1",
	Title:       "CreateTopics above controller_mutation_rate returns THROTTLING_QUOTA_EXCEEDED and creates nothing",
	Requirement: "KIP-599; ControllerMutationQuotaManager",
	Needs:       append(quotas(), api(keyCreateTopics, 6)),
	Run: func(t *T) {
		refused := ""
		t.as(t.limited("controller_mutation_rate", 1), func() {
			t.untilCode("the client is refused", codeThrottlingQuotaExceeded, func() int16 {
				refused = t.name("topic")
				return t.createTopic(refused, 20, 1).ErrorCode
			})
		})
		t.code("Metadata of the refused topic", t.metadata(t.any(), refused).ErrorCode, codeUnknownTopicOrPartition)
	},
}}
