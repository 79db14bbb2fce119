package main

import (
	"errors"
	"strings"
	"testing"
)

func TestFollowDoesOnlyWhatTheAdviceSays(t *testing.T) {
	for _, test := range []struct{ advice, options, want string }{
		{"set enable.idempotence=true", "acks=1", "acks=1;enable.idempotence=true"},
		{`With acks=0, it fails, so set acks="all". Then retries=1 helps`, "acks=0", "acks=all"},
		{"set A.B = true, and remove any retries=0 or flight above 5", "retries=0;flight=6", "A.B=true"},
		{"remove any retries=0 or flight above 5", "retries=1;flight=5", "flight=5;retries=1"},
		{"use kgo.A(kgo.B().C()), and remove kgo.D()", "kgo.D;kgo.E", "kgo.A=kgo.B().C();kgo.E="},
		{"use producer.send({ acks: -1, ... })", "", "acks=-1"},
		{"raise a.ms, and keep b.ms as high. c.ms is right", "a.ms=1;b.ms=2;c.ms=3", "a.ms=10;b.ms=20;c.ms=3"},
		{"raise a.ms (or: group.b.a.ms)", "a.ms=1", "a.ms=10"},
		{"lower batch.size, or raise max.message.bytes", "batch.size=50", "batch.size=5"},
	} {
		if got := follow(test.advice, test.options); got != test.want {
			t.Errorf("%q makes %q of %q, want %q", test.advice, got, test.options, test.want)
		}
	}
}

func TestWrongAdviceFails(t *testing.T) {
	replay := func(options string) ([]string, error) {
		switch options {
		case "acks=all;idempotent=true":
			return nil, nil
		case "acks=1;idempotent=true":
			return nil, errors.New("needs acks=all")
		}
		return []string{duplicate}, nil
	}
	const right = "  do  set idempotent=true and acks=all"
	for _, test := range []struct{ why, failedTest, want string }{
		{right, right, ""},
		{right, "No cause found", ""},
		{"Found no problem", right, "has no advice"},
		{right, "  do  set idempotent=true", "needs acks=all"},
		{"  do  set acks=all", right, `has ["duplicate"]`},
		{"  do  try again", right, "changes no setting"},
	} {
		got := strings.Join(checkAdvice(test.why, test.failedTest, "acks=1", replay), "\n")
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%+v: complaints %q", test, got)
		}
	}
}
