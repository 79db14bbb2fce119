package login

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/auth"
)

// JavaFile writes only ASCII, because Java reads properties as Latin-1, and a user name and password with other
// characters are read back unchanged.
func TestAnyNameIsReadFromTheJavaFile(t *testing.T) {
	want := User{Name: "zoë", Password: "東京 \"\\ 🔑\n"}
	text := (&Setup{Users: []User{want}}).JavaFile("localhost:9092")
	if strings.ContainsFunc(text, func(c rune) bool { return c > '~' }) {
		t.Errorf("not ASCII:\n%s", text)
	}
	properties, err := broker.ReadProperties(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	client, err := auth.ReadClient(properties, nil)
	if err != nil || client.User != want.Name || client.Password != want.Password {
		t.Errorf("got %+v, %v from\n%s", client, err, text)
	}
}
