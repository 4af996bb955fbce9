// Package mpcomm replicates a program's state with `mpcomm member`, which must be on the PATH.
//
// All programs of a group apply the same messages in the same order. So they have the same state, also
// those that crash and come back.
package mpcomm

import (
	"encoding/json"
	"io"
)

// State is what the programs have in common. Its methods are called one at a time. Nothing else may change
// it, and they must not call Do, Call or Read.
//
// The client warns on stderr if a snapshot may not restore the state, for example if it has an unexported
// field. Tag a field `json:"-"` if it isn't part of the replicated state.
//
// A State may also have any of these methods:
//
//	// Digest returns 1 to 256 characters that are the same exactly for equal states.
//	// Snapshots and replicas are then compared by that.
//	Digest() string
//	// Diverged reports that these members' snapshots came to differ between two positions.
//	Diverged(members []string, from, to int64)
type State interface {
	// Apply takes in a message. What it returns is for the sender, from Do or Call. It refuses a request by
	// returning an error. If it can't go on, it must panic, since the state may now differ from the others'.
	Apply(message Message) any
	// Snapshot returns all of the state, for encoding/json.
	Snapshot() any
	// Restore replaces the whole state with one that Snapshot has returned, in this program or another one.
	// Decode into a new value, since json.Unmarshal merges into an existing one.
	Restore(snapshot json.RawMessage)
}

// FileState is a State that is too large for JSON. With --data, these methods are used instead of
// Snapshot and Restore. An error from them ends the member. They are checked only if there is a Digest.
type FileState interface {
	State
	// WriteSnapshot writes all of the state, in any format.
	WriteSnapshot(file io.Writer) error
	// ReadSnapshot replaces the state with what WriteSnapshot has written.
	ReadSnapshot(file io.Reader) error
}

// Message is what a member has sent to all.
type Message struct {
	Sender string // the member's name
	Seq    int    // counts its messages from 1
	Text   string // text, or any bytes
	// Position grows with each message for the life of the group, and is the same at all members, so it can
	// serve as a fencing number. It is 0 without --data.
	Position int64
}

// The optional methods of a State.
type (
	digester           interface{ Digest() string }
	divergenceObserver interface {
		Diverged(members []string, from, to int64)
	}
)
