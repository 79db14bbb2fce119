package config

import (
	"slices"
	"strings"
	"testing"
)

func TestSlotsInTheSettings(t *testing.T) {
	const own, before = "postgres://app:s3cr3t@localhost/shop_{slot}", "createdb shop_{slot}"
	for _, c := range []struct {
		db, cache, before, effect, arg string
		refused, shared                string
	}{
		{db: own, before: before},
		{db: own, before: `psql "$DB" -f schema.sql`, effect: "./rows.sh"},
		{db: own, before: "psql " + own, effect: "file:out-{slot}"},
		{db: own, cache: "redis://localhost/{slot}", before: before},
		{db: "host=localhost dbname=shop_{slot} password=s3cr3t", before: before},
		{db: "app:s3cr3t@tcp(localhost:3306)/shop_{slot}", before: before},
		{db: "jdbc:postgresql://localhost/shop?password=s3cr3t&currentSchema=s{slot}", before: before},
		{db: "postgres://localhost/shop", before: "for slot in a b; do drop ${slot}; done"},
		{db: own, cache: "redis://localhost/0", before: before, shared: "CACHE has no {slot}"},
		{db: own, cache: "redis://localhost/{slot}", before: `psql "$DB"`, shared: "neither {slot} nor CACHE"},
		{db: own, before: "createdb shop_1", shared: "neither {slot} nor DB"},
		{db: own, before: before, effect: "file:s3cr3t.txt", shared: ".txt has no {slot}"},
		{db: "5432", arg: "NAME=shop_{slot}", before: before, effect: "psql shop_{slot}"},
		{db: "5432", arg: "NAME=shop_{slot}", before: before, effect: "file:out", shared: "file:out has no {slot}"},
		{db: "5432", arg: "--format={slot}"},
		{db: "5432", arg: "NAME=shop_{slot}", before: "reset", effect: "psql shop_{slot}", refused: "both --before and an argument"},
		{db: "5432", arg: "NAME=${slot}", before: before, refused: "both --before and an argument"},
		{db: own, refused: "needs --before"},
		{db: "postgres://localhost/shop", before: before, refused: "must also be in a variable"},
		{db: "postgres://localhost/shop", effect: "psql shop_{slot}", refused: "must also be in a variable"},
		{db: "postgres://app:s3cr3t@db{slot}/shop", before: before, refused: "cannot be in the host"},
		{db: "postgres://app:s3cr3t@localhost:543{slot}/shop", before: before, refused: "cannot be in the host"},
		{db: "postgres://app:s3cr3t{slot}@localhost/shop", before: before, refused: "cannot be in the host"},
	} {
		t.Setenv("DB", c.db)
		t.Setenv("CACHE", c.cache)
		s := Settings{Program: []string{"env", c.arg}, Uses: []string{"DB"}, Before: c.before, Effects: []string{c.effect}}
		if c.cache != "" {
			s.Uses = append(s.Uses, "CACHE")
		}
		var refused, shared string
		if err := s.Resolve(nil); err != nil {
			refused = err.Error()
		} else if s.HasSlots() {
			shared = s.SharedBySlots()
		}
		for _, pair := range [][2]string{{refused, c.refused}, {shared, c.shared}} {
			if got, want := pair[0], pair[1]; !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "s3cr3t") {
				t.Errorf("%+v: %q, want %q", c, got, want)
			}
		}
	}
}

func TestASlotIsFilledIn(t *testing.T) {
	t.Setenv("DB", "postgres://localhost/shop_{slot}")
	s := Settings{Uses: []string{"DB"}, Before: "reset {slot} ${slot}"}
	if got := s.InSlot(s.Before, 3); got != s.Before {
		t.Errorf("without a variable that has a slot: %q", got)
	}
	if err := s.Resolve(nil); err != nil {
		t.Fatal(err)
	}
	got := append(s.SlotVariables(3), s.InSlot(s.Before, 3), s.InSlot(s.Services[0].Address.WithLocalPort(7), 3))
	if want := []string{"DB=postgres://localhost/shop_3", "reset 3 ${slot}", "postgres://127.0.0.1:7/shop_3"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
