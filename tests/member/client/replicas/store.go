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
	present, exists := s.Entries[asked.Key]
	switch {
	case asked.Method == "GET" && exists:
		return answer{http.StatusOK, present}
	case asked.Method == "GET":
		return answer{Status: http.StatusNotFound}
	case asked.Match != "" && asked.Match != strconv.Itoa(present.Version):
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

func (s *store) Snapshot() any { return s }

func (s *store) Restore(saved json.RawMessage) {
	*s = store{}
	if err := json.Unmarshal(saved, s); err != nil {
		panic(err)
	}
}

type server struct{ group *mpcomm.Group }

func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || !s.group.IsReady() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	match, id := r.Header.Get("If-Match"), ""
	if r.Header.Get("If-None-Match") != "" {
		match = "0"
	}
	if r.Method != "GET" {
		id = fmt.Sprint(r.RemoteAddr, " ", time.Now().UnixNano())
	}
	text, _ := json.Marshal(request{r.Method, r.URL.Path, string(body), match}) // Strings always encode.
	var result answer
	if s.group.Call(r.Context(), id, string(text), &result) != nil {
		result = answer{Status: http.StatusGatewayTimeout}
	}
	w.Header().Set("ETag", strconv.Itoa(result.Entry.Version))
	w.WriteHeader(result.Status)
	fmt.Fprint(w, result.Entry.Value)
}

func main() {
	group, err := mpcomm.Join(&store{Entries: map[string]entry{}}, os.Args[2:]...)
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(http.ListenAndServe(os.Args[1], server{group})) }()
	if _, err := group.WaitReady(); err == nil {
		fmt.Println("Ready")
	}
	log.Fatal(group.Wait())
}
