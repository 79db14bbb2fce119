// Package junit writes test results in the XML format that CI servers read, as defined by Ant's JUnit task.
package junit

import (
	"encoding/xml"
	"fmt"
	"io"
)

// Suites holds all results of a run. Write fills in the counts.
type Suites struct {
	XMLName  xml.Name `xml:"testsuites"`
	Name     string   `xml:"name,attr,omitempty"`
	Tests    int      `xml:"tests,attr"`
	Failures int      `xml:"failures,attr"`
	Time     Seconds  `xml:"time,attr"`
	Suites   []Suite  `xml:"testsuite"`
}

// A Suite is a group of related tests.
type Suite struct {
	Name      string  `xml:"name,attr"`
	Tests     int     `xml:"tests,attr"`
	Failures  int     `xml:"failures,attr"`
	Errors    int     `xml:"errors,attr"`
	Skipped   int     `xml:"skipped,attr"`
	Time      Seconds `xml:"time,attr"`
	Timestamp string  `xml:"timestamp,attr"`

	Property *Property `xml:"properties>property"` // may be nil
	Cases    []Case    `xml:"testcase"`
}

// A Property is a fact about the run of a suite.
type Property struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

// A Case is one test. It has passed if it was neither skipped nor failed.
type Case struct {
	Name      string   `xml:"name,attr"`
	ClassName string   `xml:"classname,attr"`
	Time      Seconds  `xml:"time,attr"`
	Skipped   *Message `xml:"skipped,omitempty"`
	Failure   *Message `xml:"failure,omitempty"`
	Output    string   `xml:"system-out,omitempty"`
}

// A Message explains why a test was skipped or failed.
type Message struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

// Seconds is a duration that is written with three decimals.
type Seconds float64

// MarshalText formats s with three decimals, for encoding/xml.
func (s Seconds) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%.3f", float64(s)), nil }

// Timestamp is the time layout of Suite.Timestamp.
const Timestamp = "2006-01-02T15:04:05"

// Write fills in the counts of tests, failures and skipped tests, and writes all to w as an XML document.
func Write(w io.Writer, all Suites) error {
	for i := range all.Suites {
		s := &all.Suites[i]
		s.Tests = len(s.Cases)
		for _, c := range s.Cases {
			if c.Skipped != nil {
				s.Skipped++
			}
			if c.Failure != nil {
				s.Failures++
			}
		}
		all.Tests, all.Failures = all.Tests+s.Tests, all.Failures+s.Failures
	}
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	enc := xml.NewEncoder(w)
	enc.Indent("", "  ")
	if err := enc.Encode(all); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}
