package mpcomm

import (
	"encoding"
	"encoding/json"
	"io"
	"reflect"
	"regexp"
	"strings"
	"sync"
)

// typeInfo says how encoding/json treats a type.
type typeInfo struct {
	fields       []fieldInfo // of a struct, without those that aren't state
	hasMarshaler bool
	isLossy      bool // whether JSON may lose a part of any value of it, such as a shadowed field
	isExact      bool // whether JSON keeps every value of it, apart from invalid UTF-8
	isResource   bool // whether it is a channel, a file, a connection, a service or the like
	hasResource  bool // whether it is one, or has one at any depth
}

type fieldInfo struct {
	index     int
	name      string
	isHidden  bool // whether JSON leaves it out because it is unexported
	omitEmpty bool
}

// typeCache belongs to one goroutine.
type typeCache map[reflect.Type]*typeInfo

var (
	jsonMarshalerType = reflect.TypeOf((*json.Marshaler)(nil)).Elem()
	textMarshalerType = reflect.TypeOf((*encoding.TextMarshaler)(nil)).Elem()
	syncMapType       = reflect.TypeOf((*sync.Map)(nil)).Elem()
	resourceName      = regexp.MustCompile(`^(os|syscall|sql|http|context)\.|^(sync\.Cond|time\.Timer|time\.Ticker)$|\._Ctype_`)
)

func (types typeCache) info(t reflect.Type) *typeInfo {
	if info := types[t]; info != nil {
		return info
	}
	info := &typeInfo{
		hasMarshaler: isMarshaler(reflect.PointerTo(t)),
		isResource:   isResourceType(t) || isService(pointee(t)),
		hasResource:  holdsResource(t, map[reflect.Type]bool{}),
	}
	types[t] = info // A recursive type finds itself here, as inexact.
	switch t.Kind() {
	case reflect.Struct:
		types.describeStruct(t, info)
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		info.isExact = types.info(t.Elem()).isExact
	default:
		info.isExact = t.Kind() != reflect.Interface
	}
	if info.hasMarshaler {
		_, readsJSON := reflect.New(t).Interface().(json.Unmarshaler)
		_, readsText := reflect.New(t).Interface().(encoding.TextUnmarshaler)
		info.isLossy = !readsJSON && !readsText
		info.isExact = isMarshaler(t)
	}
	info.isExact = info.isExact && !info.isLossy
	return info
}

func (types typeCache) describeStruct(t reflect.Type, info *typeInfo) {
	info.isExact = true
	info.isLossy = t == syncMapType || hasDuplicateNames(t, map[string]bool{})
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		tag := field.Tag.Get("json")
		isHidden := !field.IsExported() && !isEmbeddedStruct(field)
		if tag == "-" || isMachinery(field.Type) || isHidden && types.info(field.Type).isResource {
			continue
		}
		if field.Anonymous && t.NumField() > 1 && isMarshaler(reflect.PointerTo(pointee(field.Type))) {
			info.hasMarshaler, info.isLossy = false, true // A promoted marshaler skips the other fields.
		}
		info.fields = append(info.fields, fieldInfo{i, field.Name, isHidden, strings.Contains(tag, ",omit")})
		info.isExact = info.isExact && !isHidden && types.info(field.Type).isExact
	}
}

// mayLose says whether JSON may lose a part of a value that it has encoded without an error.
func (types typeCache) mayLose(value reflect.Value) bool {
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
	case reflect.Interface:
		return !value.IsNil() && !isDecodedType(value.Elem().Type()) || types.mayLose(value.Elem())
	case reflect.Pointer:
		return types.mayLose(value.Elem())
	case reflect.Struct:
		for _, field := range types.info(value.Type()).fields {
			item := value.Field(field.index)
			if field.isHidden && !item.IsZero() || !field.isHidden && types.mayLose(item) {
				return true
			}
		}
	case reflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			if types.mayLose(entries.Value()) {
				return true
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < value.Len(); i++ {
			if types.mayLose(value.Index(i)) {
				return true
			}
		}
	}
	return false
}

// isDecodedType says whether json.Unmarshal puts values of this type into an `any`.
func isDecodedType(t reflect.Type) bool {
	switch t.String() {
	case "string", "float64", "bool", "[]interface {}", "map[string]interface {}":
		return true
	}
	return false
}

func isMarshaler(t reflect.Type) bool {
	return t.Implements(jsonMarshalerType) || t.Implements(textMarshalerType)
}

// isMachinery says whether a type is a lock, a function or a logger, none of which is state.
func isMachinery(t reflect.Type) bool {
	t = pointee(t)
	return t.Kind() == reflect.Func || t.Name() == "Logger" || t.PkgPath() == "sync" && t != syncMapType
}

// isResourceType says whether a type is a resource, or a collection of nothing else.
func isResourceType(t reflect.Type) bool {
	for seen := map[reflect.Type]bool{}; !seen[t]; t = t.Elem() {
		seen[t] = true
		switch t.Kind() {
		case reflect.Map:
			if isResourceType(t.Key()) {
				return true
			}
		case reflect.Pointer, reflect.Slice, reflect.Array:
		// The element decides.
		case reflect.Struct:
			_, canClose := reflect.New(t).Interface().(io.Closer)
			return resourceName.MatchString(t.String()) || canClose && holdsResource(t, map[reflect.Type]bool{})
		default:
			return t.Kind() == reflect.Chan
		}
	}
	return false
}

// isService says whether other goroutines work in a struct, so that reading it would be a data race.
func isService(t reflect.Type) bool {
	return t == reflect.TypeOf((*Group)(nil)).Elem() || hasLock(t) && holdsResource(t, map[reflect.Type]bool{})
}

func hasLock(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if pointee(t.Field(i).Type).PkgPath() == "sync" {
			return true
		}
	}
	return false
}

func holdsResource(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t.Kind() == reflect.Chan || t.Kind() == reflect.Struct && resourceName.MatchString(t.String()) {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return holdsResource(t.Elem(), seen)
	case reflect.Map:
		return holdsResource(t.Key(), seen) || holdsResource(t.Elem(), seen)
	case reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			if holdsResource(t.Field(i).Type, seen) {
				return true
			}
		}
	}
	return false
}

// hasDuplicateNames says whether two fields, embedded ones included, compete for a name in JSON.
func hasDuplicateNames(t reflect.Type, names map[string]bool) bool {
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		isInlined := name == "" && isEmbeddedStruct(field)
		if name == "-" || !field.IsExported() && !isInlined {
			continue
		}
		if name == "" {
			name = field.Name
		}
		isDuplicate := names[name]
		names[name] = true
		if isDuplicate || isInlined && hasDuplicateNames(pointee(field.Type), names) {
			return true
		}
	}
	return false
}

func isEmbeddedStruct(field reflect.StructField) bool {
	return field.Anonymous && pointee(field.Type).Kind() == reflect.Struct
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
