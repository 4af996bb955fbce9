// The test replica in Go. ../replicas.ts describes what it does.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"
)

type state struct{ value any }

func (s *state) Apply(message Message) any {
	switch text := message.Text; {
	case text == "refuse":
		return errors.New("no")
	case text == "crash":
		panic("a bug")
	case strings.HasPrefix(text, "big "):
		length, _ := strconv.Atoi(text[4:])
		return strings.Repeat("x", length)
	case strings.HasPrefix(text, "set "):
		s.Restore([]byte(text[4:]))
		return s.value
	}
	s.value = s.value.(float64) + 1
	return []any{s.value, message.Text, message.Position}
}

func (s *state) Snapshot() any { return s.value }

func (s *state) Restore(saved json.RawMessage) { json.Unmarshal(saved, &s.value) }

type fileState struct{ state }

func (s *fileState) WriteSnapshot(file io.Writer) error {
	encoded, _ := json.Marshal(s.value)
	_, err := fmt.Fprintf(file, "raw\n%s", encoded)
	return err
}

func (s *fileState) ReadSnapshot(file io.Reader) error {
	content, err := io.ReadAll(file)
	s.Restore(content[4:])
	return err
}

type object = map[string]any

type command struct {
	Tag         int
	Request, ID string
	TimeoutMs   time.Duration
}

func report(event object) { json.NewEncoder(os.Stdout).Encode(event) }

func call(group *Group, command command) {
	ctx := context.Background()
	if command.TimeoutMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, command.TimeoutMs*time.Millisecond)
		defer cancel()
	}
	var result any
	err := group.Call(ctx, command.ID, command.Request, &result)
	outcome := object{"code": "other"}
	switch {
	case err == nil:
		outcome = object{"result": result}
	case err == ErrIDReused:
		outcome["code"] = "id-reused"
	case err == ErrResultUnknown:
		outcome["code"] = "result-unknown"
	case err.Error() == "no":
		outcome["code"] = "refused"
	}
	report(object{"event": "answer", "tag": command.Tag, "outcome": outcome, "position": group.Position()})
}

func main() {
	var replica State = &state{0.0}
	if os.Getenv("FILES") != "" {
		replica = &fileState{state{0.0}}
	}
	group, err := Join(replica, os.Args[1:]...)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		if _, err := group.WaitReady(); err == nil {
			report(object{"event": "ready"})
		}
		report(object{"event": "failed", "reason": group.Wait().Error()})
	}()
	for lines := json.NewDecoder(os.Stdin); ; {
		var next command
		if lines.Decode(&next) != nil {
			return
		}
		go call(group, next)
	}
}
