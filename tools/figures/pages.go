package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
	readme      = "README.md"
	resultsPage = "docs/results/performance.md"

	summaryMarker = "<!-- summary: make figures writes this -->\n"
	detailsMarker = "<!-- details: make figures writes this -->\n"
	endMarker     = "<!-- end -->\n"
)

// split returns the text of a page before, between and after marker and its end marker.
func split(page, marker string) (before, block, after string, err error) {
	before, rest, _ := strings.Cut(page, marker)
	block, after, found := strings.Cut(rest, endMarker)
	if !found || strings.Contains(block, "<!--") {
		return "", "", "", fmt.Errorf("the line %q or its %q is missing", marker, endMarker)
	}
	return before, block, after, nil
}

// fillPages returns the pages below root, by file name, with the given texts between their markers.
func fillPages(root, summary, details string) (map[string]string, error) {
	pages := map[string]string{}
	for name, blocks := range map[string]map[string]string{
		readme:      {summaryMarker: summary},
		resultsPage: {summaryMarker: summary, detailsMarker: details},
	} {
		content, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		pages[name] = string(content)
		for marker, block := range blocks {
			before, _, after, err := split(pages[name], marker)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			pages[name] = before + marker + "\n" + block + "\n" + endMarker + after
		}
	}
	return pages, nil
}

// writePages replaces the texts between the markers. If a page lacks a marker, it changes neither page.
func writePages(root, summary, details string) error {
	pages, err := fillPages(root, summary, details)
	if err != nil {
		return err
	}
	for name, page := range pages {
		if err := os.WriteFile(filepath.Join(root, name), []byte(page), 0o644); err != nil {
			return err
		}
	}
	return nil
}
