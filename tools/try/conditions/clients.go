package conditions

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ReadClients returns the failures of each client library by its name. It takes them from the first table of
// docs/results/clients.md, which make interop writes from its recorded results.
func ReadClients(root string) (map[string]string, error) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "results", "clients.md"))
	if err != nil {
		return nil, err
	}
	return parseClients(string(page))
}

// parseClients words the failures of each library in page as a condition of a verdict. A library without any has "".
func parseClients(page string) (map[string]string, error) {
	_, rest, _ := strings.Cut(page, "<!-- guarantees:")
	table, _, _ := strings.Cut(rest, "<!-- end -->")
	var rows [][]string
	for line := range strings.Lines(table) {
		if strings.HasPrefix(line, "| ") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \r\n"), " | "))
		}
	}
	if len(rows) < 2 {
		return nil, errors.New("docs/results/clients.md has no table of guarantees")
	}
	anchor := strings.NewReplacer("`", "", ",", "", " ", "-")
	clients := map[string]string{}
	for _, cells := range rows[1:] {
		var broken []string
		for i, guarantee := range rows[0] {
			if i < len(cells) && strings.Contains(cells[i], "✗") {
				broken = append(broken, fmt.Sprintf("[%s](clients.md#%s)", guarantee, anchor.Replace(guarantee)))
			}
		}
		name, _, _ := strings.Cut(cells[0], " ")
		if clients[name] = ""; len(broken) > 0 {
			clients[name] = fmt.Sprintf("in other tests, %s broke %s", cells[0], ListOf(broken))
		}
	}
	return clients, nil
}

// ListOf joins words as in "a, b and c". There must be at least one.
func ListOf(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
