// Package trydemo has the commands try and demo, which show what failures do to a program. The packages try and demo
// do the work.
//
//	try.go        oncelog try
//	try_input.go  reads the input of --data; try_json.go tells records from a fixture
//	try_runs.go   try again, show and list
//	browser.go    opens a report in the browser
//	demo.go       oncelog demo
//	demo_narrator.go  prints the steps and results of a demo
package trydemo
