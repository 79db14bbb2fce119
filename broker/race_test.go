//go:build race

package broker

// raceDetector is true if the race detector is on. It makes pools drop items, so allocation counts are unreliable.
const raceDetector = true
