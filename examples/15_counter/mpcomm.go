// Code generated from clients/go by scripts/single_file_clients.ts. DO NOT EDIT.

// A client of `mpcomm member` to copy into your program. Start reading at State and Join.

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	mpcommEncoding "encoding"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	mpcommReflect "reflect"
	"regexp"
	mpcommSort "sort"
	"strings"
	"sync"
	"sync/atomic"
	mpcommTime "time"
	"unicode/utf8"
)

const (
	// Early trials pause the program, so they stop at a larger snapshot, or once restores took this long in total.
	mpcommMaxTrialBytes    = 256 << 10
	mpcommMaxTrialDuration = 2 * mpcommTime.Second
	// From then on, a slower restore also stops the optional trials at snapshots.
	mpcommSlowRestoreDuration = 250 * mpcommTime.Millisecond

	// Snapshots are repeated for this long, so that a text in the order of a map changes.
	mpcommDriftSpinDuration = 20 * mpcommTime.Millisecond
	// One more follows after this long, since a timestamp may count whole seconds.
	mpcommDriftWaitDuration = 1100 * mpcommTime.Millisecond
)

var mpcommErrRestoreFailed = errors.New("the program can't restore its own snapshot")

// stateSample is the state at one moment.
type mpcommStateSample struct {
	data   []byte // JSON, or what WriteSnapshot wrote
	image  any
	hidden map[*mpcommFieldInfo]any
	digest string
}

// snapshotChecker takes and restores the snapshots of a state, and fails if they lose something.
//
// A trial restores snapshots into a copy of the initial state, as a restart would. That copy can't hide a
// loss, and the program's readers never see it. A state that can't be copied gets a trial only if JSON may
// lose some of it.
type mpcommSnapshotChecker struct {
	state       State
	template    State // the copy, or nil
	types       mpcommTypeCache
	initial     *mpcommStateSample // always in JSON
	previous    *mpcommStateSample // what the next trial goes back to, or nil
	applied     int
	local       mpcommLocalFields
	proven      map[*mpcommFieldInfo]bool // unexported fields that Restore is known to rebuild
	unstable    map[string]bool           // paths that change without a message
	spent       mpcommTime.Duration       // in restores
	now         func() mpcommTime.Time
	sleep       func(mpcommTime.Duration)
	mpcommWarnf func(format string, args ...any)
	warned      map[mpcommDifferenceKind]bool

	usesFiles    bool
	hasHistory   bool // without it, the member never asks for a snapshot
	allowsTrials bool
	hasRestored  bool
	isLarge      bool
	isSlow       bool
	isMerging    bool // whether Restore keeps some of the earlier state
	isComparable bool // whether equal states give equal JSON
}

func mpcommNewSnapshotChecker(state State, isDurable, hasHistory bool) (checker *mpcommSnapshotChecker, err error) {
	_, writesFiles := state.(FileState)
	_, hasDigest := state.(mpcommDigester)
	option, hasOption := state.(mpcommTrialSwitch)
	checker = &mpcommSnapshotChecker{
		state:        state,
		types:        mpcommTypeCache{},
		proven:       map[*mpcommFieldInfo]bool{},
		unstable:     map[string]bool{},
		warned:       map[mpcommDifferenceKind]bool{},
		usesFiles:    isDurable && writesFiles,
		hasHistory:   hasHistory,
		allowsTrials: hasHistory && (!hasOption || option.TrialRestores()),
		isComparable: true,
		now:          mpcommTime.Now,
		sleep:        mpcommTime.Sleep,
		mpcommWarnf:  mpcommWarnf,
	}
	snapshot := state.Snapshot()
	data, err := mpcommEncodeState(snapshot)
	if err != nil {
		return nil, err
	}
	checker.local = mpcommNewLocalFields(state, snapshot, checker.types)
	if len(data) > mpcommMaxTrialBytes {
		snapshot = nil // No trial goes back to a large state, so it needs no image.
	}
	if checker.initial, err = checker.sample(snapshot, data); err != nil {
		return nil, err
	}
	if checker.allowsTrials && (hasDigest || !checker.usesFiles) {
		checker.template = mpcommCopyState(state, checker.types)
	}
	if checker.template != nil {
		checker.previous, err = checker.smallSample()
	}
	return checker, err
}

// afterApply runs an early trial after the 1st, 2nd, 4th, 8th... message.
func (checker *mpcommSnapshotChecker) afterApply() error {
	checker.local.afterApply()
	checker.applied++
	isDue := checker.applied&(checker.applied-1) == 0
	if !isDue || checker.isLarge || checker.spent > mpcommMaxTrialDuration || !checker.hasHistory {
		return nil
	}
	if checker.template == nil {
		if checker.usesFiles {
			return nil
		}
		data, err := checker.encode()
		checker.isLarge = len(data) > mpcommMaxTrialBytes
		return err
	}
	current, err := checker.smallSample()
	if current == nil || mpcommReflect.DeepEqual(current, checker.previous) {
		return err
	}
	return checker.trial(current, checker.previous)
}

// encode returns a snapshot of the current state as JSON.
func (checker *mpcommSnapshotChecker) encode() ([]byte, error) {
	snapshot := checker.state.Snapshot()
	data, err := mpcommEncodeState(snapshot)
	if err != nil {
		return nil, err
	}
	checker.checkOrder(data)
	var previous *mpcommStateSample
	if checker.isMerging && !checker.isSlow {
		previous = checker.previous
	}
	isSuspect := checker.types.mayLose(mpcommReflect.ValueOf(snapshot)) ||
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
func (checker *mpcommSnapshotChecker) checkOrder(data []byte) {
	if _, hasDigest := checker.state.(mpcommDigester); hasDigest || !bytes.ContainsRune(data, '[') {
		return
	}
	for i := 1; i <= 4 && i*len(data) <= mpcommMaxTrialBytes && checker.isComparable; i++ {
		if again, _ := json.Marshal(checker.state.Snapshot()); !bytes.Equal(again, data) {
			checker.harmful(mpcommCompareImages(mpcommImageOfJSON(data), mpcommImageOfJSON(again)), checker.jsonImage)
		}
	}
}

func (checker *mpcommSnapshotChecker) jsonImage() any {
	data, _ := json.Marshal(checker.state.Snapshot())
	return mpcommImageOfJSON(data)
}

// restore restores a JSON snapshot.
func (checker *mpcommSnapshotChecker) restore(data []byte) error {
	saved := checker.orInitial(data)
	checker.loadJSON(checker.state, saved)
	restored, err := mpcommEncodeState(checker.state.Snapshot())
	if err != nil {
		return err
	}
	checker.isLarge = len(restored) > mpcommMaxTrialBytes
	var found []mpcommDifference
	if !checker.usesFiles && !bytes.Equal(saved, restored) {
		found = checker.harmful(mpcommCompareImages(mpcommImageOfJSON(saved), mpcommImageOfJSON(restored)), checker.jsonImage)
	}
	if len(found) > 0 && checker.matchesFreshDigest(saved) {
		found = nil
	}
	err = checker.afterRestore(found)
	checker.hasRestored = checker.hasRestored || string(data) != "null"
	return err
}

// restoreFile restores a snapshot in the program's own format.
func (checker *mpcommSnapshotChecker) restoreFile(file io.Reader, size int64, savedDigest string) error {
	if err := checker.loadFile(checker.state, file); err != nil {
		return err
	}
	checker.isLarge = size > mpcommMaxTrialBytes
	digest, err := mpcommProgramDigest(checker.state)
	if err != nil {
		return err
	}
	var found []mpcommDifference
	if savedDigest != "" && digest != "" && digest != savedDigest {
		found = mpcommDigestChange(savedDigest, digest)
	}
	err = checker.afterRestore(found)
	checker.hasRestored = true
	return err
}

// matchesFreshDigest says whether there is a Digest, in which the earlier state has left no trace, as far
// as that can be tried.
func (checker *mpcommSnapshotChecker) matchesFreshDigest(saved []byte) bool {
	state, hasDigest := checker.state.(mpcommDigester)
	isFresh := !checker.hasRestored && checker.applied == 0
	if !hasDigest || isFresh || checker.template == nil || checker.isSlow {
		return hasDigest
	}
	found, _ := checker.roundTrip(checker.freshState(), &mpcommStateSample{data: saved, digest: state.Digest()})
	return len(found) == 0
}

func (checker *mpcommSnapshotChecker) afterRestore(found []mpcommDifference) (err error) {
	if len(found) > 0 {
		if checker.hasRestored || checker.applied > 0 {
			return mpcommRefusalFor(found, nil)
		}
		checker.mpcommWarnf("the state differs from its snapshot: %v, unless this is a migration", found[0])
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
func (checker *mpcommSnapshotChecker) trial(current, previous *mpcommStateSample) error {
	if previous != nil {
		checker.previous = current
	}
	if checker.template == nil || previous != nil && string(previous.data) == "null" {
		previous = nil
	}
	// Only going back shows whether Restore sets an unexported field of live data, or leaves it alone.
	for field, content := range current.hidden {
		isOpen := !checker.proven[field] && !checker.local.has(field) && len(checker.initial.data) <= mpcommMaxTrialBytes
		if isOpen && len(mpcommCompareImages(checker.initial.hidden[field], content)) > 0 {
			checker.proven[field], previous = true, checker.initial
		}
	}
	if checker.template == nil {
		return checker.trialOn(checker.state, current, previous)
	}
	err := checker.trialOn(checker.freshState(), current, previous)
	if errors.Is(err, mpcommErrRestoreFailed) { // The copy may lack something that the program set up after Join.
		checker.template, checker.proven = nil, map[*mpcommFieldInfo]bool{}
		return checker.trial(current, nil)
	}
	return err
}

func (checker *mpcommSnapshotChecker) freshState() State {
	return mpcommCopyState(checker.template, checker.types)
}

func (checker *mpcommSnapshotChecker) trialOn(state State, current, previous *mpcommStateSample) error {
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
		if d.kind == mpcommKindHidden {
			return mpcommRefusalFor([]mpcommDifference{d}, nil)
		}
	}
	if checker.isMerging {
		return nil
	}
	// A correct program may rely on snapshots being newer than its state, so this is no reason to refuse.
	if kept := checker.harmful(backwards, checker.imager(state)); len(kept) > 0 {
		checker.isMerging = true
		checker.mpcommWarnf("restoring an older snapshot keeps some of the newer state: %v", kept[0])
	}
	return nil
}

// verify restores a sample, and fails if that loses something.
func (checker *mpcommSnapshotChecker) verify(state State, sample *mpcommStateSample) error {
	found, err := checker.roundTrip(state, sample)
	return mpcommRefusalFor(checker.harmful(found, checker.imager(state)), err)
}

func (checker *mpcommSnapshotChecker) roundTrip(state State, sample *mpcommStateSample) (found []mpcommDifference, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v", mpcommErrRestoreFailed, cause)
		}
	}()
	if !checker.usesFiles {
		checker.loadJSON(state, checker.orInitial(sample.data))
	} else if err := checker.loadFile(state, bufio.NewReader(bytes.NewReader(sample.data))); err != nil {
		return nil, fmt.Errorf("%w: %v", mpcommErrRestoreFailed, err)
	}
	return checker.compare(state, sample), nil
}

