package pages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// markup is a user name that must not be interpreted as HTML.
const markup = `<img src=x> & alice`

const password = "c0rrect-horse"

// uses sends a record to orders and reads it in the group billing, with name as the client id.
func uses(t *testing.T, b broker, name string, opts ...kgo.Opt) {
	t.Helper()
	send(t.Context(), t, producer(t, b, name, opts...), "order-1")
	group := producer(t, b, name, append(opts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
	if err := group.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
}

// saysWho checks that each place on the console page that names the client shop also shows that it is logged in as user.
func (tb *tab) saysWho(t *testing.T, user string) {
	t.Helper()
	for place, selector := range map[string]string{
		"the head of its requests": `#wire .life .user`, "its arrow": `#wire .exchange title`, "its batch": `#lanes .batch title`, "its group": `#groups .tag`,
	} {
		tb.until(t, patience, place, `[...document.querySelectorAll('`+selector+`')].some(one => one.textContent.includes('User:`+user+`'))`)
	}
	for _, chosen := range []string{"#wire .exchange", "#lanes .batch"} {
		tb.click(t, chosen)
		tb.until(t, patience, "who has logged in", `document.querySelector('#details .login')?.textContent === 'shop is logged in as User:`+user+`.'`)
	}
}

// With a broker that requires a login, the console page and the session file that it saves show each client's user name
// as plain text, and the file does not contain the password.
func TestThePageSaysWhoIsLoggedIn(t *testing.T) {
	t.Parallel()
	chromium := browse(t)
	dir, file := t.TempDir(), ""
	t.Run("live", func(t *testing.T) {
		tb, b := watch(t, "--user", markup+":"+password)
		uses(t, b, "shop", kgo.SASL(plain.Auth{User: markup, Pass: password}.AsMechanism()))
		tb.saysWho(t, markup)
		tb.judge(t)
		file = tb.save(t, dir)
		tb.quiet(t)
	})
	if t.Failed() {
		return
	}
	if content, err := os.ReadFile(file); err != nil || strings.Contains(string(content), password) {
		t.Errorf("%v; the file has the password", err)
	}
	tb := open(t, chromium, fileURL(file), looks[1])
	tb.saysWho(t, markup)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "login.png"))
	tb.quiet(t)
}

// TestThePageSaysNothingOfLoginsWithoutOne checks that the console page shows no user if the broker requires no login.
func TestThePageSaysNothingOfLoginsWithoutOne(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	uses(t, b, "shop")
	tb.until(t, patience, "the requests and the group", `document.querySelector('#wire .exchange') && document.querySelector('#groups .tag')`)
	tb.click(t, "#lanes .batch")
	tb.until(t, patience, "what the batch is", `document.querySelector('#details #why')`)
	if text := eval[string](t, tb, `document.querySelector('#logs').textContent`); strings.Contains(text, "User:") || strings.Contains(text, "logged in") {
		t.Errorf("the page speaks of a login: %s", text)
	}
	tb.quiet(t)
}
