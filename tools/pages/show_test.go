package pages

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// For a run of oncelog try that lost records and for one that duplicated some, the page that oncelog try show writes
// says what was found, where and why, and explains every request that it shows.
func TestARunOfATryIsShown(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	dir := t.TempDir()
	var result struct {
		Effects []struct {
			Lost    json.Number `json:"lost_run"`
			Doubled json.Number `json:"doubled_run"`
		}
	}
	tries(t, dir, 1, "--input", "orders", "--", "sh", "billing.sh")
	files, err := filepath.Glob(filepath.Join(dir, ".oncelog", "try", "*", "result.json"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the results are %v, %v", files, err)
	}
	text, err := os.ReadFile(files[0])
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ run, title, mark string }{
		"lost":    {result.Effects[0].Lost.String(), "missing from receipts", "not in receipts"},
		"doubled": {result.Effects[0].Doubled.String(), "in receipts twice", "again"},
	} {
		t.Run(name, func(t *testing.T) {
			_, address, found := strings.Cut(string(tries(t, dir, 0, "show", c.run)), "file://")
			if !found {
				t.Fatalf("run %q has no page", c.run)
			}
			tb := open(t, browser, "file://"+strings.TrimSpace(address), looks[2])
			tb.until(t, patience, "what was found", `document.querySelector("#finding h2").innerText.includes("`+c.title+`")`)
			tb.until(t, patience, "where", `document.querySelector("#lanes .twin")?.textContent.includes("`+c.mark+`")`)
			tb.until(t, patience, "why", `document.getElementById("why").innerText.includes("`+c.title+`")`)
			tb.judge(t)
			if name == "doubled" {
				tb.until(t, patience, "the step that wrote the copy", `document.querySelector("#followed [aria-pressed=true]").innerText.includes("again")`)
			}
			tb.keep(t, filepath.Join(pictures(t), "try-show-"+name+".png"))
			if unknown := await[[]string](t, tb, unexplained); len(unknown) > 0 {
				t.Errorf("the page has no sentence of the brokers for %q", unknown)
			}
			tb.click(t, `#followed li:first-child button`)
			tb.until(t, patience, "the past", `document.body.classList.contains("back-then") && document.querySelector("#followed button").ariaPressed === "true"`)
			tb.quiet(t)
		})
	}
}

// unexplained is a script that returns the requests and events that the page shows and the file does not explain.
const unexplained = `(async () => {
	const { why } = JSON.parse(document.getElementById("session").textContent)
	const said = new Set(Object.values(why).map(answer => answer.text)), unknown = []
	for (const { dataset: { arg } } of document.querySelectorAll("#wire .exchange, #story button")) {
		[...document.querySelectorAll("[data-do=choose]")].find(one => one.dataset.arg === arg).dispatchEvent(new MouseEvent("click", { bubbles: true }))
		const known = () => said.has(document.getElementById("why")?.textContent) && document.querySelector("[data-do=choose][aria-pressed=true]")?.dataset.arg === arg
		for (let i = 0; i < 200 && !known(); i++) await new Promise(done => setTimeout(done, 50))
		if (!known()) unknown.push(arg)
	}
	return unknown
})()`