func (checker *mpcommSnapshotChecker) compare(state State, sample *mpcommStateSample) (found []mpcommDifference) {
	digest, _ := mpcommProgramDigest(state) // An invalid one differs from the sample's.
	if digest != "" && digest == sample.digest {
		return nil
	}
	if !checker.usesFiles {
		found = checker.local.removeFrom(mpcommCompareImages(sample.image, checker.imager(state)()))
	}
	if digest != sample.digest {
		found = append(found, mpcommDigestChange(sample.digest, digest)...)
	}
	return found
}

func (checker *mpcommSnapshotChecker) imager(state State) func() any {
	return func() any {
		image, _ := mpcommImageOf(state.Snapshot(), checker.types)
		return image
	}
}

// harmful warns of the differences that a correct program may have, and returns the others.
func (checker *mpcommSnapshotChecker) harmful(found []mpcommDifference, takeImage func() any) (others []mpcommDifference) {
	if _, hasDigest := checker.state.(mpcommDigester); hasDigest {
		return mpcommWithoutKind(found, mpcommKindOrder)
	}
	checker.probeDrift(found, takeImage)
	for _, d := range found {
		if d.kind == mpcommKindOrder {
			checker.isComparable = false
			checker.warnOnce(d)
		} else if !checker.unstable[d.path] {
			others = append(others, d)
		}
	}
	return others
}

// probeDrift finds out whether the values that differ also change without a message.
func (checker *mpcommSnapshotChecker) probeDrift(found []mpcommDifference, takeImage func() any) {
	if !checker.hasUnexplainedValue(found) {
		return
	}
	before, start := takeImage(), mpcommTime.Now()
	for isLast := false; !isLast && checker.hasUnexplainedValue(found); {
		if isLast = mpcommTime.Since(start) > mpcommDriftSpinDuration; isLast {
			checker.sleep(mpcommDriftWaitDuration)
		}
		for _, d := range mpcommCompareImages(before, takeImage()) {
			if d.kind == mpcommKindValue {
				checker.unstable[d.path], checker.isComparable = true, false
				checker.warnOnce(mpcommDifference{mpcommKindUnstable, d.path, "changes without a message"})
			}
		}
	}
}

func (checker *mpcommSnapshotChecker) hasUnexplainedValue(found []mpcommDifference) bool {
	for _, d := range found {
		if d.kind == mpcommKindValue && !checker.unstable[d.path] {
			return true
		}
	}
	return false
}

// checkWithoutRestore reports what json.Unmarshal would lose. Only invalid UTF-8 is beyond any Restore.
func (checker *mpcommSnapshotChecker) checkWithoutRestore(snapshot any, current *mpcommStateSample) error {
	if string(current.data) == "null" {
		return mpcommRefusalFor(mpcommCompareImages(nil, mpcommImageOfJSON(checker.initial.data)), nil)
	}
	decoded := mpcommReflect.New(mpcommReflect.TypeOf(snapshot))
	json.Unmarshal(current.data, decoded.Interface()) // What fails to decode shows as a difference.
	image, _ := mpcommImageOf(decoded.Elem().Interface(), checker.types)
	for _, d := range checker.local.removeFrom(mpcommCompareImages(current.image, image)) {
		if d.kind == mpcommKindEncoding {
			return mpcommRefusalFor([]mpcommDifference{d}, nil)
		}
		checker.warnOnce(d)
	}
	return nil
}

func (checker *mpcommSnapshotChecker) warnOnce(d mpcommDifference) {
	if !checker.warned[d.kind] {
		checker.warned[d.kind] = true
		checker.mpcommWarnf("in a snapshot, %v", d)
	}
}

// smallSample returns the current state, or nil if it is too large for an early trial.
func (checker *mpcommSnapshotChecker) smallSample() (_ *mpcommStateSample, err error) {
	var snapshot any
	var written mpcommCappedBuffer
	if checker.usesFiles {
		err = checker.state.(FileState).WriteSnapshot(&written)
	} else {
		snapshot = checker.state.Snapshot()
		written, err = mpcommEncodeState(snapshot)
	}
	if checker.isLarge = len(written) > mpcommMaxTrialBytes; checker.isLarge || err != nil {
		return nil, err
	}
	return checker.sample(snapshot, written)
}

func (checker *mpcommSnapshotChecker) sample(snapshot any, data []byte) (*mpcommStateSample, error) {
	digest, err := mpcommProgramDigest(checker.state)
	if err != nil {
		return nil, err
	}
	image, hidden := mpcommImageOf(snapshot, checker.types)
	return &mpcommStateSample{data, image, hidden, digest}, nil
}

func (checker *mpcommSnapshotChecker) orInitial(data []byte) []byte {
	if string(data) == "null" {
		return checker.initial.data
	}
	return data
}

func (checker *mpcommSnapshotChecker) loadJSON(state State, data []byte) {
	defer checker.noteDuration(checker.now())
	state.Restore(append(json.RawMessage(nil), data...)) // The program may keep it, and change it.
}

func (checker *mpcommSnapshotChecker) loadFile(state State, file io.Reader) error {
	defer checker.noteDuration(checker.now())
	return state.(FileState).ReadSnapshot(file)
}

func (checker *mpcommSnapshotChecker) noteDuration(start mpcommTime.Time) {
	duration := checker.now().Sub(start)
	checker.spent += duration
	checker.isSlow = checker.isSlow || checker.spent > mpcommMaxTrialDuration && duration > mpcommSlowRestoreDuration
}

// cappedBuffer discards what is written once it is too large for a trial.
type mpcommCappedBuffer []byte

func (buffer *mpcommCappedBuffer) Write(data []byte) (int, error) {
	if len(*buffer) <= mpcommMaxTrialBytes {
		*buffer = append(*buffer, data...)
	}
	return len(data), nil
}

// programDigest returns an empty string if the state has no Digest.
func mpcommProgramDigest(state State) (string, error) {
	source, hasDigest := state.(mpcommDigester)
	if !hasDigest {
		return "", nil
	}
	digest := source.Digest()
	if digest == "" || utf8.RuneCountInString(digest) > 256 || !utf8.ValidString(digest) {
		return digest, fmt.Errorf("a snapshot's digest must have 1 to 256 characters in UTF-8, not %.80q", digest)
	}
	return digest, nil
}

func mpcommDigestChange(saved, restored string) []mpcommDifference {
	return []mpcommDifference{{mpcommKindValue, "", fmt.Sprintf("changes its digest from %q to %q", saved, restored)}}
}

// refusalFor turns the first difference into an error, unless there is an error already.
func mpcommRefusalFor(found []mpcommDifference, err error) error {
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("the snapshot doesn't restore the state: %v", found[0])
}

// differenceKind is a kind of difference. Its value is the cure.
type mpcommDifferenceKind string

const (
	mpcommKindValue    mpcommDifferenceKind = "Make Restore replace the whole state with what was saved"
	mpcommKindLeftover mpcommDifferenceKind = "Make Restore decode into a new value, since json.Unmarshal merges"
	mpcommKindHidden   mpcommDifferenceKind = "JSON skips unexported fields: export it, rebuild it in Restore, " +
		"or tag it `json:\"-\"` if it is local to this process"
	mpcommKindType     mpcommDifferenceKind = "Use a concrete type, or convert it back in Restore"
	mpcommKindEncoding mpcommDifferenceKind = "JSON replaces invalid UTF-8: use []byte, or encode it"
	mpcommKindOrder    mpcommDifferenceKind = "Replicas can't be compared until you sort the slice, or add a Digest method"
	mpcommKindUnstable mpcommDifferenceKind = "Replicas can't be compared until you leave it out, or add a Digest method"
)

type mpcommDifference struct {
	kind        mpcommDifferenceKind
	path, cause string
}

func (d mpcommDifference) String() string {
	return fmt.Sprintf("state%s %s. %s", d.path, d.cause, d.kind)
}

