package cmd_test

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"
)

// TestCommandsCanBePasted checks that the commands of all Markdown files and of the console mean the same in an interactive zsh,
// the shell of macOS, as in a script. That includes the help, because docs/reference/commands.md has all of it.
func TestCommandsCanBePasted(t *testing.T) {
	checked := 0
	for _, name := range slices.Concat(files(t, ".md"), filesBelow(t, "tools", ".md"), filesBelow(t, "testkit/console/page", ".js")) {
		commands := markdownCommands
		if path.Ext(name) == ".js" {
			commands = consoleCommands
		}
		for _, command := range commands(readFile(t, name)) {
			checked++
			for _, problem := range pasteProblems(command) {
				t.Errorf("%s: %s", name, problem)
			}
		}
	}
	if checked == 0 {
		t.Error("found no command")
	}
}

// programs matches the start of a command in a text that is not marked as one.
const programs = `(?:[A-Z_]+=\S+ )*(?:(?:bin/)?oncelog|make|go|git|docker|curl|pip|uv|pytest|npm|npx|mvn|brew|kcat|kafka-[a-z-]+) `

var (
	fencedBlock = regexp.MustCompile("(?ms)^ *```(\\w*)[^\n]*\n(.*?)^ *```$")
	inlineCode  = regexp.MustCompile("`[^`\n]+`")
	spanCommand = regexp.MustCompile("^`(" + programs + ".*)`$")
	// A command continues after a backslash or a pipe, and in a here-document.
	promptedCommand = regexp.MustCompile(`(?m)^ *\$ ((?:.*[\\|]\n)*(?:.*<<.*\n(?s:.*?)^ *(?:END|EOF)$|.*))`)
	helpExamples    = regexp.MustCompile(`(?m)^Examples:\n((?:.+\n)+)`)
	// Two spaces end a command in a table of the help.
	lineCommand   = regexp.MustCompile(`(?m)^(?: +|\$ )?(oncelog(?: \S+)+(?: +#.*)?)`)
	helpUsage     = regexp.MustCompile(`(?m)^Usage:\n(?:.+\n)+`)
	quotedCommand = regexp.MustCompile("['`](oncelog [^'`\n]*)['`]")
)

// markdownCommands returns the scripts of the sh blocks, the commands of the console blocks, the examples of help texts, and the
// commands in code spans.
func markdownCommands(text string) (commands []string) {
	for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
		switch language, body := block[1], block[2]; language {
		case "sh", "bash":
			commands = append(commands, body)
		case "console":
			commands = append(commands, firstGroups(promptedCommand, body)...)
		case "text", "":
			commands = append(commands, firstGroups(helpExamples, body)...)
			prose := helpUsage.ReplaceAllString(helpExamples.ReplaceAllString(body, ""), "")
			commands = append(commands, firstGroups(lineCommand, prose)...)
		}
	}
	for _, span := range inlineCode.FindAllString(fencedBlock.ReplaceAllString(text, ""), -1) {
		commands = append(commands, firstGroups(spanCommand, strings.ReplaceAll(span, `\|`, "|"))...) // tables escape a pipe
	}
	return commands
}

// consoleCommands returns the commands in the strings of a JavaScript file.
func consoleCommands(source string) []string { return firstGroups(quotedCommand, source) }

func firstGroups(pattern *regexp.Regexp, text string) (groups []string) {
	for _, found := range pattern.FindAllStringSubmatch(text, -1) {
		groups = append(groups, found[1])
	}
	return groups
}

var (
	escaped = regexp.MustCompile(`(?s)\\.`)
	// filePattern matches a pattern that the shell is meant to expand: the files with one extension in a directory.
	filePattern  = regexp.MustCompile(`^[\w~./-]+/\*\.\w+$`)
	historyEvent = regexp.MustCompile(`![^\s=(]`)
)

