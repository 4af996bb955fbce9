// A client of `mpcomm member`: copy this file into your program. It needs only Go's standard library, and
// mpcomm on the PATH.
//
// All programs of a group take in the same messages in the same order. So they have the same state, also
// those that crash and come back.

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// State is what the programs have in common. Its methods are called one at a time. Nothing else may change
// it, and they must not call Do or Call.
type State interface {
	// Apply takes in a message. What it returns is for the sender, from Do or Call. It refuses a request by
	// returning an error. If it can't go on, it must panic, since the state may now differ from the others'.
	Apply(message Message) any
	// Snapshot returns all of the state, for encoding/json.
	Snapshot() any
	// Restore takes over a state that Snapshot has returned, in this program or another one.
	Restore(snapshot json.RawMessage)
}

// FileState is a State that is too large for JSON. With --data, these methods are used instead of
// Snapshot and Restore. An error from them ends the member.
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

// Group is this program's place in a group.
type Group struct {
	state   State
	input   io.WriteCloser
	sending chan struct{} // a lock that a caller can stop waiting for
	sent    int
	calls   sync.Map // *pendingCall, by the number of its message
	over    chan struct{}
	err     error // why it is over
	isReady atomic.Bool
	start   string        // what the first "ready" has said
	started chan struct{} // closed at the first "ready"

	position   atomic.Int64
	requests   *requestTable
	hasHistory bool // whether joiners learn about earlier messages, and so about their request IDs
}

// pendingCall is a message whose sender waits for the result.
type pendingCall struct {
	id, digest string
	result     chan any // an error if there is no result; with an ID, a json.RawMessage otherwise
}

// RefusedError is what Call returns if Apply has returned an error for a request with an ID. Only the
// error's text is kept.
type RefusedError string

func (err RefusedError) Error() string { return string(err) }

// ErrIDReused means that the ID belongs to a different request, so this one wasn't applied.
var ErrIDReused = errors.New("this ID was used for a different request")

// ErrResultUnknown means that the request was applied, but this program doesn't have the result.
var ErrResultUnknown = errors.New("applied, with an unknown result")

// ErrLeft is what Do, Wait and WaitReady return after this member has left in good order.
var ErrLeft = errors.New("this member has left the group")

// Join takes part in a group, or begins it. The options are those of `mpcomm member`.
func Join(state State, options ...string) (*Group, error) {
	initial, err := json.Marshal(state.Snapshot())
	if err != nil {
		return nil, err
	}
	command := exec.Command("mpcomm", append([]string{"member"}, options...)...)
	command.Stderr = os.Stderr // What people should know.
	input, _ := command.StdinPipe()
	output, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		return nil, err
	}
	group := &Group{state: state, input: input, over: make(chan struct{}), started: make(chan struct{})}
	group.sending = make(chan struct{}, 1)
	group.requests = newRequestTable(nil)
	group.hasHistory = true
	for _, option := range options {
		group.hasHistory = group.hasHistory && option != "--from-now-on"
	}
	lines := json.NewDecoder(output)
	hasBegun := lines.Decode(&struct{}{}) == nil // The first line says so.
	go func() {
		failure, stateErr := group.read(lines, initial)
		group.isReady.Store(false)
		if stateErr != nil {
			// A program with the wrong state must not answer calls or give snapshots.
			fmt.Fprintln(os.Stderr, "mpcomm:", stateErr) // The program may not be in Wait.
			command.Process.Kill()
		}
		group.err = ErrLeft
		if err := command.Wait(); stateErr != nil {
			group.err = stateErr
		} else if err != nil {
			group.err = fmt.Errorf("mpcomm member has ended: %w%s", err, failure)
		}
		close(group.over)
	}()
	if !hasBegun {
		return nil, group.Wait()
	}
	return group, nil
}

// Do sends a message to all, waits until it is applied here, and returns the result.
func (group *Group) Do(text string) (any, error) {
	value, err := group.send(context.Background(), "", text)
	if err == nil {
		err, _ = value.(error)
	}
	return value, err
}

// Call is like Do, but decodes the result into `result` as json.Unmarshal does, unless that is nil.
//
// Of all calls with the same id (1 to 255 printable ASCII characters), at any member, only the first is
// applied, and all get its result. This holds for the group's last 100,000 IDs. An empty id means none.
//
// A call keeps waiting while the member is cut off. If the context is done, or the member ends, the request
// may or may not take effect: retry it with the same id.
func (group *Group) Call(ctx context.Context, id, request string, result any) error {
	if !requestID.MatchString(id) {
		return errors.New("a request ID must have 1 to 255 printable ASCII characters")
	}
	if id != "" && !group.hasHistory {
		return errors.New("request IDs don't work with --from-now-on, because joiners wouldn't know them")
	}
	value, err := group.send(ctx, id, request)
	if err == nil {
		err, _ = value.(error)
	}
	if err != nil || result == nil {
		return err
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrResultUnknown, err)
	}
	return json.Unmarshal(encoded, result)
}

