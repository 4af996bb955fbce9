package mpcomm

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// event is a line from the member.
type event struct {
	Event string
	Message
	Base64   []byte // instead of a text
	Self     bool
	Snapshot json.RawMessage
	File     string
	Own      int
	Count    int
	Start    string
	Reason   string
	Fatal    bool
	Members  []string
	From     json.RawMessage // a position in "diverged", but names in "cut-off"
	To       int64
}

// read follows the events to their end, or until a snapshot fails. If the member has failed, it returns
// ": " and the reason.
func (group *Group) read(lines *json.Decoder) (failure string, stateErr error) {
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
		case "cut-off", "not-ready":
			group.isReady.Store(false)
		case "error":
			if line.Fatal {
				failure = ": " + line.Reason
			}
		case "pause", "resume":
			group.calls.setPaused(line.Event == "pause")
		case "readable":
			group.reads.answer(line.Count)
		case "applied-wanted":
			group.calls.reply(encodeLine("applied", group.Position()))
		case "diverged":
			var from int64
			if observer, ok := group.state.(divergenceObserver); ok && json.Unmarshal(line.From, &from) == nil {
				observer.Diverged(line.Members, from, line.To)
			}
		case "deliver":
			group.deliver(&line)
		case "restore":
			if err := group.restore(&line); err != nil {
				return "", fmt.Errorf("can't restore a snapshot: %w", err)
			}
		case "snapshot-wanted":
			answer, err := group.takeSnapshot(line.File)
			if err != nil {
				return "", fmt.Errorf("can't take a snapshot: %w", err)
			}
			group.calls.reply(answer)
		}
	}
}

func (group *Group) deliver(line *event) {
	group.position.Store(line.Position)
	line.Text += string(line.Base64)
	id := ""
	if strings.HasPrefix(line.Text, callPrefix) {
		if header := callHeader.FindStringSubmatch(line.Text); header != nil {
			// A substring would keep the whole message in memory for as long as the ID is remembered.
			id, line.Text = strings.Clone(header[1]), line.Text[len(header[0]):]
		}
	}
	if id != "" && group.calls.requests.has(id) {
		if line.Self {
			group.calls.answer(line.Seq, group.calls.requests.result(id, digestOf(line.Text)))
		}
		return
	}
	result := group.apply(line.Message)
	if !group.hasApplied && group.hasHistory {
		group.checker.checkEarly() // The member may not ask for a snapshot for a long time.
	}
	group.hasApplied = true
	if id != "" {
		outcome := encodeOutcome(result)
		group.calls.record(id, digestOf(line.Text), outcome)
		if line.Self {
			result = decodeOutcome(outcome)
		}
	}
	if line.Self {
		group.calls.answer(line.Seq, result)
	}
}

// apply names the message in a panic. That still ends the program, which may hold locks on a broken state.
func (group *Group) apply(message Message) any {
	defer func() {
		if cause := recover(); cause != nil {
			panic("mpcomm: " + group.describeFailure(message, cause))
		}
	}()
	return group.state.Apply(message)
}

func (group *Group) describeFailure(message Message, cause any) string {
	details := fmt.Sprintf("(sender %s, seq %d): %v", message.Sender, message.Seq, cause)
	if group.data == "" {
		return "can't apply a message " + details
	}
	directory := group.data
	if !shellWord.MatchString(directory) {
		directory = "'" + strings.ReplaceAll(directory, "'", `'\''`) + "'"
	}
	command := fmt.Sprintf("mpcomm member inspect %s --position %d", directory, message.Position)
	return fmt.Sprintf("can't apply the message at position %d %s. To print it, run: %s",
		message.Position, details, command)
}

var shellWord = regexp.MustCompile(`^[\w./:-]+$`)
