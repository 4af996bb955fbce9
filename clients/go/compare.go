package mpcomm

import (
	"encoding/json"
	"fmt"
	"sort"
	"strings"
	"unicode/utf8"
)

// differenceKind is a kind of difference. Its value is the cure.
type differenceKind string

const (
	kindValue    differenceKind = "Make Restore replace the whole state with what was saved"
	kindLeftover differenceKind = "Make Restore decode into a new value, since json.Unmarshal merges"
	kindHidden   differenceKind = "JSON skips unexported fields: export it, rebuild it in Restore, " +
		"or tag it `json:\"-\"` if it is local to this process"
	kindType     differenceKind = "Use a concrete type, or convert it back in Restore"
	kindEncoding differenceKind = "JSON replaces invalid UTF-8: use []byte, or encode it"
	kindOrder    differenceKind = "Replicas can't be compared until you sort the slice, or add a Digest method"
	kindUnstable differenceKind = "Replicas can't be compared until you leave it out, or add a Digest method"
)

type difference struct {
	kind        differenceKind
	path, cause string
}

func (d difference) String() string {
	return fmt.Sprintf("state%s %s. %s", d.path, d.cause, d.kind)
}

// compareImages returns the differences, with paths that are relative to these images.
func compareImages(saved, restored any) []difference {
	if old, now, ok := bothAs[structImage](saved, restored); ok && old != nil && now != nil {
		return compareEntries(old, now, ".%s")
	}
	if old, now, ok := bothAs[map[string]any](saved, restored); ok {
		return compareEntries(old, now, "[%q]")
	}
	if old, now, ok := bothAs[[]any](saved, restored); ok {
		return compareItems(old, now)
	}
	if old, now, ok := bothAs[hiddenImage](saved, restored); ok {
		if len(withoutKind(compareImages(old.content, now.content), kindOrder)) == 0 {
			return nil
		}
		return []difference{{kindHidden, "", "isn't restored"}}
	}
	if old, now, ok := bothAs[typedImage](saved, restored); ok {
		if saved != nil && restored != nil && old.typeName != now.typeName {
			return []difference{{kindType, "", "changes from " + old.typeName + " to " + now.typeName}}
		}
		return compareImages(old.content, now.content)
	}
	if saved == restored || unorderedText(saved) == unorderedText(restored) {
		return nil
	}
	cause := fmt.Sprintf("changes from %.60s to %.60s", unorderedText(saved), unorderedText(restored))
	return []difference{{kindOfLoss(saved), "", cause}}
}

// bothAs converts two images to a type, of which nil counts as the empty value.
func bothAs[T any](a, b any) (T, T, bool) {
	first, isFirst := a.(T)
	second, isSecond := b.(T)
	return first, second, (isFirst || a == nil) && (isSecond || b == nil)
}

func compareEntries(saved, restored map[string]any, pathFormat string) (found []difference) {
	for key, item := range saved {
		other, isRestored := restored[key]
		if !isRestored {
			found = append(found, difference{kindOfLoss(key), fmt.Sprintf(pathFormat, key), "is lost"})
			continue
		}
		for _, d := range compareImages(item, other) {
			found = append(found, difference{d.kind, fmt.Sprintf(pathFormat, key) + d.path, d.cause})
		}
	}
	for key := range restored {
		if _, isSaved := saved[key]; !isSaved {
			found = append(found, difference{kindLeftover, fmt.Sprintf(pathFormat, key), "is left over: it wasn't saved"})
		}
	}
	return found
}

func compareItems(saved, restored []any) (found []difference) {
	if len(saved) != len(restored) {
		kind := kindValue
		if len(restored) > len(saved) {
			kind = kindLeftover
		}
		return []difference{{kind, "", fmt.Sprintf("changes from %d to %d items", len(saved), len(restored))}}
	}
	for i := range saved {
		for _, d := range compareImages(saved[i], restored[i]) {
			found = append(found, difference{d.kind, fmt.Sprintf("[%d]%s", i, d.path), d.cause})
		}
	}
	if len(withoutKind(found, kindOrder)) > 0 && unorderedText(saved) == unorderedText(restored) {
		return []difference{{kindOrder, "", "changes its order"}}
	}
	return found
}

func kindOfLoss(saved any) differenceKind {
	if text, isText := saved.(string); isText && !utf8.ValidString(text) {
		return kindEncoding
	}
	return kindValue
}

func withoutKind(found []difference, kind differenceKind) (others []difference) {
	for _, d := range found {
		if d.kind != kind {
			others = append(others, d)
		}
	}
	return others
}

// unorderedText returns a text that depends neither on the order of slices nor on how numbers are written.
func unorderedText(image any) string {
	var parts []string
	switch image := image.(type) {
	case nil:
	// It equals an empty map or slice.
	case []any:
		for _, item := range image {
			parts = append(parts, unorderedText(item))
		}
	case map[string]any:
		for key, item := range image {
			parts = append(parts, fmt.Sprintf("%q:%s", key, unorderedText(item)))
		}
	case structImage:
		return "struct" + unorderedText(map[string]any(image))
	case hiddenImage:
		return unorderedText(image.content)
	case typedImage:
		return image.typeName + " " + unorderedText(image.content)
	case json.Number:
		if number, err := image.Float64(); err == nil && strings.ContainsAny(string(image), ".eE") {
			encoded, _ := json.Marshal(number) // Python writes 1.0 where Go writes 1.
			return string(encoded)
		}
		return string(image)
	default:
		return fmt.Sprintf("%#v", image)
	}
	sort.Strings(parts)
	return "{" + strings.Join(parts, ",") + "}"
}
