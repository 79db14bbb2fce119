package try

// consumed says that the programs read on from the end of each partition, or beyond. While a
// partition goes from one program to another, the requests of both keep the run going.
func (t *traffic) consumed(ends map[topicPartition]int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, end := range ends {
		furthest := int64(-1) // it is not read
		for _, one := range t.instances {
			if from, known := one.positions[at]; known {
				furthest = max(furthest, from)
			}
			if one.readsShared(at) {
				furthest = end
			}
		}
		if furthest < end {
			return false
		}
	}
	return true
}

// polls says that programs have begun to read all partitions of these topics.
func (t *traffic) polls(topics []string, partitions int32) bool {
	beginnings := map[topicPartition]int64{}
	for _, topic := range topics {
		for p := range partitions {
			beginnings[topicPartition{topic, p}] = 0
		}
	}
	return t.consumed(beginnings)
}

// startedAtEnd says that a program asked where a topic ends, and read nothing.
func (t *traffic) startedAtEnd() bool {
	return t.any((*Line).asksForEnd) && !t.any((*Line).hasRecords)
}

// lagsOnOwnRecords reports whether a program reads a topic that it writes, such as a retry topic, and has not read or not
// committed all of it. Its work on such a record may wait for a timer.
func (t *traffic) lagsOnOwnRecords() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, end := range t.produced {
		read, member := int64(-1), false
		for _, one := range t.instances {
			if from, reads := one.positions[at]; reads {
				read = max(read, from)
				member = member || len(one.members) > 0
			}
		}
		if read >= 0 && !isState(at.topic) && (read < end || member && t.offsets.furthest(at) < end) {
			return true
		}
	}
	return false
}
