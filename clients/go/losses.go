package mpcomm

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"unicode/utf8"
)

// stateOrigin says when a snapshot was taken.
type stateOrigin int

const (
	initialState stateOrigin = iota
	laterState
)

// decodedTypes are those that encoding/json can put into an `any`.
var decodedTypes = map[reflect.Type]bool{
	reflect.TypeOf(""):               true,
	reflect.TypeOf(0.0):              true,
	reflect.TypeOf(false):            true,
	reflect.TypeOf(json.Number("")):  true,
	reflect.TypeOf([]any{}):          true,
	reflect.TypeOf(map[string]any{}): true,
}

// lossFinder warns of the fields that encoding/json skips, and of the values that it changes.
//
// It finds skipped fields by their types alone, and never reads them, since other goroutines may write them.
type lossFinder struct {
	warnings warningSet
	layouts  map[typeUse]*typeLayout
	// recordFields has the paths in the initial state of a Snapshot that returns, say,
	// map[string]any{"count": n}. Restore decodes such a record into typed fields.
	recordFields map[string]bool
	initialMap   map[string]any

	// These describe the snapshot that is being inspected.
	origin         stateOrigin
	mayHaveBadText bool
}

// typeUse is a type in a place. JSON can call a method with a pointer receiver only if that is addressable.
type typeUse struct {
	valueType     reflect.Type
	isAddressable bool
}

// typeLayout says how encoding/json treats a type.
type typeLayout struct {
	fields       []int // the indexes of a struct's encoded fields
	isOpaque     bool  // whether it encodes itself, so that its content isn't ours to read
	hasInterface bool  // whether it may hold values of further types
}

func newLossFinder(warnings warningSet) *lossFinder {
	return &lossFinder{warnings: warnings, layouts: map[typeUse]*typeLayout{}, recordFields: map[string]bool{}}
}

// inspect checks a snapshot that has been encoded as data, and so has no cycle.
func (finder *lossFinder) inspect(snapshot any, data []byte, origin stateOrigin) {
	finder.origin = origin
	finder.mayHaveBadText = bytes.Contains(data, []byte(`\ufffd`)) // what JSON writes for invalid UTF-8
	value := reflect.ValueOf(snapshot)
	if record, isMap := snapshot.(map[string]any); isMap && origin == initialState {
		finder.initialMap = record
	} else if isMap && value.Pointer() == reflect.ValueOf(finder.initialMap).Pointer() {
		finder.recordFields = nil // The same map again is the state itself, not a record.
	}
	finder.inspectValue(value, nil)
}

func (finder *lossFinder) inspectValue(value reflect.Value, at *valuePath) {
	if !value.IsValid() {
		return
	}
	layout := finder.layoutOf(value.Type(), value.CanAddr(), at)
	if layout.isOpaque || !layout.hasInterface && !finder.mayHaveBadText {
		return
	}
	switch value.Kind() {
	case reflect.String:
		finder.inspectText(value.String(), at)
	case reflect.Interface:
		if !value.IsNil() && !decodedTypes[value.Elem().Type()] {
			finder.noteDynamicType(value.Elem().Type(), at)
		}
		finder.inspectValue(value.Elem(), at)
	case reflect.Pointer:
		finder.inspectValue(value.Elem(), at)
	case reflect.Struct:
		for _, i := range layout.fields {
			finder.inspectValue(value.Field(i), at.field(value.Type().Field(i).Name))
		}
	case reflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			key := entries.Key()
			if key.Kind() == reflect.String {
				finder.inspectText(key.String(), at.item(key))
			}
			finder.inspectValue(entries.Value(), at.item(key))
		}
	case reflect.Slice, reflect.Array:
		isBinary := value.Type().Elem().Kind() == reflect.Uint8
		for i := 0; i < value.Len() && !isBinary; i++ {
			finder.inspectValue(value.Index(i), at.item(i))
		}
	}
}

func (finder *lossFinder) inspectText(text string, at *valuePath) {
	if finder.mayHaveBadText && !utf8.ValidString(text) {
		finder.warnings.add("text", "the snapshot has invalid UTF-8 at %v, which JSON doesn't preserve. "+
			"Use []byte, or encode it", at)
	}
}

// noteDynamicType handles a value in an interface that json.Unmarshal gives another type.
func (finder *lossFinder) noteDynamicType(t reflect.Type, at *valuePath) {
	isOutermost := at.isOutermostItem()
	switch {
	case finder.warnings[t]:
		// It has had its warning.
	case isOutermost && finder.origin == initialState:
		finder.recordFields[at.String()] = true
	case isOutermost && finder.recordFields[at.String()]:
		// Restore knows its type.
	default:
		finder.warnings.add(t, "the snapshot has a value of type %v in an interface at %v, which JSON doesn't "+
			"preserve. Use a concrete type, or convert every such value back in Restore", t, at)
	}
}

// layoutOf warns of the skipped fields of each struct type when it first sees that type.
func (finder *lossFinder) layoutOf(t reflect.Type, isAddressable bool, at *valuePath) *typeLayout {
	if layout := finder.layouts[typeUse{t, isAddressable}]; layout != nil {
		return layout
	}
	layout := &typeLayout{hasInterface: true} // A recursive type finds itself here.
	finder.layouts[typeUse{t, isAddressable}] = layout
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		layout.hasInterface = finder.layoutOf(t.Elem(), true, at).hasInterface
	case isMarshaler(t) || isAddressable && isMarshaler(reflect.PointerTo(t)):
		layout.isOpaque, layout.hasInterface = true, false
		finder.warnOfFields(t, fieldsBesidePromotedMarshaler(t), at, "Give the struct its own MarshalJSON")
	case kind == reflect.Struct:
		finder.describeStruct(t, isAddressable, at, layout)
	case kind == reflect.Map || kind == reflect.Slice || kind == reflect.Array:
		areItemsAddressable := kind == reflect.Slice || kind == reflect.Array && isAddressable
		layout.hasInterface = finder.layoutOf(t.Elem(), areItemsAddressable, at.everyItem()).hasInterface
	default:
		layout.hasInterface = kind == reflect.Interface
	}
	return layout
}

func (finder *lossFinder) describeStruct(t reflect.Type, isAddressable bool, at *valuePath, layout *typeLayout) {
	var unexported []string
	hasInterface := false
	for i := 0; i < t.NumField(); i++ {
		switch field := t.Field(i); {
		case !isStateField(field):
			// Nothing is lost with it.
		case !field.IsExported() && !isEmbeddedStruct(field):
			unexported = append(unexported, field.Name)
		default:
			layout.fields = append(layout.fields, i)
			fieldLayout := finder.layoutOf(field.Type, isAddressable, at.field(field.Name))
			hasInterface = hasInterface || fieldLayout.hasInterface
		}
	}
	layout.hasInterface = hasInterface
	finder.warnOfFields(t, unexported, at, "Export a field that is replicated state, and tag it `json:\"-\"` "+
		"if it is local to this process or rebuilt by Restore")
	if name := duplicateName(t, map[string]bool{}); name != "" {
		layout.isOpaque = true // JSON doesn't read all of its exported fields.
		finder.warnOfFields(t, []string{name}, at, "Rename one of the fields that have this name")
	}
}

func (finder *lossFinder) warnOfFields(t reflect.Type, names []string, at *valuePath, cure string) {
	var paths []string
	for _, name := range names {
		paths = append(paths, at.field(name).String())
	}
	if len(paths) > 0 {
		finder.warnings.add([2]any{t, cure}, "the snapshot lacks %s, which JSON skips. %s",
			strings.Join(paths, ", "), cure)
	}
}
