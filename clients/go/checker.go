package mpcomm

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"time"
	"unicode/utf8"
)

const (
	// Early trials pause the program, so they stop at a larger snapshot, or once restores took this long in total.
	maxTrialBytes    = 256 << 10
	maxTrialDuration = 2 * time.Second
	// From then on, a slower restore also stops the optional trials at snapshots.
	slowRestoreDuration = 250 * time.Millisecond

	// Snapshots are repeated for this long, so that a text in the order of a map changes.
	driftSpinDuration = 20 * time.Millisecond
	// One more follows after this long, since a timestamp may count whole seconds.
	driftWaitDuration = 1100 * time.Millisecond
)

var errRestoreFailed = errors.New("the program can't restore its own snapshot")

// stateSample is the state at one moment.
type stateSample struct {
	data   []byte // JSON, or what WriteSnapshot wrote
	image  any
	hidden map[*fieldInfo]any
	digest string
}

// snapshotChecker takes and restores the snapshots of a state, and fails if they lose something.
//
// A trial restores snapshots into a copy of the initial state, as a restart would. That copy can't hide a
// loss, and the program's readers never see it. A state that can't be copied gets a trial only if JSON may
// lose some of it.
type snapshotChecker struct {
	state    State
	template State // the copy, or nil
	types    typeCache
	initial  *stateSample // always in JSON
	previous *stateSample // what the next trial goes back to, or nil
	applied  int
	local    localFields
	proven   map[*fieldInfo]bool // unexported fields that Restore is known to rebuild
	unstable map[string]bool     // paths that change without a message
	spent    time.Duration       // in restores
	now      func() time.Time
	sleep    func(time.Duration)
	warnf    func(format string, args ...any)
	warned   map[differenceKind]bool

	usesFiles    bool
	hasHistory   bool // without it, the member never asks for a snapshot
	allowsTrials bool
	hasRestored  bool
	isLarge      bool
	isSlow       bool
	isMerging    bool // whether Restore keeps some of the earlier state
	isComparable bool // whether equal states give equal JSON
}

func newSnapshotChecker(state State, isDurable, hasHistory bool) (checker *snapshotChecker, err error) {
	_, writesFiles := state.(FileState)
	_, hasDigest := state.(digester)
	option, hasOption := state.(trialSwitch)
	checker = &snapshotChecker{
		state:        state,
		types:        typeCache{},
		proven:       map[*fieldInfo]bool{},
		unstable:     map[string]bool{},
		warned:       map[differenceKind]bool{},
		usesFiles:    isDurable && writesFiles,
		hasHistory:   hasHistory,
		allowsTrials: hasHistory && (!hasOption || option.TrialRestores()),
		isComparable: true,
		now:          time.Now,
		sleep:        time.Sleep,
		warnf:        warnf,
	}
	snapshot := state.Snapshot()
	data, err := encodeState(snapshot)
	if err != nil {
		return nil, err
	}
	checker.local = newLocalFields(state, snapshot, checker.types)
	if len(data) > maxTrialBytes {
		snapshot = nil // No trial goes back to a large state, so it needs no image.
	}
	if checker.initial, err = checker.sample(snapshot, data); err != nil {
		return nil, err
	}
	if checker.allowsTrials && (hasDigest || !checker.usesFiles) {
		checker.template = copyState(state, checker.types)
	}
	if checker.template != nil {
		checker.previous, err = checker.smallSample()
	}
	return checker, err
}

// afterApply runs an early trial after the 1st, 2nd, 4th, 8th... message.
func (checker *snapshotChecker) afterApply() error {
	checker.local.afterApply()
	checker.applied++
	isDue := checker.applied&(checker.applied-1) == 0
	if !isDue || checker.isLarge || checker.spent > maxTrialDuration || !checker.hasHistory {
		return nil
	}
	if checker.template == nil {
		if checker.usesFiles {
			return nil
		}
		data, err := checker.encode()
		checker.isLarge = len(data) > maxTrialBytes
		return err
	}
	current, err := checker.smallSample()
	if current == nil || reflect.DeepEqual(current, checker.previous) {
		return err
	}
	return checker.trial(current, checker.previous)
}

