package group

import "slices"

// A State is a state of a classic group, as DescribeGroups and ListGroups name
// it. Source: ClassicGroupState.
type State int8

// States of a classic group.
const (
	Empty               State = iota // no members; there may be offsets
	PreparingRebalance               // members must rejoin
	CompletingRebalance              // all members have joined; waiting for the leader's assignment
	Stable                           // every member has its assignment
	Dead                             // deleted, or this node no longer coordinates it
)

// validPreviousStates lists, for each state, the states it may be entered from.
var validPreviousStates = [...][]State{
	Empty:               {PreparingRebalance},
	PreparingRebalance:  {Stable, CompletingRebalance, Empty},
	CompletingRebalance: {PreparingRebalance},
	Stable:              {CompletingRebalance},
	Dead:                {Stable, PreparingRebalance, CompletingRebalance, Empty, Dead},
}

// mayEnter reports whether a group in state s may move to the state to.
func (s State) mayEnter(to State) bool { return slices.Contains(validPreviousStates[to], s) }

var stateNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}

// String returns the state's name on the wire.
func (s State) String() string { return stateNames[s] }
