package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestThePageHasTheClients checks that the table in docs/results/works-with.md lists exactly the clients and versions of
// clients.txt. After adding or upgrading a client, run make interop.
func TestThePageHasTheClients(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "results", "works-with.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, got, _, err := cut(string(page))
	if err != nil {
		t.Fatal(err)
	}
	list, err := os.ReadFile(filepath.Join("..", "clients.txt"))
	if err != nil {
		t.Fatal(err)
	}
	var started strings.Builder
	for line := range strings.Lines(string(list)) {
		if !strings.HasPrefix(line, "#") {
			fields := strings.Fields(line)
			started.WriteString(fields[0] + "\t" + fields[1] + "\tstarted\tok\n")
		}
	}
	clients, err := parse(started.String())
	if err != nil {
		t.Fatal(err)
	}
	got = firstColumns(got)
	if want := firstColumns(table(clients)); got != want {
		t.Errorf("docs/results/works-with.md has other clients than clients.txt: run make interop\ngot:\n%s\nwant:\n%s", got, want)
	}
	for _, c := range clients {
		if !isKnown(c.name) {
			t.Errorf("%s of clients.txt is missing in libraries", c.name)
		}
	}
}

// firstColumns returns the language, name and versions of each client in table.
func firstColumns(table string) string {
	var b strings.Builder
	for line := range strings.Lines(table) {
		b.WriteString(strings.Join(strings.SplitN(line, "|", 5)[:4], "|") + "\n")
	}
	return b.String()
}

func isKnown(name string) bool {
	for _, l := range libraries {
		if l.name == name {
			return true
		}
	}
	return false
}

func TestTable(t *testing.T) {
	results, err := parse("java\t4.4.0\tidempotent\tok\njava\t4.4.0\tetl\tn/a\njava\t4.4.0\tshare\tok\n" +
		"java-848\t4.3.1\tidempotent\tok\njava-848\t4.3.1\tgroup\tok\n")
	if err != nil {
		t.Fatal(err)
	}
	const want = "| Java | Apache Kafka's own client (kafka-clients) | 4.4.0, 4.3.1 | ✓ | – | 4.3.1 | – | – | 4.4.0 |\n"
	if got := table(results); !strings.Contains(got, want) {
		t.Errorf("the table has no row\n%s\nbut\n%s", want, got)
	}
	if _, err := parse("java\t4.4.0\tok\n"); err == nil {
		t.Error("a line without a step was accepted")
	}
}
