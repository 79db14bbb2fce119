package verify

// A pipelineCheck holds the state of the checks of all pipelines in a history.
type pipelineCheck struct {
	*index
	committed func(topic string) *recordSet
	offsets   map[string]map[partition]int64 // the final ones, by group
	blamed    map[int]bool                   // the output records with an anomaly, which each get one even if pipelines share them
}

// pipelines checks, in the final read_committed read, that each consume-transform-produce pipeline made exactly one
// output record from each input record, in order. It reports the anomalies etl-duplicate, etl-lost, etl-phantom,
// etl-order, and no-progress for input that the pipeline never reached.
func pipelines(x *index) {
	c := &pipelineCheck{index: x, committed: x.committedByTopic(), offsets: map[string]map[partition]int64{}, blamed: map[int]bool{}}
	for _, e := range x.history.each(Position) {
		if c.offsets[e.Group] == nil {
			c.offsets[e.Group] = map[partition]int64{}
		}
		c.offsets[e.Group][e.partition()] = e.Offset
	}
	for _, line := range x.history.each(Pipeline) {
		c.checkInput(line, c.checkOutput(line))
	}
}

// checkOutput checks the output records of a pipeline, and returns the input records that they were made from.
func (c *pipelineCheck) checkOutput(line *Event) (used received) {
	used = received{}
	output := c.committed(line.To)
	c.countComparisons(comparedPipeline, output.size)
	for _, p := range output.partitions {
		newest := make(map[partition]int64) // newest input offset, by input partition
		for i, e := range c.history.only(output.positions[p]) {
			from, ok := c.source(e.Source, line.Topic)
			switch {
			case !ok:
				if c.blame(i) {
					c.report(i, "etl-phantom", "%s was made from %q, which is not committed", e.place(), e.Source)
				}
				continue
			case used[from.partition][from.offset]:
				if c.blame(i) {
					c.report(i, "etl-duplicate", "%s was made from %s a second time", e.place(), e.Source)
				}
				continue
			}
			for _, input := range c.history.only(c.view[e.Source]) { // If the value is stored twice, the check writes reports that.
				used.add(input.place())
			}
			if before, ok := newest[from.partition]; ok && from.offset < before && c.blame(i) {
				c.report(i, "etl-order", "%s was made from %s, behind one made from offset %d", e.place(), from, before)
			}
			newest[from.partition] = from.offset
		}
	}
	return used
}

// blame notes that the output record at position i has an anomaly, and reports whether that is its first.
func (c *pipelineCheck) blame(i int) bool {
	isFirst := !c.blamed[i]
	c.blamed[i] = true
	return isFirst
}

// checkInput reports the input records of a pipeline that are not in used: once those that its group has passed, and once the others.
func (c *pipelineCheck) checkInput(line *Event, used received) {
	offsets := c.offsets[line.Group]
	for p := range offsets {
		used.begin(p)
	}
	var lost, unreached shortfall
	for _, missing := range c.committed(line.Topic).missing(used, offsets) {
		if missing.skipped {
			lost.add(missing)
		} else {
			unreached.add(missing)
		}
	}
	report := func(name string, missing shortfall) {
		if missing.records == 0 {
			return
		}
		first := &c.history[missing.first]
		offset, known := offsets[first.partition()]
		if !known {
			offset = -1
		}
		c.report(missing.first, name, "nothing was made from %s at %s%s; group %s is at %d",
			first.Value, first.place(), missing, line.Group, offset)
	}
	report("etl-lost", lost)
	report("no-progress", unreached)
}

// source returns the partition and offset at which the final read_committed read of topic found the record with the
// given value, and reports whether there is one.
func (x *index) source(value, topic string) (place, bool) {
	for _, e := range x.history.only(x.view[value]) {
		if e.Topic == topic {
			return e.place(), true
		}
	}
	return place{}, false
}