// compareImages returns the differences, with paths that are relative to these images.
func mpcommCompareImages(saved, restored any) []mpcommDifference {
	if old, now, ok := mpcommBothAs[mpcommStructImage](saved, restored); ok && old != nil && now != nil {
		return mpcommCompareEntries(old, now, ".%s")
	}
	if old, now, ok := mpcommBothAs[map[string]any](saved, restored); ok {
		return mpcommCompareEntries(old, now, "[%q]")
	}
	if old, now, ok := mpcommBothAs[[]any](saved, restored); ok {
		return mpcommCompareItems(old, now)
	}
	if old, now, ok := mpcommBothAs[mpcommHiddenImage](saved, restored); ok {
		if len(mpcommWithoutKind(mpcommCompareImages(old.content, now.content), mpcommKindOrder)) == 0 {
			return nil
		}
		return []mpcommDifference{{mpcommKindHidden, "", "isn't restored"}}
	}
	if old, now, ok := mpcommBothAs[mpcommTypedImage](saved, restored); ok {
		if saved != nil && restored != nil && old.typeName != now.typeName {
			return []mpcommDifference{{mpcommKindType, "", "changes from " + old.typeName + " to " + now.typeName}}
		}
		return mpcommCompareImages(old.content, now.content)
	}
	if saved == restored || mpcommUnorderedText(saved) == mpcommUnorderedText(restored) {
		return nil
	}
	cause := fmt.Sprintf("changes from %.60s to %.60s", mpcommUnorderedText(saved), mpcommUnorderedText(restored))
	return []mpcommDifference{{mpcommKindOfLoss(saved), "", cause}}
}

// bothAs converts two images to a type, of which nil counts as the empty value.
func mpcommBothAs[T any](a, b any) (T, T, bool) {
	first, isFirst := a.(T)
	second, isSecond := b.(T)
	return first, second, (isFirst || a == nil) && (isSecond || b == nil)
}

func mpcommCompareEntries(saved, restored map[string]any, pathFormat string) (found []mpcommDifference) {
	for key, item := range saved {
		other, isRestored := restored[key]
		if !isRestored {
			found = append(found, mpcommDifference{mpcommKindOfLoss(key), fmt.Sprintf(pathFormat, key), "is lost"})
			continue
		}
		for _, d := range mpcommCompareImages(item, other) {
			found = append(found, mpcommDifference{d.kind, fmt.Sprintf(pathFormat, key) + d.path, d.cause})
		}
	}
	for key := range restored {
		if _, isSaved := saved[key]; !isSaved {
			found = append(found, mpcommDifference{mpcommKindLeftover, fmt.Sprintf(pathFormat, key), "is left over: it wasn't saved"})
		}
	}
	return found
}

func mpcommCompareItems(saved, restored []any) (found []mpcommDifference) {
	if len(saved) != len(restored) {
		kind := mpcommKindValue
		if len(restored) > len(saved) {
			kind = mpcommKindLeftover
		}
		return []mpcommDifference{{kind, "", fmt.Sprintf("changes from %d to %d items", len(saved), len(restored))}}
	}
	for i := range saved {
		for _, d := range mpcommCompareImages(saved[i], restored[i]) {
			found = append(found, mpcommDifference{d.kind, fmt.Sprintf("[%d]%s", i, d.path), d.cause})
		}
	}
	if len(mpcommWithoutKind(found, mpcommKindOrder)) > 0 && mpcommUnorderedText(saved) == mpcommUnorderedText(restored) {
		return []mpcommDifference{{mpcommKindOrder, "", "changes its order"}}
	}
	return found
}

func mpcommKindOfLoss(saved any) mpcommDifferenceKind {
	if text, isText := saved.(string); isText && !utf8.ValidString(text) {
		return mpcommKindEncoding
	}
	return mpcommKindValue
}

func mpcommWithoutKind(found []mpcommDifference, kind mpcommDifferenceKind) (others []mpcommDifference) {
	for _, d := range found {
		if d.kind != kind {
			others = append(others, d)
		}
	}
	return others
}

// unorderedText returns a text that depends neither on the order of slices nor on how numbers are written.
func mpcommUnorderedText(image any) string {
	var parts []string
	switch image := image.(type) {
	case nil:
	// It equals an empty map or slice.
	case []any:
		for _, item := range image {
			parts = append(parts, mpcommUnorderedText(item))
		}
	case map[string]any:
		for key, item := range image {
			parts = append(parts, fmt.Sprintf("%q:%s", key, mpcommUnorderedText(item)))
		}
	case mpcommStructImage:
		return "struct" + mpcommUnorderedText(map[string]any(image))
	case mpcommHiddenImage:
		return mpcommUnorderedText(image.content)
	case mpcommTypedImage:
		return image.typeName + " " + mpcommUnorderedText(image.content)
	case json.Number:
		if number, err := image.Float64(); err == nil && strings.ContainsAny(string(image), ".eE") {
			encoded, _ := json.Marshal(number) // Python writes 1.0 where Go writes 1.
			return string(encoded)
		}
		return string(image)
	default:
		return fmt.Sprintf("%#v", image)
	}
	mpcommSort.Strings(parts)
	return "{" + strings.Join(parts, ",") + "}"
}

// Each trial copies the initial state, so a larger one isn't copied.
const mpcommMaxCopiedValues = 100_000

// reference identifies a value in memory. A struct and its first field differ only in their type.
type mpcommReference struct {
	address uintptr
	of      mpcommReflect.Type
}

type mpcommStateCopier struct {
	types     mpcommTypeCache
	copies    map[mpcommReference]mpcommReflect.Value // of pointers and maps
	count     int
	hasFailed bool
}

// copyState returns a deep copy, or nil if the state is large or holds a resource.
func mpcommCopyState(state State, types mpcommTypeCache) State {
	copier := mpcommStateCopier{types: types, copies: map[mpcommReference]mpcommReflect.Value{}}
	result := copier.copyOf(mpcommReflect.ValueOf(state))
	if copier.hasFailed {
		return nil
	}
	return result.Interface().(State)
}

func (copier *mpcommStateCopier) copyOf(source mpcommReflect.Value) mpcommReflect.Value {
	target := mpcommReflect.New(source.Type()).Elem()
	copier.copyInto(target, mpcommAddressable(source))
	return target
}

func (copier *mpcommStateCopier) copyInto(target, source mpcommReflect.Value) {
	t := source.Type()
	copier.count++
	if copier.hasFailed || copier.count > mpcommMaxCopiedValues || copier.types.info(t).hasResource {
		copier.hasFailed = true
		return
	}
	copier.copies[mpcommReferenceTo(source.Addr())] = target.Addr()
	switch kind := t.Kind(); {
	case kind == mpcommReflect.Struct && t.PkgPath() == "sync" && t != mpcommSyncMapType:
	// The copy's locks start unlocked.
	case mpcommIsMachinery(t) || mpcommPointee(t).String() == "time.Location":
		target.Set(source)
	case kind == mpcommReflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			copier.copyInto(mpcommFieldOf(target, i), mpcommFieldOf(source, i))
		}
	case source.IsZero():
	// So is the target.
	case kind == mpcommReflect.Pointer || kind == mpcommReflect.Map:
		target.Set(copier.copyReferenced(source))
	case kind == mpcommReflect.Interface:
		target.Set(copier.copyOf(source.Elem()))
	case kind == mpcommReflect.Slice || kind == mpcommReflect.Array:
		if kind == mpcommReflect.Slice {
			target.Set(mpcommReflect.MakeSlice(t, source.Len(), source.Len()))
		}
		for i := 0; i < source.Len() && !copier.hasFailed; i++ {
			copier.copyInto(target.Index(i), source.Index(i))
		}
	case kind == mpcommReflect.UnsafePointer:
		copier.hasFailed = true
	default:
		target.Set(source)
	}
}

// copyReferenced copies a pointer or a map, once for all that refer to it.
func (copier *mpcommStateCopier) copyReferenced(source mpcommReflect.Value) mpcommReflect.Value {
	if target, isCopied := copier.copies[mpcommReferenceTo(source)]; isCopied {
		return target
	}
	if source.Kind() == mpcommReflect.Pointer {
		target := mpcommReflect.New(source.Type().Elem())
		copier.copyInto(target.Elem(), source.Elem())
		return target
	}
	target := mpcommReflect.MakeMap(source.Type())
	copier.copies[mpcommReferenceTo(source)] = target
	for entries := source.MapRange(); entries.Next() && !copier.hasFailed; {
		target.SetMapIndex(copier.copyOf(entries.Key()), copier.copyOf(entries.Value()))
	}
	return target
}

func mpcommReferenceTo(value mpcommReflect.Value) mpcommReference {
	return mpcommReference{value.Pointer(), value.Type()}
}

func mpcommAddressable(value mpcommReflect.Value) mpcommReflect.Value {
	if value.CanAddr() {
		return value
	}
	result := mpcommReflect.New(value.Type()).Elem()
	result.Set(value)
	return result
}

