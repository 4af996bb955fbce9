package mpcomm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// decodeJSON keeps the digits of numbers. It returns nil if the JSON is too deep for encoding/json.
func decodeJSON(data []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	decoder.Decode(&value)
	return value
}

// findDifference compares two decoded snapshots, and describes one difference, if there is any.
//
// As between replicas, the order of keys doesn't count, and null, [] and {} are equal. A new field that is
// empty is a default.
func findDifference(saved, restored any, at *valuePath) string {
	switch saved := saved.(type) {
	case map[string]any:
		if entries, isMap := restored.(map[string]any); isMap {
			return compareEntries(saved, entries, at)
		}
	case []any:
		if items, isSlice := restored.([]any); isSlice {
			return compareItems(saved, items, at)
		}
	default:
		if saved == restored || isSameFloat(saved, restored) {
			return ""
		}
	}
	if isEmptyJSON(saved) && isEmptyJSON(restored) {
		return ""
	}
	return at.String() + " has changed"
}

func compareEntries(saved, restored map[string]any, at *valuePath) string {
	for key, savedItem := range saved {
		item, isRestored := restored[key]
		if !isRestored {
			return at.item(key).String() + " is missing"
		}
		if difference := findDifference(savedItem, item, at.item(key)); difference != "" {
			return difference
		}
	}
	for key, item := range restored {
		if _, isSaved := saved[key]; !isSaved && !isEmptyJSON(item) {
			return at.item(key).String() + " is there although it wasn't saved"
		}
	}
	return ""
}

func compareItems(saved, restored []any, at *valuePath) string {
	if len(saved) != len(restored) {
		return fmt.Sprintf("%v has %d items instead of %d", at, len(restored), len(saved))
	}
	for i := range saved {
		if difference := findDifference(saved[i], restored[i], at.item(i)); difference != "" {
			return difference
		}
	}
	return ""
}

// isSameFloat ignores the notation of a number, since Python writes 1.0 where Go writes 1.
func isSameFloat(saved, restored any) bool {
	first, _ := saved.(json.Number)
	second, _ := restored.(json.Number)
	x, firstErr := first.Float64()
	y, secondErr := second.Float64()
	return firstErr == nil && secondErr == nil && x == y && strings.ContainsAny(string(first+second), ".eE")
}

func isEmptyJSON(value any) bool {
	entries, isMap := value.(map[string]any)
	items, isSlice := value.([]any)
	return value == nil || isMap && len(entries) == 0 || isSlice && len(items) == 0
}