// encode returns a snapshot of the current state as JSON.
func (checker *snapshotChecker) encode() ([]byte, error) {
	snapshot := checker.state.Snapshot()
	data, err := encodeState(snapshot)
	if err != nil {
		return nil, err
	}
	checker.checkOrder(data)
	var previous *stateSample
	if checker.isMerging && !checker.isSlow {
		previous = checker.previous
	}
	isSuspect := checker.types.mayLose(reflect.ValueOf(snapshot)) ||
		bytes.Contains(data, []byte(`\ufffd`)) || // what json.Marshal writes for invalid UTF-8
		!bytes.Equal(checker.orInitial(data), data)
	if !isSuspect && previous == nil {
		return data, nil
	}
	current, err := checker.sample(snapshot, data)
	if err != nil {
		return nil, err
	}
	if checker.allowsTrials {
		return data, checker.trial(current, previous)
	}
	return data, checker.checkWithoutRestore(snapshot, current)
}

// checkOrder looks for a slice in the order of a map, which would make equal replicas look different. A small
// map has one usual order, so a few more snapshots show whether this one is an exception.
func (checker *snapshotChecker) checkOrder(data []byte) {
	if _, hasDigest := checker.state.(digester); hasDigest || !bytes.ContainsRune(data, '[') {
		return
	}
	for i := 1; i <= 4 && i*len(data) <= maxTrialBytes && checker.isComparable; i++ {
		if again, _ := json.Marshal(checker.state.Snapshot()); !bytes.Equal(again, data) {
			checker.harmful(compareImages(imageOfJSON(data), imageOfJSON(again)), checker.jsonImage)
		}
	}
}

func (checker *snapshotChecker) jsonImage() any {
	data, _ := json.Marshal(checker.state.Snapshot())
	return imageOfJSON(data)
}

// restore restores a JSON snapshot.
func (checker *snapshotChecker) restore(data []byte) error {
	saved := checker.orInitial(data)
	checker.loadJSON(checker.state, saved)
	restored, err := encodeState(checker.state.Snapshot())
	if err != nil {
		return err
	}
	checker.isLarge = len(restored) > maxTrialBytes
	var found []difference
	if !checker.usesFiles && !bytes.Equal(saved, restored) {
		found = checker.harmful(compareImages(imageOfJSON(saved), imageOfJSON(restored)), checker.jsonImage)
	}
	if len(found) > 0 && checker.matchesFreshDigest(saved) {
		found = nil
	}
	err = checker.afterRestore(found)
	checker.hasRestored = checker.hasRestored || string(data) != "null"
	return err
}

// restoreFile restores a snapshot in the program's own format.
func (checker *snapshotChecker) restoreFile(file io.Reader, size int64, savedDigest string) error {
	if err := checker.loadFile(checker.state, file); err != nil {
		return err
	}
	checker.isLarge = size > maxTrialBytes
	digest, err := programDigest(checker.state)
	if err != nil {
		return err
	}
	var found []difference
	if savedDigest != "" && digest != "" && digest != savedDigest {
		found = digestChange(savedDigest, digest)
	}
	err = checker.afterRestore(found)
	checker.hasRestored = true
	return err
}

// matchesFreshDigest says whether there is a Digest, in which the earlier state has left no trace, as far
// as that can be tried.
func (checker *snapshotChecker) matchesFreshDigest(saved []byte) bool {
	state, hasDigest := checker.state.(digester)
	isFresh := !checker.hasRestored && checker.applied == 0
	if !hasDigest || isFresh || checker.template == nil || checker.isSlow {
		return hasDigest
	}
	found, _ := checker.roundTrip(checker.freshState(), &stateSample{data: saved, digest: state.Digest()})
	return len(found) == 0
}

func (checker *snapshotChecker) afterRestore(found []difference) (err error) {
	if len(found) > 0 {
		if checker.hasRestored || checker.applied > 0 {
			return refusalFor(found, nil)
		}
		checker.warnf("the state differs from its snapshot: %v, unless this is a migration", found[0])
	}
	if checker.template == nil || checker.isLarge || checker.isSlow {
		return nil
	}
	if checker.previous, err = checker.smallSample(); checker.previous == nil || len(found) == 0 {
		return err
	}
	return checker.trial(checker.previous, nil)
}

