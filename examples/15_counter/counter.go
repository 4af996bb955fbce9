// A counter that goes on while its replicas are killed, and answers over HTTP:
//
//	go build -o counter counter.go mpcomm.go
//	./counter 127.0.0.1:8080 --manager 127.0.0.1:5678 --group counter --bootstrap always
//	curl -X POST "127.0.0.1:8080/add?by=2"
//	curl 127.0.0.1:8080
//
// It prints what it was asked and has answered, for `mpcomm judge`.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"time"
)

type counter struct{ total int }

func (c *counter) Apply(message Message) any {
	by, _ := strconv.Atoi(message.Text)
	c.total += by
	return c.total
}

func (c *counter) Snapshot() any { return c.total }

func (c *counter) Restore(snapshot json.RawMessage) {
	var total int // A new value, because json.Unmarshal merges into a map or a struct.
	if err := json.Unmarshal(snapshot, &total); err != nil {
		panic(err)
	}
	c.total = total
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: counter HOST:PORT OPTIONS, those of mpcomm member")
	}
	state := &counter{}
	group, err := Join(state, os.Args[2:]...)
	if err != nil {
		log.Fatal(err)
	}
	// Adding 0 is a read: its answer is as new as if there were one counter.
	add := func(ctx context.Context, by int) (total int, err error) {
		if by == 0 {
			err = group.Read(ctx, func() { total = state.total })
		} else {
			err = group.Call(ctx, "", strconv.Itoa(by), &total)
		}
		return total, err
	}
	answer := func(w http.ResponseWriter, r *http.Request, by int) {
		start := time.Now().UnixMicro()
		asked := fmt.Sprintf(`{"client":%q,"op":"add","key":"total","value":%d,"start":%d`, r.RemoteAddr, by, start)
		if total, err := add(r.Context(), by); err != nil {
			fmt.Println(asked + "}") // It may have been added, or not.
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			fmt.Printf("%s,\"result\":%d,\"end\":%d}\n", asked, total, time.Now().UnixMicro())
			fmt.Fprintln(w, total)
		}
	}
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { answer(w, r, 0) })
	http.HandleFunc("/add", func(w http.ResponseWriter, r *http.Request) {
		by, err := strconv.Atoi(r.FormValue("by"))
		if r.Method != http.MethodPost || err != nil {
			http.Error(w, "POST /add?by=NUMBER", http.StatusBadRequest)
			return
		}
		answer(w, r, by)
	})
	go func() { log.Fatal(http.ListenAndServe(os.Args[1], nil)) }()
	log.Fatal(group.Wait())
}
