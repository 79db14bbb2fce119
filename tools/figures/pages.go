package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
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

// fillPage returns the page of results below root, with the given texts between its markers.
func fillPage(root, summary, details string) (string, error) {
	content, err := os.ReadFile(filepath.Join(root, resultsPage))
	if err != nil {
		return "", err
	}
	page := string(content)
	for marker, block := range map[string]string{summaryMarker: summary, detailsMarker: details} {
		before, _, after, err := split(page, marker)
		if err != nil {
			return "", fmt.Errorf("%s: %w", resultsPage, err)
		}
		page = before + marker + "\n" + block + "\n" + endMarker + after
	}
	return page, nil
}

// writePage replaces the texts between the markers. If the page lacks a marker, it changes nothing.
func writePage(root, summary, details string) error {
	page, err := fillPage(root, summary, details)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, resultsPage), []byte(page), 0o644)
}
