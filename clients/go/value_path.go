package mpcomm

import (
	"fmt"
	"strings"
)

// valuePath is the place of a value in a snapshot. Nil stands for the whole state.
type valuePath struct {
	parent *valuePath
	format string
	step   any
}

func (at *valuePath) field(name string) *valuePath { return &valuePath{at, ".%s", name} }
func (at *valuePath) item(key any) *valuePath      { return &valuePath{at, "[%#v]", key} }
func (at *valuePath) everyItem() *valuePath        { return &valuePath{at, "[%s]", "*"} }

func (at *valuePath) isOutermostItem() bool {
	return at != nil && at.parent == nil && at.format[0] == '['
}

func (at *valuePath) String() string {
	var text strings.Builder
	at.writeTo(&text)
	return text.String()
}

func (at *valuePath) writeTo(text *strings.Builder) {
	if at == nil {
		text.WriteString("state")
		return
	}
	at.parent.writeTo(text)
	fmt.Fprintf(text, at.format, at.step)
}
