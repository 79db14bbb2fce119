// Package spelling suggests the intended name for a misspelled flag or setting.
package spelling

import (
	"iter"
	"slices"
)

// maxDistance is the largest edit distance at which a name is suggested.
const maxDistance = 2

// maxShortName is the length up to which two edits often lead to an unrelated word, as from "yes" to "tls".
const maxShortName = 5

// Nearest returns the known name with the smallest edit distance to name, or "" if none is near. A name of six or more
// bytes may have two edits. One of three to five bytes may have one edit or misplaced letters, and a shorter one gets no
// suggestion. In a tie, the first wins.
func Nearest(name string, known iter.Seq[string]) string {
	if len(name) <= maxDistance {
		return "" // any short name would be near
	}
	nearest, least := "", maxDistance+1
	for candidate := range known {
		distance := edits(name, candidate)
		isTypo := distance < maxDistance || len(name) > maxShortName || hasSameBytes(name, candidate)
		if isTypo && distance < least {
			nearest, least = candidate, distance
		}
	}
	return nearest
}

// hasSameBytes reports whether a and b differ at most in the order of their bytes.
func hasSameBytes(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}

// edits returns the Levenshtein distance between a and b: the number of bytes to insert, remove or replace.
func edits(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replaced := diagonal
			if a[i] != b[j] {
				replaced++
			}
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
