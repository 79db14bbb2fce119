package relay

import (
	"slices"
	"testing"
)

func TestWhatAStatementMayChange(t *testing.T) {
	for sql, want := range map[string]statement{
		`INSERT INTO "app"."orders" (id) VALUES ($1)`:            {"INSERT app.orders", true},
		"BEGIN; /* update cache */ update only totals set n = 1": {"UPDATE totals", true},
		"insert ignore into `orders` values (?)":                 {"INSERT orders", true},
		"WITH due AS (SELECT 1 FOR UPDATE) DELETE FROM outbox":   {"DELETE outbox", true},
		"CALL book('a')":                                               {"CALL book", true},
		"COPY orders (id) FROM STDIN":                                  {"COPY orders", true},
		"SELECT book('a')":                                             {"book()", false},
		"select * from app.book ($1, now())":                           {"app.book()", false},
		"BEGIN; SELECT coalesce(count(*), 0), book(id) FROM orders":    {"book()", false},
		"WITH one AS (SELECT book(1)) TABLE one":                       {"book()", false},
		"DO $$ BEGIN PERFORM 1; END $$":                                {"DO", false},
		"EXECUTE store('a')":                                           {"EXECUTE", false},
		"LOCK TABLE orders; INSERT INTO orders VALUES (1)":             {"INSERT", false},
		"SELECT EXISTS (SELECT 1 FROM orders WHERE id IN ($1))":        {},
		"SELECT id FROM orders WHERE note = 'a; book(1)' FOR UPDATE":   {},
		"SELECT 1 -- book(1)":                                          {},
		"SELECT pg_advisory_xact_lock(hashtext($1::varchar(9)))":       {},
		"WITH due (id) AS (VALUES (1)) SELECT * FROM unnest($1) t (n)": {},
		"SELECT format_type(oid, NULL) FROM pg_type":                   {},
		"select pg_catalog.version(); SHOW timezone; COMMIT;":          {},
		"-- ping": {},
	} {
		if got, _ := parseSQL([]byte(sql)); got != want {
			t.Errorf("%s: got %+v, want %+v", sql, got, want)
		}
	}
	for command, want := range map[string]statement{
		"SET": {"SET", true}, "EVALSHA": {"EVAL", true}, "BF.ADD": {"BF.ADD", false}, "LPOS": {}, "MULTI": {}, "PASS-W0RD": {},
	} {
		if got := parseRedis(command); got != want {
			t.Errorf("%s: got %+v, want %+v", command, got, want)
		}
	}
}

// A lister is an Exchange that lists the statements that may write.
type lister struct {
	gate
	names []string
}

func (l *lister) MayWrite(name string) { l.names = append(l.names, name) }

func TestAPreparedFunctionCountsWhenItIsExecuted(t *testing.T) {
	var w rewriter
	var step lister
	w.fromClient([]byte(pgStartup+pg('P', "s\x00SELECT book($1)\x00\x00\x00")+pg('B', "\x00s\x00")), &step)
	if len(step.names) > 0 {
		t.Errorf("before the execution: %q", step.names)
	}
	execute := pg('E', "\x00\x00\x00\x00\x00")
	if sent := w.fromClient([]byte(execute), &step); string(sent) != execute || !slices.Equal(step.names, []string{"book()"}) {
		t.Errorf("the server gets %q, and the names are %q", sent, step.names)
	}
}
