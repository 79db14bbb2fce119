// Package shell quotes the words of a command that oncelog prints as advice, so that it can be pasted into bash or zsh.
package shell

import (
	"runtime"
	"slices"
	"strings"
)

const plainCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.,:@/=-"

// isPlain reports whether word needs no quotes. zsh replaces a word that begins with = by the path of a program.
func isPlain(word string) bool {
	if runtime.GOOS == "windows" { // paths stay as they are, because cmd.exe has no single quotes
		word = strings.NewReplacer(`\`, "/", "~", "-").Replace(word)
	}
	return word != "" && word[0] != '=' && strings.Trim(word, plainCharacters) == ""
}

// Quote returns the words, separated by spaces, with single quotes around each one that a shell would split or expand.
func Quote(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if quoted[i] = word; !isPlain(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// Arguments returns the quoted arguments of an oncelog command, followed by its flags. If an argument begins with a dash,
// the command would read it as a flag. So the flags then come first, and "--" ends them.
func Arguments(arguments []string, flags ...string) string {
	if slices.ContainsFunc(arguments, func(word string) bool { return strings.HasPrefix(word, "-") }) {
		return Quote(slices.Concat(flags, []string{"--"}, arguments)...)
	}
	return Quote(slices.Concat(arguments, flags)...)
}

// Argument is like Arguments for a command with one argument, such as a transactional id.
func Argument(argument string, flags ...string) string {
	return Arguments([]string{argument}, flags...)
}