// trial restores the current sample. If there is a previous one, it goes back to that, and forward again.
func (checker *snapshotChecker) trial(current, previous *stateSample) error {
	if previous != nil {
		checker.previous = current
	}
	if checker.template == nil || previous != nil && string(previous.data) == "null" {
		previous = nil
	}
	// Only going back shows whether Restore sets an unexported field of live data, or leaves it alone.
	for field, content := range current.hidden {
		isOpen := !checker.proven[field] && !checker.local.has(field) && len(checker.initial.data) <= maxTrialBytes
		if isOpen && len(compareImages(checker.initial.hidden[field], content)) > 0 {
			checker.proven[field], previous = true, checker.initial
		}
	}
	if checker.template == nil {
		return checker.trialOn(checker.state, current, previous)
	}
	err := checker.trialOn(checker.freshState(), current, previous)
	if errors.Is(err, errRestoreFailed) { // The copy may lack something that the program set up after Join.
		checker.template, checker.proven = nil, map[*fieldInfo]bool{}
		return checker.trial(current, nil)
	}
	return err
}

func (checker *snapshotChecker) freshState() State {
	return copyState(checker.template, checker.types)
}

func (checker *snapshotChecker) trialOn(state State, current, previous *stateSample) error {
	if err := checker.verify(state, current); err != nil || previous == nil {
		return err
	}
	backwards, err := checker.roundTrip(state, previous)
	if err != nil {
		return err
	}
	if err := checker.verify(state, current); err != nil {
		return err
	}
	for _, d := range backwards {
		if d.kind == kindHidden {
			return refusalFor([]difference{d}, nil)
		}
	}
	if checker.isMerging {
		return nil
	}
	// A correct program may rely on snapshots being newer than its state, so this is no reason to refuse.
	if kept := checker.harmful(backwards, checker.imager(state)); len(kept) > 0 {
		checker.isMerging = true
		checker.warnf("restoring an older snapshot keeps some of the newer state: %v", kept[0])
	}
	return nil
}

// verify restores a sample, and fails if that loses something.
func (checker *snapshotChecker) verify(state State, sample *stateSample) error {
	found, err := checker.roundTrip(state, sample)
	return refusalFor(checker.harmful(found, checker.imager(state)), err)
}

func (checker *snapshotChecker) roundTrip(state State, sample *stateSample) (found []difference, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v", errRestoreFailed, cause)
		}
	}()
	if !checker.usesFiles {
		checker.loadJSON(state, checker.orInitial(sample.data))
	} else if err := checker.loadFile(state, bufio.NewReader(bytes.NewReader(sample.data))); err != nil {
		return nil, fmt.Errorf("%w: %v", errRestoreFailed, err)
	}
	return checker.compare(state, sample), nil
}

func (checker *snapshotChecker) compare(state State, sample *stateSample) (found []difference) {
	digest, _ := programDigest(state) // An invalid one differs from the sample's.
	if digest != "" && digest == sample.digest {
		return nil
	}
	if !checker.usesFiles {
		found = checker.local.removeFrom(compareImages(sample.image, checker.imager(state)()))
	}
	if digest != sample.digest {
		found = append(found, digestChange(sample.digest, digest)...)
	}
	return found
}

func (checker *snapshotChecker) imager(state State) func() any {
	return func() any {
		image, _ := imageOf(state.Snapshot(), checker.types)
		return image
	}
}

// harmful warns of the differences that a correct program may have, and returns the others.
func (checker *snapshotChecker) harmful(found []difference, takeImage func() any) (others []difference) {
	if _, hasDigest := checker.state.(digester); hasDigest {
		return withoutKind(found, kindOrder)
	}
	checker.probeDrift(found, takeImage)
	for _, d := range found {
		if d.kind == kindOrder {
			checker.isComparable = false
			checker.warnOnce(d)
		} else if !checker.unstable[d.path] {
			others = append(others, d)
		}
	}
	return others
}

// probeDrift finds out whether the values that differ also change without a message.
func (checker *snapshotChecker) probeDrift(found []difference, takeImage func() any) {
	if !checker.hasUnexplainedValue(found) {
		return
	}
	before, start := takeImage(), time.Now()
	for isLast := false; !isLast && checker.hasUnexplainedValue(found); {
		if isLast = time.Since(start) > driftSpinDuration; isLast {
			checker.sleep(driftWaitDuration)
		}
		for _, d := range compareImages(before, takeImage()) {
			if d.kind == kindValue {
				checker.unstable[d.path], checker.isComparable = true, false
				checker.warnOnce(difference{kindUnstable, d.path, "changes without a message"})
			}
		}
	}
}

