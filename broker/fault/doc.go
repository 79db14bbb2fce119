// Package fault defines fault injection rules as data: which requests are affected, and how.
//
// A Rule is parsed from one line, such as "lose-response api=Produce topic=orders nth=2", or from a JSON object with the
// same keys. A Set holds rules, decides for each Event whether one applies, and records the hits. A rule counts the
// events that it matches, so it hits the same logical event again when the same clients repeat the same actions: the
// decision depends on no clock and no shared random number.
//
// The package only decides, and carries out no fault. It uses neither the network nor the disk.
package fault
