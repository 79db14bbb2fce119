package checkers

import "testing"

func TestOnlyTheCommandsOwnClientsAndNamesAreRecognized(t *testing.T) {
	for id, want := range map[string]string{
		Suite: Suite, SuiteClient: Suite, "oncelog-605e709b-quota-partitions-1-316-client1": Suite,
		Verify: Verify, VerifyWorker("share-3/12"): Verify,
		"": "", "kgo": "", "oncelog": "", "oncelog-conformance-app": "", "oncelog-conformance2": "", "my-oncelog-conformance": "",
		"oncelog-verify-1": "", "oncelog-verifyer": "", "oncelog-verify/app": "", "oncelog-605e709b-client1": "",
	} {
		if got := OfClient(id); got != want {
			t.Errorf("client %q belongs to %q, want %q", id, got, want)
		}
	}
	for name, want := range map[string]string{
		"oncelog-6bce4380-txn-zombie-2-3-txid2": Suite, "dlq.oncelog-605e709b-deadletter-write-3-207-topic2": Suite,
		"oncelog-6fc53986-acl-rule-2-343-prefix5-orders": Suite, "oncelog-223ec06f-sequence-seed-2-26-a": Suite,
		"oncelog-verify-2820ed1629896a70-tv2-0": Verify, "dlq.oncelog-verify-1f": Verify,
		"": "", "page": "", "oncelog-verify-orders": "", "oncelog-20270104-orders": "", "oncelog-demo-zombie-1-ab12-txid1": "",
	} {
		if got := OfName(name); got != want {
			t.Errorf("name %q belongs to %q, want %q", name, got, want)
		}
	}
}