// fieldOf gives full access to a field of an addressable struct, even an unexported one.
func mpcommFieldOf(value mpcommReflect.Value, index int) mpcommReflect.Value {
	field := value.Field(index)
	if field.CanSet() {
		return field
	}
	return mpcommReflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

// A cycle has no end, so the search for a field that can't be encoded stops at this depth.
const mpcommMaxPathDepth = 16

// encodeState returns JSON, or an error that names the field that can't be encoded.
func mpcommEncodeState(snapshot any) ([]byte, error) {
	data, err := json.Marshal(snapshot)
	if err != nil {
		path, _ := mpcommUnencodablePath(mpcommReflect.ValueOf(snapshot), mpcommMaxPathDepth)
		err = fmt.Errorf("state%s can't be saved in a snapshot: %w. Convert it in Snapshot, and back in Restore",
			path, err)
	}
	return data, err
}

func mpcommUnencodablePath(value mpcommReflect.Value, depth int) (path string, isFound bool) {
	if depth == 0 || !value.IsValid() || !value.CanInterface() {
		return "", false
	}
	if _, err := json.Marshal(value.Interface()); err == nil {
		return "", false
	}
	children := map[string]mpcommReflect.Value{}
	switch value.Kind() {
	case mpcommReflect.Pointer, mpcommReflect.Interface:
		children[""] = value.Elem()
	case mpcommReflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			if field := value.Type().Field(i); field.Tag.Get("json") != "-" {
				children["."+field.Name] = value.Field(i)
			}
		}
	case mpcommReflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			children[fmt.Sprintf("[%#v]", entries.Key())] = entries.Value()
		}
	case mpcommReflect.Slice, mpcommReflect.Array:
		for i := 0; i < value.Len(); i++ {
			children[fmt.Sprintf("[%d]", i)] = value.Index(i)
		}
	}
	for step, child := range children {
		if path, isFound := mpcommUnencodablePath(child, depth-1); isFound {
			return step + path, true
		}
	}
	return "", true
}

// RefusedError is what Call returns if Apply has returned an error for a request with an ID. Only the
// error's text is kept.
type RefusedError string

func (err RefusedError) Error() string { return string(err) }

// ErrIDReused means that the ID belongs to a different request, so this one wasn't applied.
var ErrIDReused = errors.New("this ID was used for a different request")

// ErrResultUnknown means that the request was applied, but this program doesn't have the result.
var ErrResultUnknown = errors.New("applied, with an unknown result")

// ErrOutcomeUnknown means that a call waited until the group may have forgotten its ID. This attempt wasn't
// applied, but a retry at another member may have been.
var ErrOutcomeUnknown = errors.New("the call waited too long: only a retry may have been applied")

// ErrLeft is what Do, Read, Wait and WaitReady return after this member has left in good order.
var ErrLeft = errors.New("this member has left the group")

func mpcommWarnf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "mpcomm: warning: "+format+"\n", args...)
}

