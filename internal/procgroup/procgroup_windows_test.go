package procgroup

import "testing"

func TestGroupEndsWithTheProcessThatStartedIt(t *testing.T) {
	cmd := self(t, "abandon", "")
	child := connect(t, cmd)
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	child.closeTheirs()
	child.expectEnd(t)
}
