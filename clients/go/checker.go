package mpcomm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"
)

// snapshotChecker takes and restores the snapshots of a state, and warns once of each kind of loss.
//
// The checks read only what Digest returns, and what encoding/json reads of a snapshot. They add no call of
// Restore, and never fail, because a correct program can look like a faulty one: it may convert a value
// back, empty a cache, or migrate an older snapshot.
type snapshotChecker struct {
	state     State
	usesFiles bool
	initial   []byte
	losses    *lossFinder
	warnings  warningSet
}

// warningSet has the topics that need no further warning. A topic is any comparable value.
type warningSet map[any]bool

func (warnings warningSet) add(topic any, format string, args ...any) {
	if !warnings[topic] {
		warnings[topic] = true
		warnf(format, args...)
	}
}

// newSnapshotChecker records the initial state, and fails if JSON can't encode that.
func newSnapshotChecker(state State, isDurable, hasHistory bool) (*snapshotChecker, error) {
	snapshot := state.Snapshot()
	initial, err := encodeState(snapshot)
	if err != nil {
		return nil, err
	}
	_, writesFiles := state.(FileState)
	warnings := warningSet{}
	checker := &snapshotChecker{state, isDurable && writesFiles, initial, newLossFinder(warnings), warnings}
	if hasHistory && !checker.usesFiles {
		checker.inspect(snapshot, initial, initialState)
	}
	return checker, nil
}

// encode returns a snapshot of the current state as JSON.
func (checker *snapshotChecker) encode() ([]byte, error) {
	snapshot := checker.state.Snapshot()
	data, err := encodeState(snapshot)
	if err != nil {
		return nil, err
	}
	if string(data) == "null" && !isEmptyJSON(decodeJSON(checker.initial)) {
		checker.warnings.add("null", "a snapshot of nil restores the initial state. Wrap the state in a struct")
	}
	checker.inspect(snapshot, data, laterState)
	return data, nil
}

// checkEarly checks a snapshot that the member hasn't asked for.
func (checker *snapshotChecker) checkEarly() {
	if checker.usesFiles {
		return
	}
	checker.try("can't take a snapshot", func() error {
		_, err := checker.encode()
		return err
	})
}

// restore restores a JSON snapshot.
func (checker *snapshotChecker) restore(saved []byte) {
	if string(saved) == "null" {
		saved = checker.initial
	}
	checker.state.Restore(append(json.RawMessage(nil), saved...)) // The program may keep it, and change it.
	if !checker.usesFiles {
		checker.try("can't take a snapshot", func() error { return checker.checkRestored(saved) })
	}
}

func (checker *snapshotChecker) checkRestored(saved []byte) error {
	snapshot := checker.state.Snapshot()
	restored, err := encodeState(snapshot)
	if err != nil {
		return err
	}
	checker.inspect(snapshot, restored, laterState)
	// With a digest, equal states needn't have equal JSON.
	if _, hasDigest := checker.state.(digester); hasDigest || bytes.Equal(saved, restored) {
		return nil
	}
	if difference := findDifference(decodeJSON(saved), decodeJSON(restored), nil); difference != "" {
		checker.warnOfDifference(difference)
	}
	return nil
}

// restoreFile restores a snapshot in the program's own format.
func (checker *snapshotChecker) restoreFile(file io.Reader, savedDigest string) error {
	if err := checker.state.(FileState).ReadSnapshot(file); err != nil || savedDigest == "" {
		return err
	}
	if digest := checker.digest(); digest != "" && digest != savedDigest {
		checker.warnOfDifference("the digest has changed")
	}
	return nil
}

// digest returns the state's own digest, or an empty string if it has no valid one.
func (checker *snapshotChecker) digest() (valid string) {
	source, hasDigest := checker.state.(digester)
	if !hasDigest {
		return ""
	}
	checker.try("snapshots are compared without Digest", func() error {
		digest := source.Digest()
		if digest == "" || utf8.RuneCountInString(digest) > 256 || !utf8.ValidString(digest) {
			return fmt.Errorf("it must return 1 to 256 characters in UTF-8, not %.80q", digest)
		}
		valid = digest
		return nil
	})
	return valid
}

func (checker *snapshotChecker) inspect(snapshot any, data []byte, origin stateOrigin) {
	checker.try("can't check a snapshot", func() error {
		checker.losses.inspect(snapshot, data, origin)
		return nil
	})
}

func (checker *snapshotChecker) warnOfDifference(difference string) {
	checker.warnings.add("difference", "after restoring a snapshot, %s. Unless the snapshot is from another "+
		"version of the program, make Restore decode into a new value, sort slices that come from maps, and "+
		"leave caches and timestamps out of the snapshot", difference)
}

// try turns an error or a panic of a check into a warning.
func (checker *snapshotChecker) try(context string, check func() error) {
	defer func() {
		if cause := recover(); cause != nil {
			checker.warnings.add(context, "%s: %v", context, cause)
		}
	}()
	if err := check(); err != nil {
		checker.warnings.add(context, "%s: %v", context, err)
	}
}
