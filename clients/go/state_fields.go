package mpcomm

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// localFields has the unexported scalars of a state that is its own snapshot, by path, for as long as Apply
// hasn't changed them. They are settings of this process, which a snapshot needn't restore.
type localFields map[string]*localField

type localField struct {
	info   *fieldInfo
	value  reflect.Value
	before any
}

func newLocalFields(state State, snapshot any, types typeCache) localFields {
	value := reflect.Indirect(reflect.ValueOf(state))
	if snapshot == nil || !value.CanAddr() || pointee(reflect.TypeOf(snapshot)) != value.Type() {
		return nil
	}
	fields := localFields{}
	infos := types.info(value.Type()).fields
	for i, field := range infos {
		item := fieldOf(value, field.index)
		isNumber := item.CanInt() || item.CanUint() || item.CanFloat()
		if field.isHidden && (isNumber || item.Kind() == reflect.Bool || item.Kind() == reflect.String) {
			fields["."+field.name] = &localField{info: &infos[i], value: item}
		}
	}
	return fields
}

func (fields localFields) beforeApply() {
	for _, field := range fields {
		field.before = field.value.Interface()
	}
}

func (fields localFields) afterApply() {
	for path, field := range fields {
		if field.before != field.value.Interface() {
			delete(fields, path)
		}
	}
}

func (fields localFields) has(info *fieldInfo) bool {
	field := fields["."+info.name]
	return field != nil && field.info == info
}

func (fields localFields) removeFrom(found []difference) (others []difference) {
	for _, d := range found {
		if fields[d.path] == nil {
			others = append(others, d)
		}
	}
	return others
}

// lostInFields returns, by field of the state, a loss that a Snapshot hides by encoding that field itself.
//
// It reads only those fields of the live state that Restore has changed in the copy. They are replicated
// state, which no other goroutine writes. A struct with its own lock may have local parts, and is skipped.
func lostInFields(live, initial, restored State, types typeCache) map[string]difference {
	contentOf := func(state State, field fieldInfo) any {
		return fieldOf(addressable(reflect.Indirect(reflect.ValueOf(state))), field.index).Addr().Interface()
	}
	lost := map[string]difference{}
	t := pointee(reflect.TypeOf(live))
	for _, field := range types.info(t).fields {
		before, _ := json.Marshal(contentOf(initial, field))
		after, err := json.Marshal(contentOf(restored, field))
		if err != nil || bytes.Equal(before, after) || hasLock(pointee(t.Field(field.index).Type)) {
			continue
		}
		if _, err := json.Marshal(contentOf(live, field)); err != nil {
			continue // Only what JSON can encode has an image.
		}
		liveImage, _ := imageOf(contentOf(live, field), types)
		restoredImage, _ := imageOf(contentOf(restored, field), types)
		for _, d := range compareImages(liveImage, restoredImage) {
			if d.kind == kindHidden || d.kind == kindType {
				lost[field.name] = difference{d.kind, "." + field.name + d.path, d.cause}
			}
		}
	}
	return lost
}
