package mpcomm

import (
	"container/list"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"math/big"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// program keeps a value, and returns it live as its snapshot.
type program[T any] struct {
	value    T
	merges   bool
	fix      func(*T) // runs after a restore
	restores int
}

func (p *program[T]) Apply(Message) any { return nil }
func (p *program[T]) Snapshot() any     { return &p.value }
func (p *program[T]) set(value any)     { p.value = value.(T) }

func (p *program[T]) Restore(saved json.RawMessage) {
	p.restores++
	if !p.merges {
		p.value = *new(T)
	}
	if err := json.Unmarshal(saved, &p.value); err != nil {
		panic(err)
	}
	if p.fix != nil {
		p.fix(&p.value)
	}
}

type testState interface {
	State
	set(value any)
}

type withChannel struct {
	testState
	_ chan int
}

type withoutTrials struct{ testState }

func (withoutTrials) TrialRestores() bool { return false }

type withFiles struct{ testState }

func (s withFiles) Digest() string { return fmt.Sprint(s.Snapshot()) }
func (s withFiles) WriteSnapshot(file io.Writer) error {
	return json.NewEncoder(file).Encode(s.Snapshot())
}

func (s withFiles) ReadSnapshot(file io.Reader) error {
	saved, err := io.ReadAll(file)
	s.Restore(saved)
	return err
}

type step func(*snapshotChecker) error

func apply(value any) step {
	return func(checker *snapshotChecker) error {
		checker.local.beforeApply()
		checker.state.(testState).set(value)
		return checker.afterApply()
	}
}

func snapshot(value any) step {
	return func(checker *snapshotChecker) error {
		checker.state.(testState).set(value)
		_, err := checker.encode()
		return err
	}
}

func restore(saved string) step {
	return func(checker *snapshotChecker) error { return checker.restore([]byte(saved)) }
}

func restoreFile(saved, digest string) step {
	return func(checker *snapshotChecker) error { return checker.restoreFile(strings.NewReader(saved), 0, digest) }
}

// check runs the steps. `want` matches the start of the only warning or refusal, or is empty if there is none.
func check(t *testing.T, state State, want string, steps ...step) *snapshotChecker {
	t.Helper()
	checker, err := newSnapshotChecker(state, true, true)
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	checker.now = func() time.Time { return time.Time{} }
	checker.sleep = func(time.Duration) {}
	checker.warnf = func(format string, args ...any) { got += "warning: " + fmt.Sprintf(format, args...) + "\n" }
	for _, step := range steps {
		if err := step(checker); err != nil {
			got += "refused: " + err.Error() + "\n"
			break
		}
	}
	if want != "" {
		want += ".*\n"
	}
	if !regexp.MustCompile("^" + want + "$").MatchString(got) {
		t.Errorf("got %q, want %q", got, want)
	}
	return checker
}

// roundTrip checks a value early and at a snapshot, in a state that can be copied and in one that can't.
func roundTrip[T any](value T, fix func(*T), want string) func(*testing.T) {
	return func(t *testing.T) {
		for _, step := range []step{apply(value), snapshot(value)} {
			check(t, &program[T]{fix: fix}, want, step)
			check(t, withChannel{testState: &program[T]{fix: fix}}, want, step)
		}
	}
}

type (
	counts    = map[string]int
	object    = map[string]any
	user      struct{ Name, role string }
	derived   struct{ user }
	shadowing struct {
		user
		Name string
	}
	stamped struct {
		time.Time
		Note string
	}
	guarded struct {
		sync.Mutex
		N      int
		cache  int `json:"-"`
		done   chan int
		logger *log.Logger
	}
	job struct {
		Owner string
		done  chan int
	}
	scheduler struct {
		jobs    map[string]*job
		waiters map[string]chan int
		timer   *time.Timer
		group   *Group
		service *guarded
		conn    *net.TCPConn
	}
	tree struct {
		Children []*tree
		parent   *tree
	}
	optional struct {
		N     int   `json:",omitempty"`
		Items []int `json:",omitempty"`
	}
)

func link(node *tree) {
	for _, child := range node.Children {
		child.parent = node
		link(child)
	}
}

func TestValues(t *testing.T) {
	root := &tree{Children: []*tree{{}, {Children: []*tree{{}}}}}
	link(root)
	linkRoot := func(root **tree) {
		if *root != nil {
			link(*root)
		}
	}
	var concurrent sync.Map
	concurrent.Store("a", 1)
	resources := scheduler{nil, map[string]chan int{"a": nil}, &time.Timer{}, &Group{}, &guarded{}, &net.TCPConn{}}
	jobs := scheduler{jobs: map[string]*job{"a": {Owner: "ada", done: make(chan int)}}}
	queue := list.New()
	queue.PushBack(1)
	for name, test := range map[string]func(*testing.T){
		"JSON's types":  roundTrip(object{"a": []any{1.5, "\ufffd", `\ufffd`, nil}}, nil, ""),
		"integers":      roundTrip(map[int]uint64{7: math.MaxUint64}, nil, ""),
		"bytes":         roundTrip([][]byte{{0xff}, {}, nil}, nil, ""),
		"array":         roundTrip([2]byte{1, 2}, nil, ""),
		"time":          roundTrip(time.Now(), nil, ""),
		"big.Int":       roundTrip(big.NewInt(7), nil, ""),
		"text keys":     roundTrip(map[netip.Addr]int{netip.IPv6Unspecified(): 1}, nil, ""),
		"raw JSON":      roundTrip(json.RawMessage(`{"a": 1}`), nil, ""),
		"embedded":      roundTrip(derived{user{Name: "ada"}}, nil, ""),
		"empty and nil": roundTrip(optional{Items: []int{}}, nil, ""),
		"machinery":     roundTrip(&guarded{N: 1, cache: 2, done: make(chan int), logger: log.Default()}, nil, ""),
		"resources":     roundTrip(resources, nil, ""),
		"rebuilt field": roundTrip(user{"ada", "ada"}, func(u *user) { u.role = u.Name }, ""),
		"rebuilt cycle": roundTrip(root, linkRoot, ""),

		"unexported":    roundTrip(map[string]user{"a": {role: "x"}}, nil, `refused.*state\["a"\].role.*unexported`),
		"beside a chan": roundTrip(jobs, nil, "refused.*state.jobs.*unexported"),
		"lost cycle":    roundTrip(root, nil, "refused.*parent"),
		"int in any":    roundTrip(object{"a": 1}, nil, "refused.*from int to float64"),
		"struct in any": roundTrip([]any{user{}}, nil, `refused.*state\[0\] changes from mpcomm.user`),
		"invalid text":  roundTrip([]string{"\xff"}, nil, "refused.*UTF-8"),
		"invalid key":   roundTrip(counts{"\xff": 1}, nil, "refused.*UTF-8"),
		"NaN":           roundTrip(object{"a": math.NaN()}, nil, `refused: state\["a"\] can't be saved`),
		"shadowed":      roundTrip(shadowing{user{Name: "a"}, "b"}, nil, "refused.*user.Name"),
		"promoted":      roundTrip(stamped{Note: "a"}, nil, "refused.*Note"),
		"unaddressable": roundTrip(map[string]big.Int{"a": *big.NewInt(7)}, nil, "refused.*big.Int"),
		"sync.Map":      roundTrip(&concurrent, nil, `refused.*\["a"\] is lost`),
		"list.List":     roundTrip(queue, nil, "refused.*unexported"),
	} {
		t.Run(name, test)
	}
}

func TestRestores(t *testing.T) {
	merging := func() testState { return &program[counts]{value: counts{}, merges: true} }
	a, b, admin := counts{"a": 1}, counts{"b": 1}, user{role: "admin"}
	for _, test := range []struct {
		name  string
		state State
		steps []step
		want  string
	}{
		{"replaces", &program[counts]{}, []step{apply(a), restore(`{"c":1,"b":2}`), restore("null")}, ""},
		{"reads Python's floats", &program[float64]{}, []step{restore("1.0")}, ""},
		{"forgets", &program[int]{fix: func(n *int) { *n = 0 }}, []step{apply(1)}, "refused.*from 1 to 0"},
		{"merges, and grows", merging(), []step{apply(a), apply(counts{"a": 2, "b": 1})}, "warning.*left over"},
		{"merges, and deletes", merging(), []step{apply(a), snapshot(b)}, `warning.*\nrefused.*"a"`},
		{"merges for real", merging(), []step{restore(`{"a":1}`), restore(`{}`)}, "refused.*left over"},
		{"keeps an omitted field", &program[optional]{merges: true},
			[]step{apply(optional{N: 1}), apply(optional{})}, "warning.*\nrefused.*state.N"},
		{"hides a loss", &program[user]{merges: true}, []step{snapshot(admin)}, "refused.*role"},
		{"hides a loss in place", withChannel{testState: &program[user]{merges: true}},
			[]step{snapshot(admin)}, "refused.*role"},
		{"keeps a setting", &program[user]{value: admin, merges: true}, []step{apply(user{"a", "admin"})}, ""},
		{"becomes null", &program[counts]{value: a}, []step{snapshot(counts(nil))}, "refused"},
		{"migrates", &program[user]{}, []step{restore(`{"Name":"a","Age":1}`)}, "warning.*Age.*migration"},
		{"migrates forever", &program[int]{fix: func(n *int) { *n++ }}, []step{restore("1")}, "warning.*\nrefused"},
		{"has no trials", withoutTrials{&program[user]{}},
			[]step{apply(admin), apply(admin), snapshot(user{Name: "\xff"})}, "warning.*role.*\nrefused.*UTF-8"},
		{"has files", withFiles{&program[counts]{}}, []step{apply(a), restoreFile(`{}`, "&map[]")}, ""},
		{"writes a lossy file", withFiles{&program[user]{}}, []step{apply(admin)}, "refused.*digest"},
		{"misreads a file", withFiles{&program[counts]{}}, []step{apply(a), restoreFile(`{}`, "x")}, "refused.*digest"},
	} {
		t.Run(test.name, func(t *testing.T) { check(t, test.state, test.want, test.steps...) })
	}
}

type keysInMapOrder struct{ program[counts] }

func (s *keysInMapOrder) Snapshot() any {
	keys := []string{}
	for key := range s.value {
		keys = append(keys, key)
	}
	return keys
}

func TestOrderMakesReplicasIncomparable(t *testing.T) {
	swapping := &program[[2]int]{fix: func(pair *[2]int) { pair[0], pair[1] = pair[1], pair[0] }}
	many := counts{}
	for i := 0; i < 1000; i++ {
		many[fmt.Sprint(i)] = 1
	}
	for state, step := range map[State]step{swapping: apply([2]int{1, 2}), &keysInMapOrder{}: snapshot(many)} {
		if check(t, state, "warning.*order", step, step).isComparable {
			t.Errorf("%T counts as comparable", state)
		}
	}
}

// withTimestamp saves bytes with the time in seconds, as a gzip header may.
type withTimestamp struct {
	program[int]
	seconds func() byte
}

func (s *withTimestamp) Snapshot() any                 { return []any{s.value, []byte{0x8b, s.seconds()}} }
func (s *withTimestamp) Restore(saved json.RawMessage) { json.Unmarshal(saved, &[]any{&s.value}) }

func TestATimestampIsWaitedForOnce(t *testing.T) {
	var now time.Duration
	state := &withTimestamp{seconds: func() byte { return byte(now / time.Second) }}
	useClock := func(checker *snapshotChecker) error {
		now = time.Second
		checker.sleep = func(duration time.Duration) { now += duration }
		return nil
	}
	checker := check(t, state, "warning.*without a message", useClock, apply(1), apply(2), restore(`[3,"iwA="]`))
	if checker.isComparable || now != time.Second+driftWaitDuration {
		t.Errorf("isComparable is %v after %v", checker.isComparable, now)
	}
}

type keepsMaximum struct{ program[[2]int] }

func (s *keepsMaximum) Restore(saved json.RawMessage) {
	old := s.value[0]
	if s.program.Restore(saved); old > s.value[0] {
		s.value[0] = old
	}
}

func TestAFieldMayKeepItsNewerValueUntilThatLosesSomething(t *testing.T) {
	check(t, &keepsMaximum{}, `warning.*\[0\]`, apply([2]int{2, 7}), snapshot([2]int{3, 8}))
	check(t, &keepsMaximum{}, `warning.*\nrefused.*\[0\]`, apply([2]int{2, 7}), snapshot([2]int{1, 8}))
}

// tripwire stands for data that another goroutine writes.
type tripwire struct{}

func (tripwire) MarshalJSON() ([]byte, error) { panic("the checker read a local field") }

type caching struct {
	program[int]
	cache map[string]tripwire
}

func (s *caching) set(value any) { s.value, s.cache = value.(int), map[string]tripwire{"a": {}} }

func (s *caching) Restore(saved json.RawMessage) {
	s.program.Restore(saved)
	s.cache = nil
}

func TestTrialsReadNoFieldOutsideTheSnapshot(t *testing.T) {
	check(t, &caching{cache: map[string]tripwire{}}, "", apply(1), apply(2))
}

func TestALocalMapDoesNotPreventTrials(t *testing.T) {
	forgetful := program[int]{fix: func(n *int) { *n = 0 }}
	check(t, &caching{forgetful, map[string]tripwire{"a": {}}}, "refused.*from 1 to 0", apply(1))
}

type lazyIndex struct {
	entries counts
	isDirty bool
}

func (index lazyIndex) MarshalJSON() ([]byte, error) { return json.Marshal(index.entries) }

func TestAnUnexportedMapIsComparedByItsContent(t *testing.T) {
	type bank struct {
		Names    []string
		balances counts
	}
	rebuildKeys := func(b *bank) {
		b.balances = counts{}
		for _, name := range b.Names {
			b.balances[name] = 0
		}
	}
	t.Run("lost values", roundTrip(bank{[]string{"a"}, counts{"a": 10}}, rebuildKeys, "refused.*state.balances"))

	type indexed struct {
		Items counts
		index lazyIndex
	}
	rebuild := func(s *indexed) { s.index.entries = s.Items }
	t.Run("own marshaler", roundTrip(indexed{counts{"a": 1}, lazyIndex{counts{"a": 1}, true}}, rebuild, ""))
}

func TestSharedCollectionsHaveASmallImage(t *testing.T) {
	type node struct {
		items   []node
		entries map[int]node
	}
	var slices, maps node
	for i := 0; i < 16; i++ {
		slices = node{items: []node{slices, slices}}
		maps = node{entries: map[int]node{0: maps, 1: maps}}
	}
	image, _ := imageOf([]node{slices, maps}, typeCache{})
	if size := len(unorderedText(image)); size > 1000 {
		t.Errorf("the image has %d bytes", size)
	}
}

// configured is its own snapshot. It can't be copied if R is a resource.
type configured[R any] struct {
	N     int
	limit int
	_     R
}

func (s *configured[R]) Apply(Message) any             { return nil }
func (s *configured[R]) Snapshot() any                 { return s }
func (s *configured[R]) Restore(saved json.RawMessage) { json.Unmarshal(saved, s) }
func (s *configured[R]) set(value any)                 { s.N, s.limit = s.N+1, value.(int) }

func TestAnUnexportedScalarIsLocalUntilApplyChangesIt(t *testing.T) {
	for limit, want := range map[int]string{5: "", 6: `refused.*state.limit.*json:"-"`} {
		for _, state := range []State{&configured[int]{}, &configured[chan int]{}} {
			check(t, state, want, snapshot(5), apply(5), apply(limit))
		}
	}
}

func TestTrialsLeaveTheLiveStateAlone(t *testing.T) {
	live := &program[int]{}
	check(t, live, "", apply(1), snapshot(2))
	check(t, withChannel{testState: live}, "", apply(3), snapshot(4))
	if live.restores != 0 {
		t.Errorf("got %d restores", live.restores)
	}
}

func TestEarlyTrialsAreBounded(t *testing.T) {
	for first, want := range map[string]int{"": 1 + 3*7, "500ms": 1 + 3*7, "1.5s": 1 + 3, "3s": 1, strings.Repeat("x", 1<<20): 1} {
		restores, now := 0, time.Time{}
		state := &program[string]{fix: func(value *string) {
			restores++
			if duration, err := time.ParseDuration(*value); err == nil {
				now = now.Add(duration)
			}
		}}
		useClock := func(checker *snapshotChecker) error {
			checker.now = func() time.Time { return now }
			return nil
		}
		steps := []step{useClock, restore(`"` + first + `"`)}
		for i := 0; i < 100; i++ {
			steps = append(steps, apply(fmt.Sprint(i)))
		}
		check(t, state, "", steps...)
		if restores != want {
			t.Errorf("after %.10q: got %d restores, want %d", first, restores, want)
		}
	}
}
