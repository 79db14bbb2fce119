package pages

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

var soak = flag.Duration("soak", 0, "how long TestThePlaygroundStaysSmall runs demos and faults; 0: not at all")

// maxTab is the memory limit of a tab in MB, including all brokers.
const maxTab = 400

// The browser tab of the playground, whose three brokers run inside it, stays within maxTab MB while all demos run
// repeatedly and records are sent under injected faults. The test runs only with -soak.
func TestThePlaygroundStaysSmall(t *testing.T) {
	t.Parallel()
	if *soak == 0 {
		t.Skip("it takes minutes: make soak")
	}
	tb := play(t, *soak+2*time.Minute, "?brokers=3#view=logs")
	eval[bool](t, tb, `window.rounds = 0, (async () => {
		`+inServer+`
		const demos = await ask('GET', 'api/demos')
		const before = {} // why a demo failed in the last round: a busy machine may spoil it once
		window.failures = []
		for (;; rounds++) for (const { name } of demos) {
			let why = ''
			await stream('POST', 'api/demos/' + name + '?pace=fast', step => { if (step.kind === 'failed') why ||= name + ': ' + step.what })
			if (why) failures.push(why)
			if (why && before[name]) throw new Error('twice in a row, ' + why)
			before[name] = why
		}
	})().catch(error => { window.wrong = error.message }), true`)
	eval[bool](t, tb, `window.sent = 0, (async () => {
		`+inServer+`
		const faults = ['lose-response', 'drop', 'duplicate']
		for (let n = 0;; n++) {
			const { id } = await ask('POST', 'api/faults', { rule: faults[n % faults.length] + ' api=Produce topic=orders' })
			const { records } = await ask('POST', 'api/records', { topic: 'orders', value: 'order-{n}', count: 10, idempotent: n % 2 === 0 })
			sent += records.length
			await ask('DELETE', 'api/faults/' + id)
			await new Promise(done => setTimeout(done, 500))
		}
	})().catch(error => { window.wrong = error.message }), true`)
	began := time.Now()
	for range time.Tick(20 * time.Second) {
		if time.Since(began) > *soak {
			t.Logf("demos that failed once: %q", eval[[]string](t, tb, `failures`))
			return
		}
		mb := rendererMB(t)
		t.Logf("after %v: %d MB; %s", time.Since(began).Round(time.Second), mb, eval[string](t, tb, `rounds + ' times all demos, ' + sent + ' records sent'`))
		if wrong := eval[string](t, tb, `window.wrong ?? ''`); wrong != "" {
			t.Fatal(wrong)
		}
		if mb > maxTab {
			t.Errorf("the tab holds %d MB, want %d at most", mb, maxTab)
		}
	}
}

// rendererMB returns the private memory, in MB, of the largest Chromium renderer process that this test has started.
func rendererMB(t *testing.T) (most int) {
	t.Helper()
	found, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range found {
		command, err := os.ReadFile(name)
		pid := filepath.Base(filepath.Dir(name))
		if err != nil || !strings.Contains(string(command), "--type=renderer") || !ours(pid) {
			continue
		}
		kb, err := strconv.Atoi(strings.TrimSuffix(status(pid, "RssAnon"), " kB"))
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, kb/1000)
	}
	if most == 0 {
		t.Fatal("found no renderer of the browser")
	}
	return most
}

// ours reports whether a process descends from this one.
func ours(pid string) bool {
	for pid != "" && pid != "0" {
		if pid == fmt.Sprint(os.Getpid()) {
			return true
		}
		pid = status(pid, "PPid")
	}
	return false
}

// status returns the named field of /proc/PID/status, or "" if the process is gone.
func status(pid, name string) string {
	text, err := os.ReadFile("/proc/" + pid + "/status")
	if err != nil {
		return ""
	}
	_, rest, _ := strings.Cut(string(text), "\n"+name+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}
