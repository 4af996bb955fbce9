// A client of `mpcomm member`: copy this file into your program. It needs only Go's standard library, and
// mpcomm on the PATH.
//
// All programs of a group take in the same messages in the same order. So they have the same state, also
// those that crash and come back.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// State is what the programs have in common. Its methods are called one at a time. Nothing else may change
// it, and they must not call Do.
type State interface {
	// Apply takes in a message. What it returns is for the sender, from Do.
	Apply(message Message) any
	// Snapshot returns all of the state, for encoding/json.
	Snapshot() any
	// Restore takes over a state that Snapshot has returned, in this program or another one.
	Restore(snapshot json.RawMessage)
}

// Message is what a member has sent to all.
type Message struct {
	Sender string // the member's name
	Seq    int    // counts its messages from 1
	Text   string // text, or any bytes
}

// Group is this program's place in a group.
type Group struct {
	state   State
	input   io.WriteCloser
	sending sync.Mutex
	sent    int
	results sync.Map // by the number of the message: where its sender waits
	over    chan struct{}
	err     error // why it is over
	isReady atomic.Bool
	start   string        // what the first "ready" has said
	started chan struct{} // closed at the first "ready"
}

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
	lines := json.NewDecoder(output)
	hasBegun := lines.Decode(&struct{}{}) == nil // The first line says so.
	go func() {
		failure := group.read(lines, initial)
		group.isReady.Store(false)
		group.err = ErrLeft
		if err := command.Wait(); err != nil {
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
	var content any = text
	if !utf8.ValidString(text) {
		content = map[string][]byte{"base64": []byte(text)}
	}
	result := make(chan any, 1)
	group.sending.Lock()
	group.sent++
	group.results.Store(group.sent, result)
	group.input.Write(request("multicast", content)) // If that fails, the group is over.
	group.sending.Unlock()
	select {
	case value := <-result:
		err, _ := value.(error)
		return value, err
	case <-group.over:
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

// read follows the events to their end. If the member has failed, it returns ": " and the reason.
func (group *Group) read(lines *json.Decoder, initial json.RawMessage) (failure string) {
	for {
		var line struct {
			Event string
			Message
			Base64   []byte // instead of a text
			Self     bool
			Snapshot json.RawMessage
			Own      int
			Start    string
			Reason   string
			Fatal    bool
		}
		if lines.Decode(&line) != nil {
			return failure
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
			line.Text += string(line.Base64)
			result := group.state.Apply(line.Message)
			if line.Self {
				group.answer(line.Seq, result)
			}
		case "restore":
			if string(line.Snapshot) == "null" {
				line.Snapshot = initial
			}
			group.state.Restore(line.Snapshot)
			group.results.Range(func(seq, _ any) bool {
				if seq.(int) <= line.Own {
					group.answer(seq.(int), errors.New("applied, with an unknown result"))
				}
				return true
			})
		case "snapshot-wanted": // The state is read now, and written when there is room.
			go group.input.Write(request("snapshot", group.state.Snapshot()))
		}
	}
}

func (group *Group) answer(seq int, result any) {
	if waiting, isOwn := group.results.LoadAndDelete(seq); isOwn {
		waiting.(chan any) <- result
	}
}
