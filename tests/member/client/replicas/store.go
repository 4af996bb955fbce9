// The part of examples/14_store/store.py that the kill -9 campaign uses, in Go.

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"time"

	"mpcomm"
)

type entry struct {
	Version int
	Value   string
}

type store struct {
	Changes int
	Entries map[string]entry
}

type request struct{ Method, Key, Value, Match string }

type answer struct {
	Status int
	Entry  entry
}

func (s *store) Apply(message mpcomm.Message) any {
	var asked request
	if err := json.Unmarshal([]byte(message.Text), &asked); err != nil {
		return err
	}
	if asked.Match != "" && asked.Match != strconv.Itoa(s.Entries[asked.Key].Version) {
		return answer{Status: http.StatusPreconditionFailed}
	}
	s.Changes++
	if asked.Method == "PUT" {
		s.Entries[asked.Key] = entry{s.Changes, asked.Value}
	} else {
		delete(s.Entries, asked.Key)
	}
	return answer{http.StatusNoContent, entry{Version: s.Changes}}
}

func (s *store) get(key string) answer {
	if present, exists := s.Entries[key]; exists {
		return answer{http.StatusOK, present}
	}
	return answer{Status: http.StatusNotFound}
}

func (s *store) Snapshot() any { return s }

func (s *store) Restore(saved json.RawMessage) {
	*s = store{}
	if err := json.Unmarshal(saved, s); err != nil {
		panic(err)
	}
}

type server struct {
	group *mpcomm.Group
	state *store
}

func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || !s.group.IsReady() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	match := r.Header.Get("If-Match")
	if r.Header.Get("If-None-Match") != "" {
		match = "0"
	}
	var result answer
	if r.Method == "GET" {
		err = s.group.Read(r.Context(), func() { result = s.state.get(r.URL.Path) })
	} else {
		id := fmt.Sprint(r.RemoteAddr, " ", time.Now().UnixNano())
		text, _ := json.Marshal(request{r.Method, r.URL.Path, string(body), match}) // Strings always encode.
		err = s.group.Call(r.Context(), id, string(text), &result)
	}
	if err != nil {
		result = answer{Status: http.StatusGatewayTimeout}
	}
	w.Header().Set("ETag", strconv.Itoa(result.Entry.Version))
	w.WriteHeader(result.Status)
	fmt.Fprint(w, result.Entry.Value)
}

func main() {
	state := &store{Entries: map[string]entry{}}
	group, err := mpcomm.Join(state, os.Args[2:]...)
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(http.ListenAndServe(os.Args[1], server{group, state})) }()
	if _, err := group.WaitReady(); err == nil {
		fmt.Println("Ready")
	}
	log.Fatal(group.Wait())
}
