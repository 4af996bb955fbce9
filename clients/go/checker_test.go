package mpcomm

import (
	"context"
	"encoding/json"
	"log"
	"math"
	"math/big"
	"net"
	"net/netip"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"
)

// program keeps a value, which it returns as its snapshot. A restore replaces it with `restored`.
type program struct{ value, restored any }

func (p *program) Apply(Message) any       { return nil }
func (p *program) Snapshot() any           { return p.value }
func (p *program) Restore(json.RawMessage) { p.value = p.restored }

// check runs a scene. `want` matches the only warning, or is empty if there is none.
func check(t *testing.T, state State, want string, scene func(*snapshotChecker)) {
	t.Helper()
	output, err := os.Create(t.TempDir() + "/stderr")
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	defer func(original *os.File) { os.Stderr = original }(os.Stderr)
	os.Stderr = output
	checker, err := newSnapshotChecker(state, false, true)
	if err != nil {
		t.Fatal(err)
	}
	scene(checker)
	if want != "" {
		want = "mpcomm: warning: .*" + want + ".*\n"
	}
	if got, _ := os.ReadFile(output.Name()); !regexp.MustCompile("^" + want + "$").Match(got) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func checkChange(t *testing.T, initial, later any, want string) {
	t.Helper()
	state := &program{value: initial}
	check(t, state, want, func(checker *snapshotChecker) {
		state.value = later
		checker.checkEarly()
		checker.checkEarly()
	})
}

type (
	object    = map[string]any
	user      struct{ Name, role, team string }
	named     struct{ Name string }
	derived   struct{ named }
	shadowing struct {
		named
		Name string
	}
	stamped struct {
		time.Time
		Note string
	}
	encoded struct {
		time.Time
		note any
	}
	service struct {
		sync.Mutex
		N       int
		cache   int `json:"-"`
		waiters map[string]chan int
		peers   map[net.Conn]bool
		logger  *log.Logger
		timer   *time.Timer
		ctx     context.Context
		cancel  func()
		group   *Group
	}
	tree struct {
		Children []*tree
		parent   *tree
	}
)

func (e encoded) MarshalJSON() ([]byte, error) { return json.Marshal([]any{e.Time, e.note}) }

func TestALossIsNamedOnce(t *testing.T) {
	root := &tree{Children: []*tree{{}}}
	root.Children[0].parent = root
	cycle := object{}
	cycle["a"], cycle["b"] = cycle, cycle
	local := &service{cache: 1, waiters: nil, peers: nil, logger: nil, timer: nil, ctx: nil, cancel: nil, group: nil}
	for name, test := range map[string]struct {
		value any
		want  string
	}{
		"JSON's types":  {object{"a": []any{1.5, "\ufffd", `\ufffd`, nil}}, ""},
		"integers":      {map[int]uint64{7: math.MaxUint64}, ""},
		"bytes":         {[][]byte{{0xff}, {}, nil}, ""},
		"time":          {time.Now(), ""},
		"big.Int":       {[]big.Int{*big.NewInt(7)}, ""},
		"text keys":     {map[netip.Addr]int{netip.IPv6Unspecified(): 1}, ""},
		"raw JSON":      {json.RawMessage(`{"a": 1}`), ""},
		"embedded":      {derived{named{"ada"}}, ""},
		"own marshaler": {&encoded{note: 1}, ""},
		"local fields":  {local, ""},

		"unexported":    {map[string]user{"a": {role: "x", team: "y"}}, `state\[\*\].role, state\[\*\].team,`},
		"no item yet":   {[]*user{}, `state\[\*\].role`},
		"recursive":     {root, "state.parent,"},
		"int in any":    {object{"a": []any{1.5, 1, 2}}, `type int .* state\["a"\]\[1\],`},
		"invalid text":  {[]named{{"\xff"}}, `UTF-8 at state\[0\].Name,`},
		"invalid key":   {map[string]int{"\xff": 1}, `UTF-8 at state\["\\xff"\],`},
		"shadowed":      {shadowing{named{"a"}, "b"}, "state.Name,"},
		"promoted":      {stamped{Note: "a"}, "state.Note,"},
		"unaddressable": {map[string]big.Int{}, `state\[\*\].abs`},
		"sync.Map":      {&sync.Map{}, "JSON skips"},
		"nil":           {[]int(nil), "nil restores the initial state"},
		"NaN":           {object{"a": math.NaN()}, `state\["a"\] can't be saved`},
		"cycle":         {cycle, "can't be saved.*cycle"},
	} {
		t.Run(name, func(t *testing.T) { checkChange(t, 0, test.value, test.want) })
	}
}

func TestARecordInAMapMayHaveAnyTypes(t *testing.T) {
	checkChange(t, object{"count": 0}, object{"count": 1}, "")
	checkChange(t, object{"count": 0}, object{"count": 1, "ada": 1}, `state\["ada"\]`)
	live := object{"count": 0}
	checkChange(t, live, live, `state\["count"\]`)
}

func TestTheStateAfterARestoreIsComparedAsReplicasAre(t *testing.T) {
	for saved, test := range map[string]struct{ restored, want string }{
		`{"a":1,"b":[2.0]}`: {`{"b":[2],"a":1}`, ""},
		`{"a":null,"b":[]}`: {`{"a":[],"b":{}}`, ""},
		`{"a":1}`:           {`{"a":1,"quotas":{}}`, ""},
		`{"a":[1,2]}`:       {`{"a":[2,1]}`, `state\["a"\]\[0\] has changed`},
		`{"a":{"b":1}}`:     {`{"a":{}}`, `state\["a"\]\["b"\] is missing`},
		`{}`:                {`{"a":1}`, `state\["a"\] is there`},
		`[1]`:               {`[1,null]`, "state has 2 items instead of 1"},
		`9007199254740993`:  {`9007199254740992`, "state has changed"},
	} {
		check(t, &program{restored: json.RawMessage(test.restored)}, test.want, func(checker *snapshotChecker) {
			checker.restore([]byte(saved))
			checker.restore([]byte(saved))
		})
	}
}

func TestOneValueThatARestoreHasConvertedBackDoesNotVouchForOthers(t *testing.T) {
	check(t, &program{restored: []any{1}}, "type int", func(checker *snapshotChecker) {
		checker.restore([]byte("[1]"))
		checker.checkEarly()
	})
}

type withDigest struct {
	program
	digest func() string
}

func (s *withDigest) Digest() string { return s.digest() }

func TestAnInvalidDigestIsIgnored(t *testing.T) {
	for _, digest := range []func() string{
		func() string { return "" },
		func() string { return "\xff" },
		func() string { panic("not now") },
	} {
		check(t, &withDigest{digest: digest}, "without Digest", func(checker *snapshotChecker) {
			if got := checker.digest() + checker.digest(); got != "" {
				t.Errorf("got the digest %q", got)
			}
		})
	}
}