func (checker *snapshotChecker) hasUnexplainedValue(found []difference) bool {
	for _, d := range found {
		if d.kind == kindValue && !checker.unstable[d.path] {
			return true
		}
	}
	return false
}

// checkWithoutRestore reports what json.Unmarshal would lose. Only invalid UTF-8 is beyond any Restore.
func (checker *snapshotChecker) checkWithoutRestore(snapshot any, current *stateSample) error {
	if string(current.data) == "null" {
		return refusalFor(compareImages(nil, imageOfJSON(checker.initial.data)), nil)
	}
	decoded := reflect.New(reflect.TypeOf(snapshot))
	json.Unmarshal(current.data, decoded.Interface()) // What fails to decode shows as a difference.
	image, _ := imageOf(decoded.Elem().Interface(), checker.types)
	for _, d := range checker.local.removeFrom(compareImages(current.image, image)) {
		if d.kind == kindEncoding {
			return refusalFor([]difference{d}, nil)
		}
		checker.warnOnce(d)
	}
	return nil
}

func (checker *snapshotChecker) warnOnce(d difference) {
	if !checker.warned[d.kind] {
		checker.warned[d.kind] = true
		checker.warnf("in a snapshot, %v", d)
	}
}

// smallSample returns the current state, or nil if it is too large for an early trial.
func (checker *snapshotChecker) smallSample() (_ *stateSample, err error) {
	var snapshot any
	var written cappedBuffer
	if checker.usesFiles {
		err = checker.state.(FileState).WriteSnapshot(&written)
	} else {
		snapshot = checker.state.Snapshot()
		written, err = encodeState(snapshot)
	}
	if checker.isLarge = len(written) > maxTrialBytes; checker.isLarge || err != nil {
		return nil, err
	}
	return checker.sample(snapshot, written)
}

func (checker *snapshotChecker) sample(snapshot any, data []byte) (*stateSample, error) {
	digest, err := programDigest(checker.state)
	if err != nil {
		return nil, err
	}
	image, hidden := imageOf(snapshot, checker.types)
	return &stateSample{data, image, hidden, digest}, nil
}

func (checker *snapshotChecker) orInitial(data []byte) []byte {
	if string(data) == "null" {
		return checker.initial.data
	}
	return data
}

func (checker *snapshotChecker) loadJSON(state State, data []byte) {
	defer checker.noteDuration(checker.now())
	state.Restore(append(json.RawMessage(nil), data...)) // The program may keep it, and change it.
}

func (checker *snapshotChecker) loadFile(state State, file io.Reader) error {
	defer checker.noteDuration(checker.now())
	return state.(FileState).ReadSnapshot(file)
}

func (checker *snapshotChecker) noteDuration(start time.Time) {
	duration := checker.now().Sub(start)
	checker.spent += duration
	checker.isSlow = checker.isSlow || checker.spent > maxTrialDuration && duration > slowRestoreDuration
}

// cappedBuffer discards what is written once it is too large for a trial.
type cappedBuffer []byte

func (buffer *cappedBuffer) Write(data []byte) (int, error) {
	if len(*buffer) <= maxTrialBytes {
		*buffer = append(*buffer, data...)
	}
	return len(data), nil
}

// programDigest returns an empty string if the state has no Digest.
func programDigest(state State) (string, error) {
	source, hasDigest := state.(digester)
	if !hasDigest {
		return "", nil
	}
	digest := source.Digest()
	if digest == "" || utf8.RuneCountInString(digest) > 256 || !utf8.ValidString(digest) {
		return digest, fmt.Errorf("a snapshot's digest must have 1 to 256 characters in UTF-8, not %.80q", digest)
	}
	return digest, nil
}

func digestChange(saved, restored string) []difference {
	return []difference{{kindValue, "", fmt.Sprintf("changes its digest from %q to %q", saved, restored)}}
}

// refusalFor turns the first difference into an error, unless there is an error already.
func refusalFor(found []difference, err error) error {
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("the snapshot doesn't restore the state: %v", found[0])
}
