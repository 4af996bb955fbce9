package mpcomm

import (
	"bytes"
	"encoding/json"
	"regexp"
)

// See "Calls of the clients" in docs/reference/member-channel.md.
const (
	callPrefix      = "\x00mpcomm-call:"
	snapshotKey     = "mpcomm-snapshot"
	snapshotMagic   = `{"` + snapshotKey + `":`
	maxMessageBytes = 1_000_000
	// Beyond this number, the oldest IDs move to the archive, without their results.
	maxRequestIDs = 100_000
	// Beyond this total, the oldest results are dropped. Their IDs stay.
	maxResultBytes = 16 << 20
)

var (
	callHeader = regexp.MustCompile("^" + callPrefix + "([ -~]{0,255})\x00")
	requestID  = regexp.MustCompile("^[ -~]{0,255}$")
)

// snapshotRecord is a snapshot with its request IDs. Without State, the state follows it in the file.
type snapshotRecord struct {
	Format       int                `json:"mpcomm-snapshot"`
	Fingerprints []string           `json:"fingerprints,omitempty"`
	Sessions     map[string][]int64 `json:"sessions,omitempty"`
	Calls        [][3]string        `json:"calls"`
	State        json.RawMessage    `json:"state,omitempty"`
	Digest       string             `json:"digest,omitempty"` // the program's own, of a state that follows
}

func isSnapshotRecord(snapshot json.RawMessage) bool {
	var fields map[string]json.RawMessage
	// The search avoids decoding most states twice.
	return bytes.Contains(snapshot, []byte(snapshotKey)) &&
		json.Unmarshal(snapshot, &fields) == nil && fields[snapshotKey] != nil
}

// encodeLine returns a line for the member. The value must be one that JSON can encode.
func encodeLine(verb string, value any) []byte {
	encoded, _ := json.Marshal(value)
	return []byte(`{"` + verb + `":` + string(encoded) + "}\n")
}
