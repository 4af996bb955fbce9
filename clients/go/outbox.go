package mpcomm

import (
	"errors"
	"io"
	"sync"
)

// A call can't be withdrawn once it is in a write, so writes are about as small as a pipe's buffer.
const maxBatchBytes = 64 << 10

// pendingCall is a message whose sender waits for the result.
type pendingCall struct {
	id, digest string
	line       []byte
	cancelled  <-chan struct{}
	result     chan any // an error if there is no result; with an ID, a json.RawMessage otherwise
}

// outbox has the calls without a result, and the lines that wait for the member.
type outbox struct {
	input     io.WriteCloser
	isDurable bool
	mutex     sync.Mutex
	changed   sync.Cond
	// Only the goroutine that reads events changes requests, so it may read them without the mutex.
	requests  *requestTable
	replies   []byte               // answers to events and requests for reads, which overtake calls
	unsent    []*pendingCall       // oldest first
	sent      map[int]*pendingCall // by seq
	lastSeq   int
	isWriting bool // One write at a time keeps the lines in the order of their numbers.
	isPaused  bool
	isClosed  bool
	hasEnded  bool // whether the member has exited
}

func newOutbox(input io.WriteCloser, isDurable bool) *outbox {
	box := &outbox{
		input:     input,
		isDurable: isDurable,
		requests:  newRequestTable(snapshotRecord{}),
		sent:      map[int]*pendingCall{},
	}
	box.changed.L = &box.mutex
	return box
}

// update makes a change that may give the writer something to do.
func (box *outbox) update(change func()) {
	box.mutex.Lock()
	change()
	box.mutex.Unlock()
	box.changed.Signal()
}

func (box *outbox) add(call *pendingCall) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	if box.isClosed {
		return // The call fails when the member has ended.
	}
	if call.id != "" && box.requests.has(call.id) {
		call.result <- box.requests.result(call.id, call.digest)
		return
	}
	if call.id != "" && !box.isDurable && !box.requests.archive.fitsInline(call.id) {
		call.result <- errors.New("the group's snapshots have no room for more IDs, except those from NewID")
		return
	}
	for len(box.unsent) > 0 && !box.unsent[0].isWanted() {
		box.pop() // Calls that time out must not pile up during a long pause.
	}
	box.unsent = append(box.unsent, call)
	// A lone caller that can't be cancelled may as well block in the write, which saves waking the writer.
	if call.cancelled == nil && len(box.sent) == 0 && box.canWrite() {
		box.writeBatch()
	}
	if box.canWrite() || box.isClosed {
		box.changed.Signal()
	}
}

func (box *outbox) reply(line []byte) {
	box.update(func() { box.replies = append(box.replies, line...) })
}

func (box *outbox) setPaused(isPaused bool) {
	box.update(func() { box.isPaused = isPaused && !box.isClosed })
}

// close makes the writer finish what is queued, and then ask the member to leave. Replies still go
// out, because a durable member asks for a last snapshot.
func (box *outbox) close() {
	box.update(func() { box.isClosed, box.isPaused = true, false })
}

// end makes the writer close the input of a member that has exited.
func (box *outbox) end() {
	box.update(func() { box.isClosed, box.hasEnded = true, true })
}

// writeBatches is the writer's goroutine.
func (box *outbox) writeBatches() {
	defer box.input.Close()
	box.mutex.Lock()
	defer box.mutex.Unlock()
	for hasLeft := false; !box.hasEnded; {
		switch {
		case box.canWrite():
			box.writeBatch()
		case box.isClosed && !box.isWriting && !hasLeft:
			box.replies, hasLeft = encodeLine("leave", true), true
		default:
			box.changed.Wait()
		}
	}
}

func (box *outbox) canWrite() bool {
	return !box.isWriting && (box.replies != nil || len(box.unsent) > 0 && !box.isPaused)
}

// writeBatch needs the mutex, and releases it during the write.
func (box *outbox) writeBatch() {
	batch := box.replies
	box.replies = nil
	for len(box.unsent) > 0 && !box.isPaused && len(batch) < maxBatchBytes {
		if call := box.pop(); call.isWanted() {
			box.lastSeq++
			box.sent[box.lastSeq] = call
			batch = append(batch, call.line...)
		}
	}
	box.isWriting = true
	box.mutex.Unlock()
	box.input.Write(batch) // If that fails, the member has ended, which the reader reports.
	box.mutex.Lock()
	box.isWriting = false
}

func (box *outbox) pop() *pendingCall {
	call := box.unsent[0]
	box.unsent[0] = nil
	box.unsent = box.unsent[1:]
	return call
}

func (call *pendingCall) isWanted() bool {
	select {
	case <-call.cancelled:
		return false
	default:
		return true
	}
}

// answer settles a call that was delivered.
func (box *outbox) answer(seq int, result any) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	if call := box.sent[seq]; call != nil {
		delete(box.sent, seq)
		call.result <- result
	}
}

// record adds an applied request to the table.
func (box *outbox) record(id, digest, outcome string) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	box.requests.add(id, digest, outcome)
}

// restore takes over the table of a snapshot that includes this program's first `own` messages.
func (box *outbox) restore(requests *requestTable, own int) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	box.requests = requests
	for seq, call := range box.sent {
		if seq <= own {
			delete(box.sent, seq)
			call.result <- requests.result(call.id, call.digest)
		}
	}
}
