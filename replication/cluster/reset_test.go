package cluster

import "testing"

// decideReset removes all topics, configurations and quotas, and restores the clock and feature levels. It keeps the
// brokers, the cluster id, the next producer id and the ids of deleted topics; a second reset changes nothing.
func TestDecideReset(t *testing.T) {
	img := small()
	user := "ann"
	rate := 7.0
	run := func(commands ...command) {
		for _, c := range commands {
			img.apply(c, img.Offset, map[part]struct{}{})
			img.Offset++
		}
	}
	large := "large"
	run(
		command{SetConfigs: &setConfigs{Resource: Resource{Type: BrokerResource}, Values: map[string]*string{"a": &large}}},
		command{SetConfigs: &setConfigs{Resource: Resource{BrokerResource, "2"}, Values: map[string]*string{"b": &large}}},
		command{SetQuotas: &setQuotas{Entity: QuotaEntity{QuotaUser: &user}, Values: map[string]*float64{"producer_byte_rate": &rate}}},
		command{SetFeature: &setFeature{TransactionVersion, 0}},
		command{ProducerIDs: &producerIDs{Broker: 1, First: 0, Count: 1000}},
		command{MoveClock: &moveClock{Ahead: 5}},
	)
	for _, name := range []string{"with everything", "again"} {
		commands, err := decideReset(img, map[string]int16{MetadataVersion: 30, TransactionVersion: 1}, 5)
		if err != nil {
			t.Fatal(err)
		}
		run(commands...)
		if len(img.topics)+len(img.ids)+len(img.configs)+len(img.quotas) > 0 || img.Ahead() != 0 || img.Feature(TransactionVersion) != 1 {
			t.Errorf("%s: topics %v, configs %v, quotas %v, features %v are left", name, img.topics, img.configs, img.quotas, img.features)
		}
		if len(img.brokers) != 3 || img.ClusterID != "c" || img.nextProducerID != 1000 || len(img.dead) != 4 {
			t.Errorf("%s: brokers %v of %s, next producer id %d, %d deleted topics",
				name, img.brokers, img.ClusterID, img.nextProducerID, len(img.dead))
		}
		if name == "again" && len(commands) > 0 {
			t.Errorf("a clean cluster is changed by %v", commands)
		}
	}
}