// event is a line from the member.
type mpcommEvent struct {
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
		var line mpcommEvent
		if lines.Decode(&line) != nil {
			return failure, nil
		}
		switch line.Event {
		case "ready":
			group.isReady.Store(true)
			if group.start == "" {
				group.start = line.Start
				group.calls.setReady()
				close(group.started)
			}
		case "cut-off":
			group.isReady.Store(false)
		case "error":
			if line.Fatal {
				failure = ": " + line.Reason
			}
		case "pause", "resume":
			group.calls.setPaused(line.Event == "pause")
		case "readable":
			group.reads.answer(line.Count)
		case "expired":
			group.calls.expire(line.Seq)
		case "applied-wanted":
			group.calls.reply(mpcommEncodeLine("applied", group.Position()))
		case "diverged":
			var from int64
			if observer, ok := group.state.(mpcommDivergenceObserver); ok && json.Unmarshal(line.From, &from) == nil {
				observer.Diverged(line.Members, from, line.To)
			}
		case "deliver":
			if err := group.deliver(&line); err != nil {
				return "", err
			}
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

func (group *Group) deliver(line *mpcommEvent) error {
	group.position.Store(line.Position)
	line.Text += string(line.Base64)
	id := ""
	if strings.HasPrefix(line.Text, mpcommCallPrefix) {
		if header := mpcommCallHeader.FindStringSubmatch(line.Text); header != nil {
			id, line.Text = header[1], line.Text[len(header[0]):]
		}
	}
	if id != "" && group.calls.requests.has(id) {
		if line.Self {
			group.calls.answer(line.Seq, group.calls.requests.result(id, mpcommDigestOf(line.Text)))
		}
		return nil
	}
	group.checker.local.beforeApply()
	result := group.apply(line.Message)
	if err := group.checker.afterApply(); err != nil {
		return err
	}
	if id != "" {
		outcome := mpcommEncodeOutcome(result)
		group.calls.record(id, mpcommDigestOf(line.Text), outcome)
		if line.Self {
			result = mpcommDecodeOutcome(outcome)
		}
	}
	if line.Self {
		group.calls.answer(line.Seq, result)
	}
	return nil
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
	if !mpcommShellWord.MatchString(directory) {
		directory = "'" + strings.ReplaceAll(directory, "'", `'\''`) + "'"
	}
	command := fmt.Sprintf("mpcomm member inspect %s --position %d", directory, message.Position)
	return fmt.Sprintf("can't apply the message at position %d %s. To print it, run: %s",
		message.Position, details, command)
}

var mpcommShellWord = regexp.MustCompile(`^[\w./:-]+$`)

// Group is this program's place in a group.
type Group struct {
	state   State
	checker *mpcommSnapshotChecker
	calls   *mpcommOutbox
	reads   *mpcommPendingReads
	canRead *bool  // An older member doesn't say.
	data    string // the value of --data
	over    chan struct{}
	err     error // why it is over
	isReady atomic.Bool
	start   string        // what the first "ready" has said
	started chan struct{} // closed at the first "ready"

	position   atomic.Int64
	hasHistory bool // whether joiners learn about earlier messages, and so about their request IDs
}

// Join takes part in a group, or begins it. The options are those of `mpcomm member`.
func Join(state State, options ...string) (*Group, error) {
	group := &Group{state: state, over: make(chan struct{}), started: make(chan struct{}), hasHistory: true}
	for i, option := range options {
		switch name, value, _ := strings.Cut(option, "="); {
		case name == "--from-now-on":
			group.hasHistory = false
		case option == "--data" && i+1 < len(options):
			group.data = options[i+1]
		case name == "--data":
			group.data = value
		}
	}
	var err error
	if group.checker, err = mpcommNewSnapshotChecker(state, group.data != "", group.hasHistory); err != nil {
		return nil, err
	}
	command := exec.Command("mpcomm", append([]string{"member"}, options...)...)
	command.Stderr = os.Stderr // What people should know.
	command.Env = append(os.Environ(), "MPCOMM_PROGRAM_FEATURES=applied,expired")
	input, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	group.calls = mpcommNewOutbox(input)
	group.reads = &mpcommPendingReads{box: group.calls, waiting: map[*mpcommPendingRead]struct{}{}}
	go group.calls.writeBatches()
	lines := json.NewDecoder(output)
	var listening struct{ Reads *bool }
	hasBegun := lines.Decode(&listening) == nil // The first line says so.
	group.canRead = listening.Reads
	go func() {
		failure, stateErr := group.read(lines)
		group.isReady.Store(false)
		if stateErr != nil {
			// A program with the wrong state must not answer calls or give snapshots.
			fmt.Fprintln(os.Stderr, "mpcomm:", stateErr) // The program may not be in Wait.
			command.Process.Kill()
		}
		group.err = ErrLeft
		if err := command.Wait(); stateErr != nil {
			group.err = stateErr
		} else if err != nil {
			group.err = fmt.Errorf("mpcomm member has ended: %w%s", err, failure)
		}
		group.calls.close()
		close(group.over)
	}()
	if !hasBegun {
		return nil, group.Wait()
	}
	return group, nil
}

// Do sends a message to all, waits until it is applied here, and returns the result.
func (group *Group) Do(text string) (any, error) {
	value, err := group.send(context.Background(), "", text)
	if err == nil {
		err, _ = value.(error)
	}
	return value, err
}

// Call is like Do, but decodes the result into `result` as json.Unmarshal does, unless that is nil.
//
// Of all calls with the same id (1 to 255 printable ASCII characters), at any member, only the first is
// applied, and all get its result. This holds for the group's last 100,000 IDs. An empty id means none.
//
// A call keeps waiting while the member is cut off. If the context is done, or the member ends, the request
// may or may not take effect: retry it with the same id.
func (group *Group) Call(ctx context.Context, id, request string, result any) error {
	if !mpcommRequestID.MatchString(id) {
		return errors.New("a request ID must have 1 to 255 printable ASCII characters")
	}
	if id != "" && !group.hasHistory {
		return errors.New("request IDs don't work with --from-now-on, because joiners wouldn't know them")
	}
	value, err := group.send(ctx, id, request)
	if err == nil {
		err, _ = value.(error)
	}
	if err != nil || result == nil {
		return err
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrResultUnknown, err)
	}
	return json.Unmarshal(encoded, result)
}

// Read is a linearizable read: it calls inspect once the state has every message that any member had
// delivered before this call. It writes nothing to the log or the disk.
//
// Like the methods of the State, inspect runs alone, so it needs no lock, and must not call Do, Call or
// Read. It has finished when Read returns nil, and never runs otherwise. It may be nil.
//
// Like a call, a read keeps waiting while the member is cut off, and fails if the context is done or the
// member ends. It also fails if the order isn't total, or the executable is too old.
func (group *Group) Read(ctx context.Context, inspect func()) error {
	if group.canRead == nil {
		return errors.New("read needs a newer version of the mpcomm executable")
	}
	if !*group.canRead {
		return errors.New("read needs a total order: --order lamport or sequencer")
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	read := group.reads.add(inspect)
	var err error
	select {
	case <-read.done:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-group.over:
		err = group.err
	}
	if group.reads.withdraw(read) {
		return err
	}
	<-read.done
	return nil
}

// Position returns the position of the latest message or snapshot. It is 0 without --data.
func (group *Group) Position() int64 {
	return group.position.Load()
}

// send multicasts a request, and waits for its result.
func (group *Group) send(ctx context.Context, id, text string) (any, error) {
	call := &mpcommPendingCall{id: id, cancelled: ctx.Done(), result: make(chan any, 1)}
	if id != "" {
		call.digest = mpcommDigestOf(text)
	}
	if id != "" || strings.HasPrefix(text, mpcommCallPrefix) { // Otherwise it would be mistaken for an envelope.
		text = mpcommCallPrefix + id + "\x00" + text
	}
	if len(text) > mpcommMaxMessageBytes {
		return nil, fmt.Errorf("a message must not exceed %d bytes, got %d", mpcommMaxMessageBytes, len(text))
	}
	var content any = text
	if !utf8.ValidString(text) {
		content = map[string][]byte{"base64": []byte(text)}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	call.line = mpcommEncodeLine("multicast", content)
	group.calls.add(call)
	select {
	case value := <-call.result:
		return value, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-group.over:
		if len(call.result) > 0 { // It was applied just before the end.
			return <-call.result, nil
		}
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
	group.reads.flush()
	group.calls.close()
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

// An image is a deep copy of a snapshot, with what JSON drops. It consists of scalars, []any, map[string]any
// and the types below. Empty maps and slices are nil in it.
type (
	mpcommStructImage map[string]any
	// bytesImage differs from a string in that it needn't be UTF-8.
	mpcommBytesImage string
	// hiddenImage is the value of an unexported field.
	mpcommHiddenImage struct{ content any }
	// typedImage is the value in an interface.
	mpcommTypedImage struct {
		typeName string
		content  any
	}
)

// walkScope limits the walk below an unexported field, where pointers may connect everything.
type mpcommWalkScope int

const (
	mpcommScopeEncoded mpcommWalkScope = iota
	mpcommScopeHidden
	mpcommScopeHiddenPointee // no further pointer is followed
)

// Collections below an unexported field may share their items or form a cycle, so deeper ones count by size.
const mpcommMaxHiddenDepth = 3

type mpcommImageBuilder struct {
	types       mpcommTypeCache
	ancestors   map[mpcommReference]bool
	hidden      map[*mpcommFieldInfo]any
	hiddenDepth int // of slices and maps below an unexported field
}

// imageOf returns the image of a snapshot, and one value of each unexported field that has any.
func mpcommImageOf(snapshot any, types mpcommTypeCache) (image any, hidden map[*mpcommFieldInfo]any) {
	builder := mpcommImageBuilder{types: types, ancestors: map[mpcommReference]bool{}, hidden: map[*mpcommFieldInfo]any{}}
	return builder.build(mpcommReflect.ValueOf(&snapshot).Elem(), mpcommScopeEncoded), builder.hidden
}

// imageOfJSON returns the image of valid JSON.
func mpcommImageOfJSON(encoded []byte) (image any) {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	decoder.Decode(&image)
	return image
}

func (builder *mpcommImageBuilder) build(value mpcommReflect.Value, scope mpcommWalkScope) any {
	info := builder.types.info(value.Type())
	if scope != mpcommScopeEncoded && (info.isResource || mpcommIsMachinery(value.Type())) {
		return nil
	}
	if info.hasMarshaler {
		encoded, _ := json.Marshal(mpcommAddressable(value).Addr().Interface())
		return mpcommImageOfJSON(encoded)
	}
	switch value.Kind() {
	case mpcommReflect.Interface:
		if value.IsNil() {
			return nil
		}
		if content := builder.build(value.Elem(), scope); content != nil || scope == mpcommScopeEncoded {
			return mpcommTypedImage{value.Elem().Type().String(), content}
		}
		return nil
	case mpcommReflect.Pointer, mpcommReflect.Map:
		return builder.buildReferenced(value, scope)
	case mpcommReflect.Struct:
		return builder.buildStruct(mpcommAddressable(value), info, scope)
	case mpcommReflect.Slice, mpcommReflect.Array:
		return builder.buildItems(value, scope)
	case mpcommReflect.UnsafePointer:
		return !value.IsNil()
	}
	return value.Interface()
}

func (builder *mpcommImageBuilder) buildItems(value mpcommReflect.Value, scope mpcommWalkScope) any {
	if value.Kind() == mpcommReflect.Slice {
		value = mpcommReflect.ValueOf(value.Interface()) // Read its length only once.
	}
	if value.Len() == 0 {
		return nil
	}
	if value.Type().Elem().Kind() == mpcommReflect.Uint8 {
		return mpcommBytesImage(mpcommAddressable(value).Bytes())
	}
	if scope != mpcommScopeEncoded && value.Kind() == mpcommReflect.Slice {
		if builder.hiddenDepth == mpcommMaxHiddenDepth {
			return value.Len()
		}
		builder.hiddenDepth++
		defer func() { builder.hiddenDepth-- }()
	}
	items := make([]any, value.Len())
	for i := range items {
		items[i] = builder.build(value.Index(i), scope)
	}
	return items
}

func (builder *mpcommImageBuilder) buildReferenced(value mpcommReflect.Value, scope mpcommWalkScope) any {
	isMap := value.Kind() == mpcommReflect.Map
	if value.IsNil() || isMap && value.Len() == 0 {
		return nil
	}
	if isMap && scope != mpcommScopeEncoded {
		if builder.hiddenDepth == mpcommMaxHiddenDepth {
			return value.Len()
		}
		builder.hiddenDepth++
		defer func() { builder.hiddenDepth-- }()
	}
	if builder.ancestors[mpcommReferenceTo(value)] || !isMap && scope == mpcommScopeHiddenPointee {
		return "a reference"
	}
	builder.ancestors[mpcommReferenceTo(value)] = true
	defer delete(builder.ancestors, mpcommReferenceTo(value))
	if !isMap {
		if scope == mpcommScopeHidden {
			scope = mpcommScopeHiddenPointee
		}
		return builder.build(value.Elem(), scope)
	}
	image := make(map[string]any, value.Len())
	for entries := value.MapRange(); entries.Next(); {
		image[builder.buildKey(entries.Key(), scope)] = builder.build(entries.Value(), scope)
	}
	return image
}

func (builder *mpcommImageBuilder) buildKey(key mpcommReflect.Value, scope mpcommWalkScope) string {
	switch {
	case key.Kind() == mpcommReflect.String:
		return key.String()
	case key.CanInt():
		return fmt.Sprint(key.Int()) // A String method may give several keys one name.
	case key.CanUint():
		return fmt.Sprint(key.Uint())
	}
	return fmt.Sprint(builder.build(key, scope))
}

func (builder *mpcommImageBuilder) buildStruct(value mpcommReflect.Value, info *mpcommTypeInfo, scope mpcommWalkScope) any {
	if value.Type() == mpcommSyncMapType {
		if scope == mpcommScopeEncoded {
			scope = mpcommScopeHidden
		}
		entries := map[string]any{}
		value.Addr().Interface().(*sync.Map).Range(func(key, item any) bool {
			entries[fmt.Sprint(key)] = builder.build(mpcommReflect.ValueOf(&item).Elem(), scope)
			return true
		})
		if len(entries) == 0 {
			return nil
		}
		return entries
	}
	image := make(mpcommStructImage, len(info.fields))
	for i := range info.fields {
		field := &info.fields[i]
		item := mpcommFieldOf(value, field.index)
		if field.isHidden && scope == mpcommScopeEncoded {
			content := builder.build(item, mpcommScopeHidden)
			image[field.name] = mpcommHiddenImage{content}
			if !item.IsZero() {
				builder.hidden[field] = content
			}
		} else if content := builder.build(item, scope); content != nil && !(field.omitEmpty && item.IsZero()) {
			image[field.name] = content
		}
	}
	return image
}

// A call can't be withdrawn once it is in a write, so writes are about as small as a pipe's buffer.
const mpcommMaxBatchBytes = 64 << 10

// Before the first "ready", only the member can tell a call's age. So this much is sent despite a pause.
const mpcommMaxEarlyBytes = 16 << 20

// pendingCall is a message whose sender waits for the result.
type mpcommPendingCall struct {
	id, digest string
	idsAdded   int    // to the table, when the call was made
	line       []byte // nil once it is settled
	cancelled  <-chan struct{}
	result     chan any // an error if there is no result; with an ID, a json.RawMessage otherwise
}

// outbox has the calls without a result, and the lines that wait for the member.
type mpcommOutbox struct {
	input   io.WriteCloser
	mutex   sync.Mutex
	changed sync.Cond
	// Only the goroutine that reads events changes requests, so it may read them without the mutex.
	requests   *mpcommRequestTable
	replies    []byte               // answers to events and requests for reads, which overtake calls
	unsent     []*mpcommPendingCall // oldest first
	unsentByID map[string][]*mpcommPendingCall
	sent       map[int]*mpcommPendingCall // by seq
	lastSeq    int
	sentBytes  int
	isWriting  bool // One write at a time keeps the lines in the order of their numbers.
	isPaused   bool
	wasReady   bool
	isClosed   bool
}

func mpcommNewOutbox(input io.WriteCloser) *mpcommOutbox {
	box := &mpcommOutbox{
		input:      input,
		requests:   mpcommNewRequestTable(nil),
		unsentByID: map[string][]*mpcommPendingCall{},
		sent:       map[int]*mpcommPendingCall{},
	}
	box.changed.L = &box.mutex
	return box
}

// update makes a change that may give the writer something to do.
func (box *mpcommOutbox) update(change func()) {
	box.mutex.Lock()
	if !box.isClosed {
		change()
	}
	box.mutex.Unlock()
	box.changed.Signal()
}

func (box *mpcommOutbox) add(call *mpcommPendingCall) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	if box.isClosed {
		return // The call fails when the member has ended.
	}
	if box.requests.has(call.id) {
		box.settle(call, nil) // If it were sent, the ID might be evicted first.
		return
	}
	for len(box.unsent) > 0 && !box.unsent[0].isWanted() {
		box.pop() // Calls that time out must not pile up during a long pause.
	}
	call.idsAdded = box.requests.added
	box.push(call)
	// A lone caller that can't be cancelled may as well block in the write, which saves waking the writer.
	if call.cancelled == nil && len(box.sent) == 0 && box.canWrite() {
		box.writeBatch()
	}
	if box.canWrite() || box.isClosed {
		box.changed.Signal()
	}
}

func (box *mpcommOutbox) reply(line []byte) {
	box.update(func() { box.replies = append(box.replies, line...) })
}

func (box *mpcommOutbox) setPaused(isPaused bool) {
	box.update(func() { box.isPaused = isPaused })
}

func (box *mpcommOutbox) setReady() {
	box.update(func() { box.wasReady = true })
}

func (box *mpcommOutbox) holdsCalls() bool {
	return box.isPaused && (box.wasReady || box.sentBytes >= mpcommMaxEarlyBytes)
}

// close makes the writer finish what is queued, and then close the member's input.
func (box *mpcommOutbox) close() {
	box.update(func() { box.isClosed, box.isPaused = true, false })
}

// writeBatches is the writer's goroutine.
func (box *mpcommOutbox) writeBatches() {
	defer box.input.Close()
	box.mutex.Lock()
	defer box.mutex.Unlock()
	for {
		switch {
		case box.canWrite():
			box.writeBatch()
		case box.isClosed && !box.isWriting:
			return
		default:
			box.changed.Wait()
		}
	}
}

func (box *mpcommOutbox) canWrite() bool {
	return !box.isWriting && (box.replies != nil || len(box.unsent) > 0 && !box.holdsCalls())
}

// writeBatch needs the mutex, and releases it during the write.
func (box *mpcommOutbox) writeBatch() {
	batch := box.replies
	box.replies = nil
	for len(box.unsent) > 0 && !box.holdsCalls() && len(batch) < mpcommMaxBatchBytes {
		if call := box.pop(); call.isWanted() {
			box.lastSeq++
			box.sentBytes += len(call.line)
			box.sent[box.lastSeq] = call
			batch = append(batch, call.line...)
		}
	}
	box.isWriting = true
	box.mutex.Unlock()
	box.input.Write(batch) // If that fails, the member has ended, which the reader reports.
	box.mutex.Lock()
	box.isWriting = false
}

func (box *mpcommOutbox) push(call *mpcommPendingCall) {
	box.unsent = append(box.unsent, call)
	if call.id != "" {
		box.unsentByID[call.id] = append(box.unsentByID[call.id], call)
	}
}

func (box *mpcommOutbox) pop() *mpcommPendingCall {
	call := box.unsent[0]
	box.unsent[0] = nil
	box.unsent = box.unsent[1:]
	if same := box.unsentByID[call.id]; len(same) == 1 && same[0] == call {
		delete(box.unsentByID, call.id)
	} else if len(same) > 1 && same[0] == call {
		box.unsentByID[call.id] = same[1:]
	}
	return call
}

func (call *mpcommPendingCall) isWanted() bool {
	select {
	case <-call.cancelled:
		return false
	default:
		return call.line != nil
	}
}

// answer settles a call that was delivered.
func (box *mpcommOutbox) answer(seq int, result any) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	if call := box.sent[seq]; call != nil {
		delete(box.sent, seq)
		call.result <- result
	}
}

// expire sends a call again if the table proves that no retry was applied, and otherwise settles it.
// Other calls may overtake it: its caller is still blocked, so they are concurrent with it.
func (box *mpcommOutbox) expire(seq int) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	call := box.sent[seq]
	if call == nil {
		return
	}
	delete(box.sent, seq)
	isUnapplied := !box.requests.has(call.id) && box.requests.hasAllSince(call.idsAdded)
	if isUnapplied && !box.isClosed {
		box.push(call)
		box.changed.Signal()
	} else {
		box.settle(call, ErrOutcomeUnknown)
	}
}

// record adds an applied request to the table.
func (box *mpcommOutbox) record(id, digest, outcome string) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	box.requests.add(id, digest, outcome)
	box.settleUnsent(id)
}

// restore takes over the table of a snapshot that includes this program's first `own` messages.
func (box *mpcommOutbox) restore(requests *mpcommRequestTable, own int) {
	box.mutex.Lock()
	defer box.mutex.Unlock()
	requests.follow(box.requests)
	mayBeOld := box.wasReady || box.isPaused
	hasGap := mayBeOld && !requests.hasAllSince(box.requests.added)
	box.requests = requests
	for seq, call := range box.sent {
		if seq <= own {
			delete(box.sent, seq)
			box.settle(call, ErrResultUnknown)
		}
	}
	for id := range box.unsentByID {
		if hasGap || requests.has(id) {
			box.settleUnsent(id)
		}
	}
}

func (box *mpcommOutbox) settleUnsent(id string) {
	for _, call := range box.unsentByID[id] {
		box.settle(call, ErrOutcomeUnknown)
	}
	delete(box.unsentByID, id)
}

// settle gives a call its result from the table, or else the error.
func (box *mpcommOutbox) settle(call *mpcommPendingCall, otherwise error) {
	call.line = nil
	if box.requests.has(call.id) {
		call.result <- box.requests.result(call.id, call.digest)
	} else {
		call.result <- otherwise
	}
}

// pendingRead is a read whose caller waits.
type mpcommPendingRead struct {
	request int // the number of the request that answers it
	inspect func()
	done    chan struct{}
}

// pendingReads has the reads that wait for the event "readable". One request is at the member at a time. The
// reads that are made meanwhile share the next one, since the answer to an earlier request may miss a write
// that they must see.
type mpcommPendingReads struct {
	box           *mpcommOutbox
	mutex         sync.Mutex
	waiting       map[*mpcommPendingRead]struct{}
	sentCount     int
	answeredCount int
	hasUnsent     bool
}

func (reads *mpcommPendingReads) add(inspect func()) *mpcommPendingRead {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	read := &mpcommPendingRead{request: reads.sentCount + 1, inspect: inspect, done: make(chan struct{})}
	reads.waiting[read] = struct{}{}
	reads.hasUnsent = true
	if reads.sentCount == reads.answeredCount {
		reads.send()
	}
	return read
}

// withdraw returns false if it is too late: the read has been answered, or is being answered.
func (reads *mpcommPendingReads) withdraw(read *mpcommPendingRead) bool {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	_, isWaiting := reads.waiting[read]
	delete(reads.waiting, read)
	return isWaiting
}

// flush sends a request for the reads that have none.
func (reads *mpcommPendingReads) flush() {
	reads.mutex.Lock()
	defer reads.mutex.Unlock()
	reads.send()
}

// send needs the mutex.
func (reads *mpcommPendingReads) send() {
	if reads.hasUnsent {
		reads.hasUnsent = false
		reads.sentCount++
		reads.box.reply(mpcommEncodeLine("read", true))
	}
}

// answer runs the reads of the first `count` requests.
func (reads *mpcommPendingReads) answer(count int) {
	var answered []*mpcommPendingRead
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

// requestTable has the latest request IDs. It is part of the replicated state.
type mpcommRequestTable struct {
	ids          []string // oldest first
	digests      map[string]string
	outcomes     map[string]string // as JSON
	outcomeBytes int
	dropped      int // the outcomes of ids[:dropped] have been dropped
	added        int // how many IDs this process has seen added, also through snapshots
}

func mpcommNewRequestTable(rows [][3]string) *mpcommRequestTable {
	table := &mpcommRequestTable{digests: map[string]string{}, outcomes: map[string]string{}}
	for _, row := range rows {
		table.add(row[0], row[1], row[2])
	}
	return table
}

func (table *mpcommRequestTable) has(id string) bool {
	return table.digests[id] != ""
}

func (table *mpcommRequestTable) add(id, digest, outcome string) {
	table.ids = append(table.ids, id)
	table.digests[id] = digest
	table.added++
	if len(table.ids) > mpcommMaxRequestIDs {
		if table.dropped == 0 {
			table.dropOldestOutcome()
		}
		delete(table.digests, table.ids[0])
		table.ids = table.ids[1:]
		table.dropped--
	}
	if len(outcome) <= mpcommMaxResultBytes {
		table.outcomes[id] = outcome
		table.outcomeBytes += len(outcome)
	}
	for table.outcomeBytes > mpcommMaxResultBytes {
		table.dropOldestOutcome()
	}
}

func (table *mpcommRequestTable) dropOldestOutcome() {
	id := table.ids[table.dropped]
	table.outcomeBytes -= len(table.outcomes[id])
	delete(table.outcomes, id)
	table.dropped++
}

// result returns the result of an earlier request, or an error.
func (table *mpcommRequestTable) result(id, digest string) any {
	if table.has(id) && table.digests[id] != digest {
		return ErrIDReused
	}
	return mpcommDecodeOutcome(table.outcomes[id])
}

// follow continues the count of the table that this one, from a snapshot, replaces.
func (table *mpcommRequestTable) follow(earlier *mpcommRequestTable) {
	table.added += earlier.added
	// The newest ID alone proves no overlap, since it may have been used again.
	for i := 0; i < len(table.ids) && earlier.has(table.ids[i]); i++ {
		if table.ids[i] == earlier.ids[len(earlier.ids)-1] {
			table.added -= i + 1
			return
		}
	}
}

// hasAllSince says whether the table is sure to have every ID that was added since its count had this value.
func (table *mpcommRequestTable) hasAllSince(added int) bool {
	return table.added-added < mpcommMaxRequestIDs
}

func (table *mpcommRequestTable) rows() [][3]string {
	rows := make([][3]string, len(table.ids))
	for i, id := range table.ids {
		rows[i] = [3]string{id, table.digests[id], table.outcomes[id]}
	}
	return rows
}

func mpcommDigestOf(request string) string {
	sum := sha256.Sum256([]byte(request))
	return hex.EncodeToString(sum[:8])
}

// encodeOutcome returns what Apply has returned as JSON, or an empty string if that fails.
func mpcommEncodeOutcome(result any) string {
	outcome := map[string]any{"result": result}
	if refusal, isRefusal := result.(error); isRefusal {
		outcome = map[string]any{"error": refusal.Error()}
	}
	encoded, err := json.Marshal(outcome)
	if err != nil {
		mpcommWarnf("the result of a call with an ID must be a JSON value: %v", err)
	}
	return string(encoded)
}

func mpcommDecodeOutcome(encoded string) any {
	var outcome struct {
		Result json.RawMessage
		Error  string
	}
	if json.Unmarshal([]byte(encoded), &outcome) != nil {
		return ErrResultUnknown
	}
	if outcome.Result == nil {
		return RefusedError(outcome.Error)
	}
	return outcome.Result
}

func (group *Group) restore(line *mpcommEvent) error {
	group.position.Store(line.Position)
	record := mpcommSnapshotRecord{Format: 1, Calls: [][3]string{}, State: line.Snapshot}
	var rest *bufio.Reader // what follows the record in a file
	var size int64
	if line.File != "" {
		file, err := os.Open(line.File)
		if err != nil {
			return err
		}
		defer file.Close()
		info, err := file.Stat()
		if err != nil {
			return err
		}
		size = info.Size()
		rest = bufio.NewReader(file)
		if start, _ := rest.Peek(len(mpcommSnapshotMagic)); string(start) != mpcommSnapshotMagic {
			return fmt.Errorf("%s wasn't written by an mpcomm client", line.File)
		}
		if line.Snapshot, err = rest.ReadBytes('\n'); err != nil {
			return err
		}
	}
	if rest != nil || mpcommIsSnapshotRecord(line.Snapshot) {
		record = mpcommSnapshotRecord{}
		if err := json.Unmarshal(line.Snapshot, &record); err != nil {
			return err
		}
	}
	if record.Format != 1 {
		return fmt.Errorf("the snapshot has format %d, but this client reads format 1", record.Format)
	}
	if record.Calls == nil {
		return errors.New("the snapshot has no list of calls")
	}
	var err error
	if record.State != nil {
		err = group.checker.restore(record.State)
	} else if _, readsFiles := group.state.(FileState); readsFiles && rest != nil {
		err = group.checker.restoreFile(rest, size-int64(len(line.Snapshot)), record.Digest)
	} else {
		err = errors.New("other programs in this group use binary snapshots")
	}
	if err == nil {
		group.calls.restore(mpcommNewRequestTable(record.Calls), line.Own)
	}
	return err
}

// takeSnapshot returns the answer to "snapshot-wanted". The path is empty if no file was offered.
func (group *Group) takeSnapshot(path string) (answer []byte, err error) {
	record := mpcommSnapshotRecord{Format: 1, Calls: group.calls.requests.rows()}
	fileState, writesFiles := group.state.(FileState)
	digest, err := mpcommProgramDigest(group.state)
	if err != nil {
		return nil, err
	}
	if path != "" && writesFiles {
		record.Digest = digest
	} else if record.State, err = group.checker.encode(); err != nil {
		return nil, err
	}
	if path == "" && len(record.Calls) == 0 && !mpcommIsSnapshotRecord(record.State) {
		return mpcommEncodeLine("snapshot", record.State), nil // Programs without this client can read it.
	}
	if path == "" {
		return mpcommEncodeLine("snapshot", record), nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	writer := bufio.NewWriter(file)
	if err := json.NewEncoder(writer).Encode(record); err != nil {
		return nil, err
	}
	if writesFiles {
		if err := fileState.WriteSnapshot(writer); err != nil {
			return nil, err
		}
	}
	if err := writer.Flush(); err != nil {
		return nil, err
	}
	written := map[string]any{"snapshot-written": true}
	if digest != "" {
		written["digest"] = digest
	} else if !group.checker.isComparable {
		written["digest"] = nil
	}
	answer, _ = json.Marshal(written)
	return append(answer, '\n'), file.Close()
}

// State is what the programs have in common. Its methods are called one at a time. Nothing else may change
// it, and they must not call Do, Call or Read.
//
// The client restores some snapshots as a trial, into a copy of the state where possible, and ends the member
// if they lose something. Tag a field `json:"-"` if it isn't part of the replicated state.
//
// A State may also have any of these methods:
//
//	// Digest returns 1 to 256 characters that are the same exactly for equal states.
//	// Snapshots and replicas are then compared by that.
//	Digest() string
//	// Diverged reports that these members' states came to differ between two positions.
//	Diverged(members []string, from, to int64)
//	// TrialRestores returns false if Restore has side effects, and must not be tried.
//	TrialRestores() bool
type State interface {
	// Apply takes in a message. What it returns is for the sender, from Do or Call. It refuses a request by
	// returning an error. If it can't go on, it must panic, since the state may now differ from the others'.
	Apply(message Message) any
	// Snapshot returns all of the state, for encoding/json.
	Snapshot() any
	// Restore replaces the whole state with one that Snapshot has returned, in this program or another one.
	// Decode into a new value, since json.Unmarshal merges into an existing one.
	Restore(snapshot json.RawMessage)
}

// FileState is a State that is too large for JSON. With --data, these methods are used instead of
// Snapshot and Restore. An error from them ends the member. They are checked only if there is a Digest.
type FileState interface {
	State
	// WriteSnapshot writes all of the state, in any format.
	WriteSnapshot(file io.Writer) error
	// ReadSnapshot replaces the state with what WriteSnapshot has written.
	ReadSnapshot(file io.Reader) error
}

// Message is what a member has sent to all.
type Message struct {
	Sender string // the member's name
	Seq    int    // counts its messages from 1
	Text   string // text, or any bytes
	// Position grows with each message for the life of the group, and is the same at all members, so it can
	// serve as a fencing number. It is 0 without --data.
	Position int64
}

// The optional methods of a State.
type (
	mpcommDigester           interface{ Digest() string }
	mpcommDivergenceObserver interface {
		Diverged(members []string, from, to int64)
	}
	mpcommTrialSwitch interface{ TrialRestores() bool }
)

// localFields has the unexported scalars of a state that is its own snapshot, by path, for as long as Apply
// hasn't changed them. They are settings of this process, which a snapshot needn't restore.
type mpcommLocalFields map[string]*mpcommLocalField

type mpcommLocalField struct {
	info   *mpcommFieldInfo
	value  mpcommReflect.Value
	before any
}

func mpcommNewLocalFields(state State, snapshot any, types mpcommTypeCache) mpcommLocalFields {
	value := mpcommReflect.Indirect(mpcommReflect.ValueOf(state))
	if snapshot == nil || !value.CanAddr() || mpcommPointee(mpcommReflect.TypeOf(snapshot)) != value.Type() {
		return nil
	}
	fields := mpcommLocalFields{}
	infos := types.info(value.Type()).fields
	for i, field := range infos {
		item := mpcommFieldOf(value, field.index)
		isNumber := item.CanInt() || item.CanUint() || item.CanFloat()
		if field.isHidden && (isNumber || item.Kind() == mpcommReflect.Bool || item.Kind() == mpcommReflect.String) {
			fields["."+field.name] = &mpcommLocalField{info: &infos[i], value: item}
		}
	}
	return fields
}

func (fields mpcommLocalFields) beforeApply() {
	for _, field := range fields {
		field.before = field.value.Interface()
	}
}

func (fields mpcommLocalFields) afterApply() {
	for path, field := range fields {
		if field.before != field.value.Interface() {
			delete(fields, path)
		}
	}
}

func (fields mpcommLocalFields) has(info *mpcommFieldInfo) bool {
	field := fields["."+info.name]
	return field != nil && field.info == info
}

func (fields mpcommLocalFields) removeFrom(found []mpcommDifference) (others []mpcommDifference) {
	for _, d := range found {
		if fields[d.path] == nil {
			others = append(others, d)
		}
	}
	return others
}

// typeInfo says how encoding/json treats a type.
type mpcommTypeInfo struct {
	fields       []mpcommFieldInfo // of a struct, without those that aren't state
	hasMarshaler bool
	isLossy      bool // whether JSON may lose a part of any value of it, such as a shadowed field
	isExact      bool // whether JSON keeps every value of it, apart from invalid UTF-8
	isResource   bool // whether it is a channel, a file, a connection, a service or the like
	hasResource  bool // whether it is one, or has one at any depth
}

type mpcommFieldInfo struct {
	index     int
	name      string
	isHidden  bool // whether JSON leaves it out because it is unexported
	omitEmpty bool
}

// typeCache belongs to one goroutine.
type mpcommTypeCache map[mpcommReflect.Type]*mpcommTypeInfo

var (
	mpcommJsonMarshalerType = mpcommReflect.TypeOf((*json.Marshaler)(nil)).Elem()
	mpcommTextMarshalerType = mpcommReflect.TypeOf((*mpcommEncoding.TextMarshaler)(nil)).Elem()
	mpcommSyncMapType       = mpcommReflect.TypeOf((*sync.Map)(nil)).Elem()
	mpcommResourceName      = regexp.MustCompile(`^(os|syscall|sql|http|context)\.|^(sync\.Cond|time\.Timer|time\.Ticker)$|\._Ctype_`)
)

func (types mpcommTypeCache) info(t mpcommReflect.Type) *mpcommTypeInfo {
	if info := types[t]; info != nil {
		return info
	}
	info := &mpcommTypeInfo{
		hasMarshaler: mpcommIsMarshaler(mpcommReflect.PointerTo(t)),
		isResource:   mpcommIsResourceType(t) || mpcommIsService(mpcommPointee(t)),
		hasResource:  mpcommHoldsResource(t, map[mpcommReflect.Type]bool{}),
	}
	types[t] = info // A recursive type finds itself here, as inexact.
	switch t.Kind() {
	case mpcommReflect.Struct:
		types.describeStruct(t, info)
	case mpcommReflect.Pointer, mpcommReflect.Slice, mpcommReflect.Array, mpcommReflect.Map:
		info.isExact = types.info(t.Elem()).isExact
	default:
		info.isExact = t.Kind() != mpcommReflect.Interface
	}
	if info.hasMarshaler {
		_, readsJSON := mpcommReflect.New(t).Interface().(json.Unmarshaler)
		_, readsText := mpcommReflect.New(t).Interface().(mpcommEncoding.TextUnmarshaler)
		info.isLossy = !readsJSON && !readsText
		info.isExact = mpcommIsMarshaler(t)
	}
	info.isExact = info.isExact && !info.isLossy
	return info
}

func (types mpcommTypeCache) describeStruct(t mpcommReflect.Type, info *mpcommTypeInfo) {
	info.isExact = true
	info.isLossy = t == mpcommSyncMapType || mpcommHasDuplicateNames(t, map[string]bool{})
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		tag := field.Tag.Get("json")
		isHidden := !field.IsExported() && !mpcommIsEmbeddedStruct(field)
		if tag == "-" || mpcommIsMachinery(field.Type) || isHidden && types.info(field.Type).isResource {
			continue
		}
		if field.Anonymous && t.NumField() > 1 && mpcommIsMarshaler(mpcommReflect.PointerTo(mpcommPointee(field.Type))) {
			info.hasMarshaler, info.isLossy = false, true // A promoted marshaler skips the other fields.
		}
		info.fields = append(info.fields, mpcommFieldInfo{i, field.Name, isHidden, strings.Contains(tag, ",omit")})
		info.isExact = info.isExact && !isHidden && types.info(field.Type).isExact
	}
}

// mayLose says whether JSON may lose a part of a value that it has encoded without an error.
func (types mpcommTypeCache) mayLose(value mpcommReflect.Value) bool {
	if !value.IsValid() {
		return false
	}
	switch info := types.info(value.Type()); {
	case info.isExact || info.isLossy:
		return info.isLossy
	case info.hasMarshaler:
		return !value.CanAddr() // Then encoding/json can't call a method with a pointer receiver.
	}
	switch value.Kind() {
	case mpcommReflect.Interface:
		return !value.IsNil() && !mpcommIsDecodedType(value.Elem().Type()) || types.mayLose(value.Elem())
	case mpcommReflect.Pointer:
		return types.mayLose(value.Elem())
	case mpcommReflect.Struct:
		for _, field := range types.info(value.Type()).fields {
			item := value.Field(field.index)
			if field.isHidden && !item.IsZero() || !field.isHidden && types.mayLose(item) {
				return true
			}
		}
	case mpcommReflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			if types.mayLose(entries.Value()) {
				return true
			}
		}
	case mpcommReflect.Slice, mpcommReflect.Array:
		for i := 0; i < value.Len(); i++ {
			if types.mayLose(value.Index(i)) {
				return true
			}
		}
	}
	return false
}

// isDecodedType says whether json.Unmarshal puts values of this type into an `any`.
func mpcommIsDecodedType(t mpcommReflect.Type) bool {
	switch t.String() {
	case "string", "float64", "bool", "[]interface {}", "map[string]interface {}":
		return true
	}
	return false
}

func mpcommIsMarshaler(t mpcommReflect.Type) bool {
	return t.Implements(mpcommJsonMarshalerType) || t.Implements(mpcommTextMarshalerType)
}

// isMachinery says whether a type is a lock, a function or a logger, none of which is state.
func mpcommIsMachinery(t mpcommReflect.Type) bool {
	t = mpcommPointee(t)
	return t.Kind() == mpcommReflect.Func || t.Name() == "Logger" || t.PkgPath() == "sync" && t != mpcommSyncMapType
}

// isResourceType says whether a type is a resource, or a collection of nothing else.
func mpcommIsResourceType(t mpcommReflect.Type) bool {
	for seen := map[mpcommReflect.Type]bool{}; !seen[t]; t = t.Elem() {
		seen[t] = true
		switch t.Kind() {
		case mpcommReflect.Map:
			if mpcommIsResourceType(t.Key()) {
				return true
			}
		case mpcommReflect.Pointer, mpcommReflect.Slice, mpcommReflect.Array:
		// The element decides.
		case mpcommReflect.Struct:
			_, canClose := mpcommReflect.New(t).Interface().(io.Closer)
			return mpcommResourceName.MatchString(t.String()) || canClose && mpcommHoldsResource(t, map[mpcommReflect.Type]bool{})
		default:
			return t.Kind() == mpcommReflect.Chan
		}
	}
	return false
}

// isService says whether other goroutines work in a struct, so that reading it would be a data race.
func mpcommIsService(t mpcommReflect.Type) bool {
	return t == mpcommReflect.TypeOf((*Group)(nil)).Elem() || mpcommHasLock(t) && mpcommHoldsResource(t, map[mpcommReflect.Type]bool{})
}

func mpcommHasLock(t mpcommReflect.Type) bool {
	for i := 0; t.Kind() == mpcommReflect.Struct && i < t.NumField(); i++ {
		if mpcommPointee(t.Field(i).Type).PkgPath() == "sync" {
			return true
		}
	}
	return false
}

func mpcommHoldsResource(t mpcommReflect.Type, seen map[mpcommReflect.Type]bool) bool {
	if t.Kind() == mpcommReflect.Chan || t.Kind() == mpcommReflect.Struct && mpcommResourceName.MatchString(t.String()) {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case mpcommReflect.Pointer, mpcommReflect.Slice, mpcommReflect.Array:
		return mpcommHoldsResource(t.Elem(), seen)
	case mpcommReflect.Map:
		return mpcommHoldsResource(t.Key(), seen) || mpcommHoldsResource(t.Elem(), seen)
	case mpcommReflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			if mpcommHoldsResource(t.Field(i).Type, seen) {
				return true
			}
		}
	}
	return false
}

