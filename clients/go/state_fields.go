package mpcomm

import (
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
