package registry

import "maps"

// highestIDs is the value of a record that preserves the highest ids after their schemas are permanently deleted.
// Without it, a registry that reads the topic after compaction would reuse these ids for other schemas. Confluent's
// registry skips records with its key, NOOP.
type highestIDs struct {
	ByContext map[string]int `json:"maxIds"`
}

// withHighestIDs returns changes, preceded by a record of the highest schema ids if they permanently delete the schema
// with the highest id of a context, so that the id is never reused.
func (v *view) withHighestIDs(changes []change) []change {
	raised := map[string]int{}
	for _, one := range changes {
		if one.key.Type != schemaKey {
			continue
		}
		context := parseSubject(one.key.Subject).context
		highest := v.maxIDs[context]
		if stored, ok := one.value.(*version); ok && stored.ID >= highest {
			delete(raised, context)
		}
		old := v.version(one.key.Subject, one.key.Version, withDeleted)
		if one.value != nil || old == nil || old.ID <= v.storedMaxIDs[context] {
			continue
		}
		if old.ID == highest || len(v.ids[idIn{context, highest}]) == 0 {
			raised[context] = highest
		}
	}
	if len(raised) == 0 {
		return changes
	}
	all := map[string]int{}
	maps.Copy(all, v.storedMaxIDs)
	maps.Copy(all, raised)
	return append([]change{{key{Type: noopKey}, highestIDs{all}}}, changes...)
}
