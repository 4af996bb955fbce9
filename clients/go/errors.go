package mpcomm

import (
	"errors"
	"fmt"
	"os"
)

// RefusedError is what Call returns if Apply has returned an error for a request with an ID. Only the
// error's text is kept.
type RefusedError string

func (err RefusedError) Error() string { return string(err) }

// ErrIDReused means that the ID belongs to a different request, so this one wasn't applied.
var ErrIDReused = errors.New("this ID was used for a different request")

// ErrResultUnknown means that the request, or one with its ID, was applied, but this program doesn't have
// the result.
var ErrResultUnknown = errors.New("applied, with an unknown result")

// ErrOutcomeUnknown no longer occurs.
var ErrOutcomeUnknown = errors.New("the call waited too long: only a retry may have been applied")

// ErrLeft is what Do, Read, Wait and WaitReady return after this member has left in good order.
var ErrLeft = errors.New("this member has left the group")

func warnf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "mpcomm: warning: "+format+"\n", args...)
}
