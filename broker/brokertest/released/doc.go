// Package released holds data directories that earlier releases wrote, and tests that the current broker serves them as
// those releases did and can continue from them.
//
// Each directory is a zip file in testdata/RELEASE. Its entry read.txt is the data that a client read from the
// directory with that release's own program. There is one release for each layout of the data:
//
//	c8d0345   the first layout
//	4ee7413   adds the file reserve, permission.required in oncelog.json, and share.version
//	a9fa025   adds two more requirements in oncelog.json, and foundedShareVersion
//	cc0a2bd6  adds the origin in raft.slots
//
// Record another release only when the layout of the data changes, and add it to this list:
//
//	go test ./broker/brokertest/released -run Record -release v1.2.0 -program /path/to/oncelog
package released
