package settings

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/internal/testutil"
)

var golden = flag.Bool("golden", false, "rewrite the tables of docs/reference/settings.md")

// TestReferencePageOfSettings checks that the tables in docs/reference/settings.md match the broker, topic and group settings
// defined in the code; -golden rewrites them.
func TestReferencePageOfSettings(t *testing.T) {
	var page strings.Builder
	page.WriteString("## Broker\n\n" + settingsTable(brokerKeys, brokerEffect, "changes at run time", func(k *key[Broker]) string {
		return yesOrNo(k.dynamic)
	}))
	page.WriteString("\n## Topic\n\n" + settingsTable(topicKeys, hasEffect, "broker setting", synonymNames))
	page.WriteString("\n## Group\n\n" + settingsTable(groupKeys, hasEffect, "broker setting", synonymNames))
	page.WriteString("\n## Settings without effect\n\n| setting | of | default | reason |\n|---|---|---|---|\n")
	page.WriteString(rowsWithoutEffect(brokerKeys, brokerEffect, "broker"))
	page.WriteString(rowsWithoutEffect(topicKeys, hasEffect, "topic") + rowsWithoutEffect(groupKeys, hasEffect, "group"))
	testutil.CheckPage(t, "../../../docs/reference/settings.md", page.String(), *golden)
}

// TestReferenceStatesTheTrueEffect checks that a setting's description says "Has no effect" exactly if no code uses the
// setting's value.
func TestReferenceStatesTheTrueEffect(t *testing.T) {
	source := testutil.Source(t, "../../../internal/auth") + testutil.Source(t, "../server") + testutil.Source(t, "../membership")
	for i := range brokerKeys.keys {
		k := &brokerKeys.keys[i]
		ofTopic := topicSettingOf(k.name)
		used := k.bind != nil || ofTopic != nil && ofTopic.bind != nil || isLookedUp(source, k.name)
		if used != brokerEffect(k) {
			t.Errorf("%s: its value is used = %v, but its description is %q", k.name, used, k.doc)
		}
	}
	checkBoundKeys(t, topicKeys)
	checkBoundKeys(t, groupKeys)
}

// isLookedUp reports whether source reads a setting of TLS or SASL by its name. Such settings are not bound to a field, because
// each listener can have its own value.
func isLookedUp(source, name string) bool {
	if !slices.ContainsFunc(securityKeys, func(k key[Broker]) bool { return k.name == name }) {
		return false
	}
	source = strings.ReplaceAll(source, `{name: "`+name+`"`, "") // its row in the table
	return strings.Contains(source, `"`+name+`"`) || strings.Contains(source, `"`+strings.TrimPrefix(name, "sasl.oauthbearer.")+`"`)
}

func checkBoundKeys[S any](t *testing.T, table keyTable[S]) {
	t.Helper()
	for i := range table.keys {
		if k := &table.keys[i]; (k.bind != nil) != hasEffect(k) {
			t.Errorf("%s: its value is used = %v, but its description is %q", k.name, k.bind != nil, k.doc)
		}
	}
}

// hasEffect reports whether the description of k claims that the setting changes the broker's behavior.
func hasEffect[S any](k *key[S]) bool {
	return !strings.HasPrefix(k.doc, "Has no effect") && !strings.HasPrefix(k.doc, "Only false is possible")
}

// brokerEffect reports whether the description of the broker setting k claims that it changes the broker's behavior. If
// k is the default for a topic setting, that setting's description must claim so too.
func brokerEffect(k *key[Broker]) bool {
	ofTopic := topicSettingOf(k.name)
	return hasEffect(k) && (ofTopic == nil || hasEffect(ofTopic))
}

// topicSettingOf returns the topic setting whose default is the named broker setting, or nil.
func topicSettingOf(name string) *key[Topic] {
	for i := range topicKeys.keys {
		k := &topicKeys.keys[i]
		if slices.ContainsFunc(k.synonyms, func(s synonym) bool { return s.name == name }) {
			return k
		}
	}
	return nil
}

// settingsTable formats the settings for which effect reports true as a Markdown table, with each one's name, default and
// description. A further column has the heading column and the text that cell returns.
func settingsTable[S any](table keyTable[S], effect func(*key[S]) bool, column string, cell func(*key[S]) string) string {
	var out strings.Builder
	fmt.Fprintf(&out, "| setting | default | %s | description |\n|---|---|---|---|\n", column)
	for i := range table.keys {
		if k := &table.keys[i]; effect(k) {
			fmt.Fprintf(&out, "| `%s` | %s | %s | %s |\n", k.name, defaultText(k), cell(k), markdownText.Replace(k.doc))
		}
	}
	return out.String()
}

// rowsWithoutEffect formats the settings for which effect reports false as rows of a Markdown table.
func rowsWithoutEffect[S any](table keyTable[S], effect func(*key[S]) bool, scope string) string {
	var out strings.Builder
	for i := range table.keys {
		if k := &table.keys[i]; !effect(k) {
			reason := strings.TrimLeft(strings.TrimPrefix(k.doc, "Has no effect"), ":. ")
			fmt.Fprintf(&out, "| `%s` | %s | %s | %s |\n", k.name, scope, defaultText(k), markdownText.Replace(reason))
		}
	}
	return out.String()
}

func defaultText[S any](k *key[S]) string {
	switch {
	case k.null:
		return "not set"
	case k.def == "":
		return "empty"
	}
	return "`" + k.def + "`"
}

var markdownText = strings.NewReplacer("|", `\|`, "__", `\_\_`, "*", `\*`, "<", `\<`)

func synonymNames[S any](k *key[S]) string {
	var names []string
	for _, s := range k.synonyms {
		names = append(names, "`"+s.name+"`")
	}
	return strings.Join(names, ", ")
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
