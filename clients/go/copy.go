package mpcomm

import (
	"reflect"
)

// Each trial copies the initial state, so a larger one isn't copied.
const maxCopiedValues = 100_000

// reference identifies a value in memory. A struct and its first field differ only in their type.
type reference struct {
	address uintptr
	of      reflect.Type
}

type stateCopier struct {
	types     typeCache
	copies    map[reference]reflect.Value // of pointers and maps
	count     int
	hasFailed bool
}

// copyState returns a deep copy, or nil if the state is large or holds a resource.
func copyState(state State, types typeCache) State {
	copier := stateCopier{types: types, copies: map[reference]reflect.Value{}}
	result := copier.copyOf(reflect.ValueOf(state))
	if copier.hasFailed {
		return nil
	}
	return result.Interface().(State)
}

func (copier *stateCopier) copyOf(source reflect.Value) reflect.Value {
	target := reflect.New(source.Type()).Elem()
	copier.copyInto(target, addressable(source))
	return target
}

func (copier *stateCopier) copyInto(target, source reflect.Value) {
	t := source.Type()
	copier.count++
	if copier.hasFailed || copier.count > maxCopiedValues || copier.types.info(t).hasResource {
		copier.hasFailed = true
		return
	}
	copier.copies[referenceTo(source.Addr())] = target.Addr()
	switch kind := t.Kind(); {
	case kind == reflect.Struct && t.PkgPath() == "sync" && t != syncMapType:
	// The copy's locks start unlocked.
	case isMachinery(t) || pointee(t).String() == "time.Location":
		target.Set(source)
	case kind == reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			copier.copyInto(fieldOf(target, i), fieldOf(source, i))
		}
	case source.IsZero():
	// So is the target.
	case kind == reflect.Pointer || kind == reflect.Map:
		target.Set(copier.copyReferenced(source))
	case kind == reflect.Interface:
		target.Set(copier.copyOf(source.Elem()))
	case kind == reflect.Slice || kind == reflect.Array:
		if kind == reflect.Slice {
			target.Set(reflect.MakeSlice(t, source.Len(), source.Len()))
		}
		for i := 0; i < source.Len() && !copier.hasFailed; i++ {
			copier.copyInto(target.Index(i), source.Index(i))
		}
	case kind == reflect.UnsafePointer:
		copier.hasFailed = true
	default:
		target.Set(source)
	}
}

// copyReferenced copies a pointer or a map, once for all that refer to it.
func (copier *stateCopier) copyReferenced(source reflect.Value) reflect.Value {
	if target, isCopied := copier.copies[referenceTo(source)]; isCopied {
		return target
	}
	if source.Kind() == reflect.Pointer {
		target := reflect.New(source.Type().Elem())
		copier.copyInto(target.Elem(), source.Elem())
		return target
	}
	target := reflect.MakeMap(source.Type())
	copier.copies[referenceTo(source)] = target
	for entries := source.MapRange(); entries.Next() && !copier.hasFailed; {
		target.SetMapIndex(copier.copyOf(entries.Key()), copier.copyOf(entries.Value()))
	}
	return target
}

func referenceTo(value reflect.Value) reference {
	return reference{value.Pointer(), value.Type()}
}

func addressable(value reflect.Value) reflect.Value {
	if value.CanAddr() {
		return value
	}
	result := reflect.New(value.Type()).Elem()
	result.Set(value)
	return result
}

// fieldOf gives full access to a field of an addressable struct, even an unexported one.
func fieldOf(value reflect.Value, index int) reflect.Value {
	field := value.Field(index)
	if field.CanSet() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}
