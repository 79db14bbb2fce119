package main

import "testing"

func TestShortenHidesNoVerdict(t *testing.T) {
	const long = `| target | seconds | fails |
|---|---|---|
| oncelog, one | 33 | 1 |

| case | oncelog, one | oncelog, three | Kafka |
|---|---|---|---|
| a \| b | ✓ | ✓ | – |
| c | – | ✓ | ✓ |
| d | ✓ | **fails** | ✓ |
| e | ✓ |   |   |
`
	const want = `| target | fails |
|---|---|
| oncelog, one | 1 |

| case | oncelog | Kafka |
|---|---|---|
| a \| b | ✓ | – |
| c | ✓ (three) | ✓ |
| d | ✓ (one), **fails** (three) | ✓ |
| e | ✓ (one), not run (three) |   |
`
	if got := shorten(long); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
