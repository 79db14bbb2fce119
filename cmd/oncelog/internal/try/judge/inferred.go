package judge

import "slices"

// An inferred output is a topic that the program writes to beside --effects, and that --output does
// not name. It may hold logs, whose texts vary, and which repeat when the work does. So its results
// are only counted, and only their loss breaks a guarantee.

// Binding returns the part of w that can break a guarantee: of an inferred output, only the losses.
func (w Wrong) Binding() Wrong {
	if w.Inferred {
		w.Doubled = nil
	}
	return w
}

// limitInferred reduces w, the deviations in an inferred output, to the records that have results
// there without a failure. It leaves nothing in the control run, or of an output in e.Unjudged.
func (e *Observation) limitInferred(w *Wrong) {
	if e.Control || slices.Contains(e.Unjudged, w.Effect) {
		*w = Wrong{Effect: w.Effect}
		return
	}
	isNew := func(key string) bool { return CountIn(e.Usual, w.Effect, key) == 0 }
	w.Doubled, w.Uncommitted = slices.DeleteFunc(w.Doubled, isNew), slices.DeleteFunc(w.Uncommitted, isNew)
	w.Differs, w.Aborted, w.Values = nil, nil, nil
}

// VaryingInferred returns how the inferred outputs of e, the control run, differ from those of the
// first run without a failure.
func (e *Observation) VaryingInferred() []Wrong {
	return slices.DeleteFunc(Compare(e.Usual, e.Yields), func(w Wrong) bool {
		return !w.Inferred || !w.Broken() && len(w.Differs) == 0
	})
}

// isInferred reports whether topic is an inferred output.
func (e *Observation) isInferred(topic string) bool { return slices.Contains(e.Inferred, topic) }
