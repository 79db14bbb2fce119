package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

func TestThePageShowsFailedAndUnsupportedCells(t *testing.T) {
	clients, err := driver.ReadClients("..")
	if err != nil {
		t.Fatal(err)
	}
	cells := cellsOf(clients)
	for _, c := range cells {
		if c.unsupported() == "" {
			c.summary = "once"
		}
		if c.repaired() && c.client.Name == java {
			c.summary, c.wrong = loss, []string{"harm"}
		}
		if c.client.Name == "kafka-go" && c.situation.name == "start at latest" {
			c.summary, c.wrong = summarize(example()), []string{"a false statement"}
		}
	}
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("before\n"+begin+"old\n"+end+"after\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := writePage(path, cells); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"before\n" + begin + "\n## Producers", end + "after\n", "- KafkaJS reads only in groups.\n",
		"| late abort | once → once | once, no repair | once → **failed** (loss) | |\n", ": once, not visible |\n",
		"| classic group | once | once | once | **failed** (duplicate, equal, sent again, skipped) | - | - | once |\n",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

func TestThePageDescribesEachHazard(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	prose, _, _ := strings.Cut(string(page), begin)
	for _, h := range hazards {
		if !strings.Contains(prose, "\n| "+h.name+" | ") {
			t.Errorf("the page does not describe the hazard %q", h.name)
		}
	}
}
