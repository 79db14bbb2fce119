package demo

// withDatabase is empty in a browser, because bbolt needs memory-mapped files.
var withDatabase []Demo
