package main

import "testing"

func TestAHealthyTestMustGetOnlyTheAccount(t *testing.T) {
	const account = "During this test:\n  topic orders  2 records, written by kgo\n"
	for text, wrong := range map[string]int{
		account: 0,
		"":      1,
		account + "Consumers fetch ahead, so this is normal\n":                               1,
		"orders-0: equal records\n  do      turn on idempotence\nDuring this test:\n  topic": 2,
	} {
		if got := checkFailedTest(text); len(got) != wrong {
			t.Errorf("got %q, want %d complaints about:\n%s", got, wrong, text)
		}
	}
}