// hasDuplicateNames says whether two fields, embedded ones included, compete for a name in JSON.
func mpcommHasDuplicateNames(t mpcommReflect.Type, names map[string]bool) bool {
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		isInlined := name == "" && mpcommIsEmbeddedStruct(field)
		if name == "-" || !field.IsExported() && !isInlined {
			continue
		}
		if name == "" {
			name = field.Name
		}
		isDuplicate := names[name]
		names[name] = true
		if isDuplicate || isInlined && mpcommHasDuplicateNames(mpcommPointee(field.Type), names) {
			return true
		}
	}
	return false
}

func mpcommIsEmbeddedStruct(field mpcommReflect.StructField) bool {
	return field.Anonymous && mpcommPointee(field.Type).Kind() == mpcommReflect.Struct
}

func mpcommPointee(t mpcommReflect.Type) mpcommReflect.Type {
	if t.Kind() == mpcommReflect.Pointer {
		return t.Elem()
	}
	return t
}

// See "Calls of the clients" in docs/PROTOCOL.md.
const (
	mpcommCallPrefix      = "\x00mpcomm-call:"
	mpcommSnapshotKey     = "mpcomm-snapshot"
	mpcommSnapshotMagic   = `{"` + mpcommSnapshotKey + `":`
	mpcommMaxMessageBytes = 1_000_000
	// All programs of a group must remember the same number of IDs, or their states diverge.
	mpcommMaxRequestIDs = 100_000
	// Beyond this total, the oldest results are dropped. Their IDs stay.
	mpcommMaxResultBytes = 16 << 20
)

var (
	mpcommCallHeader = regexp.MustCompile("^" + mpcommCallPrefix + "([ -~]{0,255})\x00")
	mpcommRequestID  = regexp.MustCompile("^[ -~]{0,255}$")
)

// snapshotRecord is a snapshot with its request IDs. Without State, the state follows it in the file.
type mpcommSnapshotRecord struct {
	Format int             `json:"mpcomm-snapshot"`
	Calls  [][3]string     `json:"calls"`
	State  json.RawMessage `json:"state,omitempty"`
	Digest string          `json:"digest,omitempty"` // the program's own, of a state that follows
}

func mpcommIsSnapshotRecord(snapshot json.RawMessage) bool {
	var fields map[string]json.RawMessage
	// The search avoids decoding most states twice.
	return bytes.Contains(snapshot, []byte(mpcommSnapshotKey)) &&
		json.Unmarshal(snapshot, &fields) == nil && fields[mpcommSnapshotKey] != nil
}

// encodeLine returns a line for the member. The value must be one that JSON can encode.
func mpcommEncodeLine(verb string, value any) []byte {
	encoded, _ := json.Marshal(value)
	return []byte(`{"` + verb + `":` + string(encoded) + "}\n")
}
