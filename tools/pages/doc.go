// Package pages holds tests only: they open the pages that oncelog writes in a browser.
//
// It is a separate module, so that the browser driver is not a dependency of oncelog.
package pages
