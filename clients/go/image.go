package mpcomm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"sync"
)

// An image is a deep copy of a snapshot, with what JSON drops. It consists of scalars, []any, map[string]any
// and the types below. Empty maps and slices are nil in it.
type (
	structImage map[string]any
	// bytesImage differs from a string in that it needn't be UTF-8.
	bytesImage string
	// hiddenImage is the value of an unexported field.
	hiddenImage struct{ content any }
	// typedImage is the value in an interface.
	typedImage struct {
		typeName string
		content  any
	}
)

// walkScope limits the walk below an unexported field, where pointers may connect everything.
type walkScope int

const (
	scopeEncoded walkScope = iota
	scopeHidden
	scopeHiddenPointee // no further pointer is followed
)

// Collections below an unexported field may share their items or form a cycle, so deeper ones count by size.
const maxHiddenDepth = 3

type imageBuilder struct {
	types       typeCache
	ancestors   map[reference]bool
	hidden      map[*fieldInfo]any
	hiddenDepth int // of slices and maps below an unexported field
}

// imageOf returns the image of a snapshot, and one value of each unexported field that has any.
func imageOf(snapshot any, types typeCache) (image any, hidden map[*fieldInfo]any) {
	builder := imageBuilder{types: types, ancestors: map[reference]bool{}, hidden: map[*fieldInfo]any{}}
	return builder.build(reflect.ValueOf(&snapshot).Elem(), scopeEncoded), builder.hidden
}

// imageOfJSON returns the image of valid JSON.
func imageOfJSON(encoded []byte) (image any) {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	decoder.Decode(&image)
	return image
}

func (builder *imageBuilder) build(value reflect.Value, scope walkScope) any {
	info := builder.types.info(value.Type())
	if scope != scopeEncoded && (info.isResource || isMachinery(value.Type())) {
		return nil
	}
	if info.hasMarshaler {
		encoded, _ := json.Marshal(addressable(value).Addr().Interface())
		return imageOfJSON(encoded)
	}
	switch value.Kind() {
	case reflect.Interface:
		if value.IsNil() {
			return nil
		}
		if content := builder.build(value.Elem(), scope); content != nil || scope == scopeEncoded {
			return typedImage{value.Elem().Type().String(), content}
		}
		return nil
	case reflect.Pointer, reflect.Map:
		return builder.buildReferenced(value, scope)
	case reflect.Struct:
		return builder.buildStruct(addressable(value), info, scope)
	case reflect.Slice, reflect.Array:
		return builder.buildItems(value, scope)
	case reflect.UnsafePointer:
		return !value.IsNil()
	}
	return value.Interface()
}

func (builder *imageBuilder) buildItems(value reflect.Value, scope walkScope) any {
	if value.Kind() == reflect.Slice {
		value = reflect.ValueOf(value.Interface()) // Read its length only once.
	}
	if value.Len() == 0 {
		return nil
	}
	if value.Type().Elem().Kind() == reflect.Uint8 {
		return bytesImage(addressable(value).Bytes())
	}
	if scope != scopeEncoded && value.Kind() == reflect.Slice {
		if builder.hiddenDepth == maxHiddenDepth {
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

func (builder *imageBuilder) buildReferenced(value reflect.Value, scope walkScope) any {
	isMap := value.Kind() == reflect.Map
	if value.IsNil() || isMap && value.Len() == 0 {
		return nil
	}
	if isMap && scope != scopeEncoded {
		if builder.hiddenDepth == maxHiddenDepth {
			return value.Len()
		}
		builder.hiddenDepth++
		defer func() { builder.hiddenDepth-- }()
	}
	if builder.ancestors[referenceTo(value)] || !isMap && scope == scopeHiddenPointee {
		return "a reference"
	}
	builder.ancestors[referenceTo(value)] = true
	defer delete(builder.ancestors, referenceTo(value))
	if !isMap {
		if scope == scopeHidden {
			scope = scopeHiddenPointee
		}
		return builder.build(value.Elem(), scope)
	}
	image := make(map[string]any, value.Len())
	for entries := value.MapRange(); entries.Next(); {
		image[builder.buildKey(entries.Key(), scope)] = builder.build(entries.Value(), scope)
	}
	return image
}

func (builder *imageBuilder) buildKey(key reflect.Value, scope walkScope) string {
	switch {
	case key.Kind() == reflect.String:
		return key.String()
	case key.CanInt():
		return fmt.Sprint(key.Int()) // A String method may give several keys one name.
	case key.CanUint():
		return fmt.Sprint(key.Uint())
	}
	return fmt.Sprint(builder.build(key, scope))
}

func (builder *imageBuilder) buildStruct(value reflect.Value, info *typeInfo, scope walkScope) any {
	if value.Type() == syncMapType {
		if scope == scopeEncoded {
			scope = scopeHidden
		}
		entries := map[string]any{}
		value.Addr().Interface().(*sync.Map).Range(func(key, item any) bool {
			entries[fmt.Sprint(key)] = builder.build(reflect.ValueOf(&item).Elem(), scope)
			return true
		})
		if len(entries) == 0 {
			return nil
		}
		return entries
	}
	image := make(structImage, len(info.fields))
	for i := range info.fields {
		field := &info.fields[i]
		item := fieldOf(value, field.index)
		if field.isHidden && scope == scopeEncoded {
			content := builder.build(item, scopeHidden)
			image[field.name] = hiddenImage{content}
			if !item.IsZero() {
				builder.hidden[field] = content
			}
		} else if content := builder.build(item, scope); content != nil && !(field.omitEmpty && item.IsZero()) {
			image[field.name] = content
		}
	}
	return image
}