// pasteProblems describes each part of a script that an interactive zsh with its default options refuses or changes.
func pasteProblems(script string) (problems []string) {
	file, err := syntax.NewParser(syntax.KeepComments(true)).Parse(strings.NewReader(script), "")
	if err != nil {
		return []string{fmt.Sprintf("%v: %s", err, script)}
	}
	report := func(at syntax.Node, problem string) {
		problems = append(problems, problem+": "+strings.Split(script, "\n")[at.Pos().Line()-1])
	}
	lists := map[string]bool{} // the variables whose value can have several words
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Comment:
			report(node, "zsh has no comments at its prompt; move this one into the text")
		case *syntax.Assign:
			if node.Value != nil {
				lists[node.Name.Value] = strings.Contains(script[node.Pos().Offset():node.End().Offset()], " ")
			}
		case *syntax.CallExpr:
			for _, word := range node.Args {
				if problem := argumentProblem(word, lists); problem != "" {
					report(word, problem)
				}
			}
		case *syntax.Redirect:
			return node.Hdoc == nil // a here-document has no events
		case *syntax.ParamExp:
			return false // $! is no event
		case *syntax.Lit:
			withNext := script[node.Pos().Offset():min(int(node.End().Offset())+1, len(script))]
			if historyEvent.MatchString(escaped.ReplaceAllString(withNext, "_")) {
				report(node, "zsh looks up ! in its history; use single quotes")
			}
		}
		return true
	})
	return problems
}

// argumentProblem describes how zsh would expand the unquoted parts of word. It returns "" if zsh leaves them as they are.
// lists has the variables that other shells split into words.
func argumentProblem(word *syntax.Word, lists map[string]bool) string {
	if variable, ok := word.Parts[0].(*syntax.ParamExp); ok && lists[variable.Param.Value] {
		return "zsh does not split a variable into words; use an array or a function"
	}
	unquoted := ""
	for _, part := range word.Parts {
		if literal, ok := part.(*syntax.Lit); ok {
			unquoted += escaped.ReplaceAllString(literal.Value, "_")
		} else {
			unquoted += "_"
		}
	}
	switch {
	case unquoted == "[" || unquoted == "=" || filePattern.MatchString(unquoted):
		return ""
	case strings.ContainsAny(unquoted, "*?["):
		return "zsh takes *, ? and [ for a pattern of files; use quotes"
	case strings.HasPrefix(unquoted, "="):
		return "zsh takes a word that begins with = for the name of a program; use quotes"
	}
	return ""
}

// The expected results are those of zsh 5.9, started with -f -i.
func TestPasteProblems(t *testing.T) {
	for script, want := range map[string]string{
		`echo a # b`:                       "comments",
		"# b\necho a":                      "comments",
		`echo txid=billing*`:               "pattern",
		`echo crash/*`:                     "pattern",
		`echo localhost:1/a?b=c`:           "pattern",
		`echo oncelog[extra]`:              "pattern",
		`echo "a"*`:                        "pattern",
		`echo "$(echo a*)"`:                "pattern",
		`echo =a`:                          "begins with =",
		`echo a == b`:                      "begins with =",
		`echo a!b`:                         "history",
		`echo "a!b"`:                       "history",
		`echo "a!"`:                        "history",
		"a='b c'\necho $a":                 "split",
		"a=(b c) d=e\necho \"${a[@]}\" $d": "",
		`echo 'a`:                          "quote",
		`echo a#b '#' "# c"`:               "",
		`echo 'a*' "b?" \[ x='*' '=a'`:     "",
		`echo 'a!b' a\!b "a! b" a!=b $!`:   "",
		`A=* echo $? dist/*.tgz`:           "",
		`[ a = b ] || ! false`:             "",
		"cat <<END\n# [a*]\nEND":           "",
		"cat <<END\na!b\nEND":              "",
	} {
		got := strings.Join(pasteProblems(script), "; ")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

func TestMarkdownCommands(t *testing.T) {
	for text, want := range map[string][]string{
		"```sh\na\nb\n```":        {"a\nb\n"},
		"  ```sh\n  a\n  ```":     {"  a\n"},
		"```\noncelog a # b\n```": {"oncelog a # b"},
		"```python\nmake a\n```":  nil,
		"```console\n$ a \\\n b\noutput\n$ cat <<END\nc\nEND\n```":                   {"a \\\n b", "cat <<END\nc\nEND"},
		"```text\nUsage:\n  oncelog a [flags]\n\nExamples:\n  a | b\n\nFlags:\n```":  {"  a | b\n"},
		"```text\nTry:\n  oncelog a*   lists all?\n  oncelog b  # c\n```":            {"oncelog a*", "oncelog b  # c"},
		"Run `A=1 make a`, not `a*` or `b` make `c`. | `oncelog a \\| oncelog b*` |": {"A=1 make a", "oncelog a | oncelog b*"},
	} {
		if got := markdownCommands(text); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	source := "h('code', {}, 'oncelog why a*'), marked('Run `oncelog try`.')"
	if got, want := consoleCommands(source), []string{"oncelog why a*", "oncelog try"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
