package mpcomm

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// requestTable has the IDs of all applied requests, and the latest outcomes. It is part of the replicated state.
type requestTable struct {
	ids          []string // oldest first
	digests      map[string]string
	outcomes     map[string]string // as JSON
	outcomeBytes int
	dropped      int // the outcomes of ids[:dropped] have been dropped
	archive      idArchive
}

func newRequestTable(record snapshotRecord) *requestTable {
	table := &requestTable{digests: map[string]string{}, outcomes: map[string]string{}}
	table.archive = newIDArchive(record.Fingerprints, record.Sessions)
	for _, row := range record.Calls {
		table.add(row[0], row[1], row[2])
	}
	return table
}

func (table *requestTable) has(id string) bool {
	return table.digests[id] != "" || table.archive.has(id)
}

func (table *requestTable) add(id, digest, outcome string) {
	table.ids = append(table.ids, id)
	table.digests[id] = digest
	if len(table.ids) > maxRequestIDs {
		if table.dropped == 0 {
			table.dropOldestOutcome()
		}
		table.archive.add(table.ids[0])
		delete(table.digests, table.ids[0])
		table.ids = table.ids[1:]
		table.dropped--
	}
	if len(outcome) <= maxResultBytes {
		table.outcomes[id] = outcome
		table.outcomeBytes += len(outcome)
	}
	for table.outcomeBytes > maxResultBytes {
		table.dropOldestOutcome()
	}
}

func (table *requestTable) dropOldestOutcome() {
	id := table.ids[table.dropped]
	table.outcomeBytes -= len(table.outcomes[id])
	delete(table.outcomes, id)
	table.dropped++
}

// result returns the result of an earlier request, or an error.
func (table *requestTable) result(id, digest string) any {
	if first := table.digests[id]; first != "" && first != digest {
		return ErrIDReused
	}
	return decodeOutcome(table.outcomes[id])
}

// save returns a record without a state, which is valid until the next add.
func (table *requestTable) save() snapshotRecord {
	rows := make([][3]string, len(table.ids))
	for i, id := range table.ids {
		rows[i] = [3]string{id, table.digests[id], table.outcomes[id]}
	}
	return snapshotRecord{
		Format:       1,
		Fingerprints: table.archive.buckets,
		Sessions:     table.archive.sessions,
		Calls:        rows,
	}
}

func digestOf(request string) string {
	sum := sha256.Sum256([]byte(request))
	return hex.EncodeToString(sum[:8])
}

// encodeOutcome returns what Apply has returned as JSON, or an empty string if that fails.
func encodeOutcome(result any) string {
	outcome := map[string]any{"result": result}
	if refusal, isRefusal := result.(error); isRefusal {
		outcome = map[string]any{"error": refusal.Error()}
	}
	encoded, err := json.Marshal(outcome)
	if err != nil {
		warnf("the result of a call with an ID must be a JSON value: %v", err)
	}
	return string(encoded)
}

func decodeOutcome(encoded string) any {
	var outcome struct {
		Result json.RawMessage
		Error  string
	}
	if json.Unmarshal([]byte(encoded), &outcome) != nil {
		return ErrResultUnknown
	}
	if outcome.Result == nil {
		return RefusedError(outcome.Error)
	}
	return outcome.Result
}
