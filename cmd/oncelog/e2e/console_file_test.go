package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// The manual converts a file for Kafka's console producer with two commands. Their output has the file's records.
func TestAdviceForAFileOfTheConsoleProducerWorks(t *testing.T) {
	t.Parallel()
	said, _ := serveHere(t, "dev", "--headless", "--port", "0")
	oncelog := func(input string, args ...string) string {
		t.Helper()
		code, out, problem := execute(t, input, append(args, "-b", bannerIn(t, said).Bootstrap)...)
		if code != 0 {
			t.Fatalf("%v: %s", args, problem)
		}
		return out
	}
	const text = "{\"order\":1}\t{\"order\":1,\"item\":\"pen\"}\n{\"order\":2}\t{\"order\":2,\"item\":\"ink\"}\n"
	oncelog(text, "produce", "orders", "-K", "\t")
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	if err := os.WriteFile(file, []byte(oncelog("", "consume", "orders", "-e", "--json")), 0o600); err != nil {
		t.Fatal(err)
	}
	said, _ = serveHere(t, "dev", "--headless", "--port", "0", "--fixture", file)
	if got := oncelog("", "consume", "orders", "-e", "--format", `%k\t%v\n`); got != text {
		t.Errorf("the fixture has %q, want %q", got, text)
	}
}