// Position returns the position of the latest message or snapshot. It is 0 without --data.
func (group *Group) Position() int64 {
	return group.position.Load()
}

// send multicasts a request, and waits for its result.
func (group *Group) send(ctx context.Context, id, text string) (any, error) {
	call := &pendingCall{id: id, result: make(chan any, 1)}
	if id != "" {
		call.digest = digestOf(text)
	}
	if id != "" || strings.HasPrefix(text, callPrefix) { // Otherwise it would be mistaken for an envelope.
		text = callPrefix + id + "\x00" + text
	}
	if len(text) > maxMessageBytes {
		return nil, fmt.Errorf("a message must not exceed %d bytes, got %d", maxMessageBytes, len(text))
	}
	var content any = text
	if !utf8.ValidString(text) {
		content = map[string][]byte{"base64": []byte(text)}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	select {
	case group.sending <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	group.sent++
	group.calls.Store(group.sent, call)
	write := func() {
		group.input.Write(request("multicast", content)) // If that fails, the group is over.
		<-group.sending
	}
	if ctx.Done() == nil {
		write()
	} else {
		go write() // It blocks while the member's queue is full.
	}
	select {
	case value := <-call.result:
		return value, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-group.over:
		if len(call.result) > 0 { // It was applied just before the end.
			return <-call.result, nil
		}
		return nil, group.err
	}
}

// WaitReady waits until this program is in the group and has caught up for the first time. It returns
// where the state comes from: "joined", "first" or "after-loss".
func (group *Group) WaitReady() (string, error) {
	select {
	case <-group.started:
		return group.start, nil
	case <-group.over:
		return "", group.err
	}
}

// IsReady says whether this program is in the group and has caught up, and isn't cut off.
func (group *Group) IsReady() bool {
	return group.isReady.Load()
}

// Leave leaves the group once everything sent is delivered. It returns an error if a message stays
// undelivered, or if the only copy of the state is lost.
func (group *Group) Leave() error {
	group.isReady.Store(false)
	group.input.Close()
	if err := group.Wait(); err != ErrLeft {
		return err
	}
	return nil
}

// Wait returns when this program is no longer in the group, and says why.
func (group *Group) Wait() error {
	<-group.over
	return group.err
}

func request(verb string, value any) []byte {
	line, _ := json.Marshal(map[string]any{verb: value})
	return append(line, '\n')
}

// event is a line from the member.
type event struct {
	Event string
	Message
	Base64   []byte // instead of a text
	Self     bool
	Snapshot json.RawMessage
	File     string
	Own      int
	Start    string
	Reason   string
	Fatal    bool
}

// read follows the events to their end, or until a snapshot fails. If the member has failed, it returns
// ": " and the reason.
func (group *Group) read(lines *json.Decoder, initial json.RawMessage) (failure string, stateErr error) {
	for {
		var line event
		if lines.Decode(&line) != nil {
			return failure, nil
		}
		switch line.Event {
		case "ready":
			group.isReady.Store(true)
			if group.start == "" {
				group.start = line.Start
				close(group.started)
			}
		case "cut-off":
			group.isReady.Store(false)
		case "error":
			if line.Fatal {
				failure = ": " + line.Reason
			}
		case "deliver":
			group.deliver(&line)
		case "restore":
			if err := group.restore(&line, initial); err != nil {
				return "", fmt.Errorf("can't restore a snapshot: %w", err)
			}
		case "snapshot-wanted":
			answer, err := group.takeSnapshot(line.File)
			if err != nil {
				return "", fmt.Errorf("can't take a snapshot: %w", err)
			}
			go group.input.Write(answer) // The state was read now, and is written when there is room.
		}
	}
}

func (group *Group) deliver(line *event) {
	group.position.Store(line.Position)
	line.Text += string(line.Base64)
	id := ""
	if strings.HasPrefix(line.Text, callPrefix) {
		if header := callHeader.FindStringSubmatch(line.Text); header != nil {
			id, line.Text = header[1], line.Text[len(header[0]):]
		}
	}
	var result any
	if id == "" {
		result = group.state.Apply(line.Message)
	} else if digest := digestOf(line.Text); !group.requests.has(id) {
		outcome := encodeOutcome(group.state.Apply(line.Message))
		group.requests.add(id, digest, outcome)
		if line.Self {
			result = decodeOutcome(outcome)
		}
	} else if line.Self {
		result = group.requests.result(id, digest)
	}
	if line.Self {
		group.answer(line.Seq, result)
	}
}

func (group *Group) answer(seq int, result any) {
	if call, isOwn := group.calls.LoadAndDelete(seq); isOwn {
		call.(*pendingCall).result <- result
	}
}

func (group *Group) restore(line *event, initial json.RawMessage) error {
	group.position.Store(line.Position)
	record := snapshotRecord{Format: 1, Calls: [][3]string{}, State: line.Snapshot}
	var rest *bufio.Reader // what follows the record in a file
	if line.File != "" {
		file, err := os.Open(line.File)
		if err != nil {
			return err
		}
		defer file.Close()
		rest = bufio.NewReader(file)
		if start, _ := rest.Peek(len(snapshotMagic)); string(start) != snapshotMagic {
			return fmt.Errorf("%s wasn't written by an mpcomm client", line.File)
		}
		if line.Snapshot, err = rest.ReadBytes('\n'); err != nil {
			return err
		}
	}
	if rest != nil || isSnapshotRecord(line.Snapshot) {
		record = snapshotRecord{}
		if err := json.Unmarshal(line.Snapshot, &record); err != nil {
			return err
		}
	}
	if record.Format != 1 {
		return fmt.Errorf("the snapshot has format %d, but this client reads format 1", record.Format)
	}
	if record.Calls == nil {
		return errors.New("the snapshot has no list of calls")
	}
	if string(record.State) == "null" {
		group.state.Restore(initial)
	} else if record.State != nil {
		group.state.Restore(record.State)
	} else if state, readsFiles := group.state.(FileState); !readsFiles || rest == nil {
		return errors.New("other programs in this group use binary snapshots")
	} else if err := state.ReadSnapshot(rest); err != nil {
		return err
	}
	group.requests = newRequestTable(record.Calls)
	group.calls.Range(func(seq, value any) bool {
		if call := value.(*pendingCall); seq.(int) <= line.Own { // The snapshot includes it.
			group.answer(seq.(int), group.requests.result(call.id, call.digest))
		}
		return true
	})
	return nil
}

// takeSnapshot returns the answer to "snapshot-wanted". The path is empty if no file was offered.
func (group *Group) takeSnapshot(path string) (answer []byte, err error) {
	record := snapshotRecord{Format: 1, Calls: group.requests.rows()}
	fileState, writesFiles := group.state.(FileState)
	if path == "" || !writesFiles {
		if record.State, err = json.Marshal(group.state.Snapshot()); err != nil {
			return nil, err
		}
	}
	if path == "" && len(record.Calls) == 0 && !isSnapshotRecord(record.State) {
		return request("snapshot", record.State), nil // Programs without this client can read it.
	}
	if path == "" {
		return request("snapshot", record), nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	writer := bufio.NewWriter(file)
	if err := json.NewEncoder(writer).Encode(record); err != nil {
		return nil, err
	}
	if writesFiles {
		if err := fileState.WriteSnapshot(writer); err != nil {
			return nil, err
		}
	}
	if err := writer.Flush(); err != nil {
		return nil, err
	}
	return request("snapshot-written", true), file.Close()
}

// See "Calls of the clients" in docs/PROTOCOL.md.
const (
	callPrefix      = "\x00mpcomm-call:"
	snapshotKey     = "mpcomm-snapshot"
	snapshotMagic   = `{"` + snapshotKey + `":`
	maxMessageBytes = 1_000_000
	// All programs of a group must remember the same number of IDs, or their states diverge.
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
	Format int             `json:"mpcomm-snapshot"`
	Calls  [][3]string     `json:"calls"`
	State  json.RawMessage `json:"state,omitempty"`
}

func isSnapshotRecord(snapshot json.RawMessage) bool {
	var fields map[string]json.RawMessage
	// The search avoids decoding most states twice.
	return bytes.Contains(snapshot, []byte(snapshotKey)) &&
		json.Unmarshal(snapshot, &fields) == nil && fields[snapshotKey] != nil
}

// requestTable has the latest request IDs. It is part of the replicated state.
type requestTable struct {
	ids          []string // oldest first
	digests      map[string]string
	outcomes     map[string]string // as JSON
	outcomeBytes int
	dropped      int // the outcomes of ids[:dropped] have been dropped
}

func newRequestTable(rows [][3]string) *requestTable {
	table := &requestTable{digests: map[string]string{}, outcomes: map[string]string{}}
	for _, row := range rows {
		table.add(row[0], row[1], row[2])
	}
	return table
}

func (table *requestTable) has(id string) bool {
	return table.digests[id] != ""
}

func (table *requestTable) add(id, digest, outcome string) {
	table.ids = append(table.ids, id)
	table.digests[id] = digest
	if len(table.ids) > maxRequestIDs {
		if table.dropped == 0 {
			table.dropOldestOutcome()
		}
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
	if table.has(id) && table.digests[id] != digest {
		return ErrIDReused
	}
	return decodeOutcome(table.outcomes[id])
}

func (table *requestTable) rows() [][3]string {
	rows := make([][3]string, len(table.ids))
	for i, id := range table.ids {
		rows[i] = [3]string{id, table.digests[id], table.outcomes[id]}
	}
	return rows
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
		fmt.Fprintln(os.Stderr, "mpcomm: warning: the result of a call with an ID must be a JSON value:", err)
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
