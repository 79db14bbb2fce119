package search

import (
	"errors"
	"fmt"
	"testing"
)

func TestCursorOf500TopicsFitsAURL(t *testing.T) {
	r := new(Run)
	for i := range 500 {
		one := &topic{name: fmt.Sprint("a.topic.with.a.long.name.", i)}
		r.topics = append(r.topics, one)
		for number := range int32(3) {
			r.partitions = append(r.partitions, &partition{topic: one, number: number, next: int64(i) * 30, end: unknownEnd})
		}
	}
	cursor := r.cursor()
	if len(cursor) > 9000 {
		t.Errorf("the cursor has %d bytes", len(cursor))
	}
	at, err := parseCursor(cursor)
	if err != nil {
		t.Fatal(err)
	}
	r.resume(at)
	if again := r.cursor(); again != cursor {
		t.Error("the cursor does not restore the position")
	}
	for _, damaged := range []string{cursor[:len(cursor)/2], "A" + cursor, "?", "AAAA"} {
		if _, err := parseCursor(damaged); !errors.Is(err, ErrQuery) {
			t.Errorf("%.20s: %v", damaged, err)
		}
	}
}
