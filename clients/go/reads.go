package mpcomm

import (
	"sync"
)

// pendingRead is a read whose caller waits.
type pendingRead struct {
	request int // the number of the request that answers it
	inspect func()
	done    chan struct{}
}

// pendingReads has the reads that wait for the event "readable". One request is at the member at a time. The
// reads that are made meanwhile share the next one, since the answer to an earlier request may miss a write
// that they must see.
type pendingReads struct {
	box           *outbox
	mutex         sync.Mutex
	waiting       map[*pendingRead]struct{}
	sentCount     int
	answeredCount int
	hasUnsent     bool
}

func (reads *pendingReads) add(inspect func()) *pendingRead {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	read := &pendingRead{request: reads.sentCount + 1, inspect: inspect, done: make(chan struct{})}
	reads.waiting[read] = struct{}{}
	reads.hasUnsent = true
	if reads.sentCount == reads.answeredCount {
		reads.send()
	}
	return read
}

// withdraw returns false if it is too late: the read has been answered, or is being answered.
func (reads *pendingReads) withdraw(read *pendingRead) bool {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	_, isWaiting := reads.waiting[read]
	delete(reads.waiting, read)
	return isWaiting
}

// flush sends a request for the reads that have none.
func (reads *pendingReads) flush() {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	reads.send()
}

// send needs the mutex.
func (reads *pendingReads) send() {
	if reads.hasUnsent {
		reads.hasUnsent = false
		reads.sentCount++
		reads.box.reply(encodeLine("read", true))
	}
}

// answer runs the reads of the first `count` requests.
func (reads *pendingReads) answer(count int) {
	var answered []*pendingRead
	reads.mutex.Lock()
	reads.answeredCount = count
	for read := range reads.waiting {
		if read.request <= count {
			delete(reads.waiting, read)
			answered = append(answered, read)
		}
	}
	reads.send()
	reads.mutex.Unlock()
	for _, read := range answered {
		if read.inspect != nil {
			read.inspect()
		}
		close(read.done)
	}
}
