package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The kinds of error, for [errors.Is]. Only after ErrInDoubt may a write have taken effect. The page of the libraries
// says what each means. A call whose context has ended returns that context's error, wrapped in ErrInDoubt if so.
var (
	ErrNotFound        = errors.New("the key is absent")
	ErrConditionFailed = errors.New("the key is not as expected")
	ErrInvalid         = errors.New("invalid request")
	ErrDenied          = errors.New("access denied")
	ErrReadOnly        = errors.New("read-only")
	ErrWrongValue      = errors.New("wrong value")
	ErrUnavailable     = errors.New("unavailable")
	ErrInDoubt         = errors.New("the write may have taken effect")
	ErrConflict        = errors.New("conflict")
	ErrLocked          = errors.New("the lock is not free")
	ErrLockLost        = errors.New("the lock is lost")
	ErrClaimLost       = errors.New("the job's claim is lost")
	ErrViewLost        = errors.New("the view is lost")
	ErrDiskFull        = errors.New("disk full")
	ErrCorrupt         = errors.New("corrupt data")
	ErrClosed          = errors.New("the client is closed")
)

var rejections = map[string]error{
	"unauthenticated": ErrDenied,
	"denied":          ErrDenied,
	"wrong_value":     ErrWrongValue,
	"view_lost":       ErrViewLost,
	"disk_full":       ErrDiskFull,
	"corrupt":         ErrCorrupt,
}

func failure(kind error, format string, arguments ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{kind}, arguments...)...)
}

// rejection is the error for a store's final rejection.
func (p *problem) rejection() error {
	if p.Site != "" {
		return failure(ErrReadOnly, "%s", p.Detail)
	}
	return failure(cmp.Or(rejections[p.Kind], ErrInvalid), "%s", strings.TrimPrefix(p.Detail, "access denied: "))
}

func isAny(err error, kinds ...error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

func isOutage(err error) bool {
	return isAny(err, ErrUnavailable, ErrInDoubt, ErrReadOnly)
}

// isRejection tells whether the cause concerns only some keys, and may last for days.
func isRejection(err error) bool {
	return isAny(err, ErrDiskFull, ErrCorrupt)
}
