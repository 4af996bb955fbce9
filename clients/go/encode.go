package mpcomm

import (
	"encoding/json"
	"fmt"
	"reflect"
)

// A cycle has no end, so the search for a field that can't be encoded stops at this depth.
const maxPathDepth = 16

// encodeState returns JSON, or an error that names the field that can't be encoded.
func encodeState(snapshot any) ([]byte, error) {
	data, err := json.Marshal(snapshot)
	if err != nil {
		path, _ := unencodablePath(reflect.ValueOf(snapshot), maxPathDepth)
		err = fmt.Errorf("state%s can't be saved in a snapshot: %w. Convert it in Snapshot, and back in Restore",
			path, err)
	}
	return data, err
}

func unencodablePath(value reflect.Value, depth int) (path string, isFound bool) {
	if depth == 0 || !value.IsValid() || !value.CanInterface() {
		return "", false
	}
	if _, err := json.Marshal(value.Interface()); err == nil {
		return "", false
	}
	if isMarshaler(reflect.PointerTo(value.Type())) {
		return "", true // Its fields may need its lock.
	}
	children := map[string]reflect.Value{}
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		children[""] = value.Elem()
	case reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			if field := value.Type().Field(i); field.Tag.Get("json") != "-" {
				children["."+field.Name] = value.Field(i)
			}
		}
	case reflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			children[fmt.Sprintf("[%#v]", entries.Key())] = entries.Value()
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < value.Len(); i++ {
			children[fmt.Sprintf("[%d]", i)] = value.Index(i)
		}
	}
	for step, child := range children {
		if path, isFound := unencodablePath(child, depth-1); isFound {
			return step + path, true
		}
	}
	return "", true
}
