package reconcilers_test

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"golem/reconcilers/accounts"
	"golem/reconcilers/internal/system/passwd"
	"golem/reconcilers/internal/system/systemd"
	"golem/reconcilers/units"
)

func TestMovedErrorTypesStillMatchUnderTheirOldNames(t *testing.T) {
	err := fmt.Errorf("apply: %w", errors.Join(
		&systemd.Error{Verb: "start", Unit: "web.service", Err: errors.New("it failed")}, &passwd.UnreadableError{Err: fs.ErrPermission}))
	if broken, ok := errors.AsType[*units.Error](err); !ok || broken.Error() != "start web.service: it failed" {
		t.Errorf("as a *units.Error: %v", broken)
	}
	if unreadable, ok := errors.AsType[*accounts.UnreadableError](err); !ok || !errors.Is(unreadable, fs.ErrPermission) {
		t.Errorf("as a *accounts.UnreadableError: %v", unreadable)
	}
	if errors.As(err, new(*accounts.InUseError)) {
		t.Error("it is found as an error that it is not")
	}
}
