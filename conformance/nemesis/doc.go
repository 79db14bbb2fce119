// Package nemesis injects faults into a cluster of brokers while the load of package verify runs: it kills and pauses
// processes, partitions the network and slows links.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It treats brokers as opaque processes that speak Kafka's protocol, behind the Cluster interface.
package nemesis
