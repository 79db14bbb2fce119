package avro

// The limits of a schema. docs/reference/registry.md lists those that ordinary data can reach.
const (
	maxValues       = 200_000   // JSON values of a schema and its references
	maxFields       = 1_000_000 // of a record, with those of the records that it always contains
	maxNameBytes    = 32 << 20  // of all uses of names, each with its namespace
	maxDefaultSteps = 1 << 20   // to validate all defaults
	maxDepth        = 1000      // of a schema's text, of a comparison and of a record
)

// The limits of a comparison of two schemas.
const (
	maxPairs        = 1 << 18 // in large unions, each type is compared with each one of the other schema
	maxCompareSteps = 1 << 23
	maxListBytes    = 1 << 20 // of the list of differences
)

// The limits of the conversion of one record. They grow with its size, so that many small records cannot cause much work.
const (
	maxRecordBytes = 32 << 20 // of the result, in both directions
	baseJSONBytes  = 64 << 10 // of the JSON of an empty record
	jsonPerByte    = 256      // more for each byte of the record
	maxDigits      = 10_000   // of a decimal

	encodeSteps     = 1 << 22 // a step is a value that is written, or tried with a branch of a union
	decodeSteps     = 1 << 20 // to find the branches that need no name; the remaining ones are named
	stepsPerByte    = 64      // more for each byte of the input
	maxCountedBytes = 1 << 20 // the limits do not grow further with a larger input
	maxChoices      = 1 << 17 // branch choices that the encoder caches
	maxBareBytes    = 1 << 20 // of the JSON that Decode tries with other branches; the branch of a longer one is named
)

// A limitError reports an exceeded limit. It ends a conversion, whereas other errors only rule out a branch of a union.
type limitError string

func (e limitError) Error() string {
	return string(e)
}
