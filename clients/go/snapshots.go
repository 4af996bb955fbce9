package mpcomm

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

func (group *Group) restore(line *event) error {
	group.position.Store(line.Position)
	record := snapshotRecord{Format: 1, Calls: [][3]string{}, State: line.Snapshot}
	var rest *bufio.Reader // what follows the record in a file
	if line.File != "" {
		file, err := os.Open(line.File)
		if err != nil {
			return err
		}
		defer file.Close()
		rest = bufio.NewReader(file)
		if start, _ := rest.Peek(len(snapshotMagic)); string(start) != snapshotMagic {
			return fmt.Errorf("%s wasn't written by an mpcomm client", line.File)
		}
		if line.Snapshot, err = rest.ReadBytes('\n'); err != nil {
			return err
		}
	}
	if rest != nil || isSnapshotRecord(line.Snapshot) {
		record = snapshotRecord{}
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
	if count := len(record.Fingerprints); count != 0 && count != bucketCount {
		return fmt.Errorf("the snapshot doesn't have %d buckets of fingerprints", bucketCount)
	}
	var err error
	if record.State != nil {
		group.checker.restore(record.State)
	} else if _, readsFiles := group.state.(FileState); readsFiles && rest != nil {
		err = group.checker.restoreFile(rest, record.Digest)
	} else {
		err = errors.New("other programs in this group use binary snapshots")
	}
	if err == nil {
		group.calls.restore(newRequestTable(record), line.Own)
	}
	return err
}

// takeSnapshot returns the answer to "snapshot-wanted". The path is empty if no file was offered.
func (group *Group) takeSnapshot(path string) (answer []byte, err error) {
	record := group.calls.requests.save()
	fileState, writesFiles := group.state.(FileState)
	digest := ""
	if path != "" {
		digest = group.checker.digest()
	}
	if path != "" && writesFiles {
		record.Digest = digest
	} else if record.State, err = group.checker.encode(); err != nil {
		return nil, err
	}
	if path == "" && len(record.Calls) == 0 && !isSnapshotRecord(record.State) {
		return encodeLine("snapshot", record.State), nil // Programs without this client can read it.
	}
	if path == "" {
		return encodeLine("snapshot", record), nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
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
	}
	answer, _ = json.Marshal(written)
	return append(answer, '\n'), file.Close()
}
