package room

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestADirectoryThatDoesNotExistYetHasTheRoomOfItsParent(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "not", "yet")
	if err := Check(dir, 1<<60); !IsLacking(err) {
		t.Errorf("an exabyte fits: %v", err)
	}
	if err := Check(dir, -Reserve); err != nil {
		t.Errorf("nothing does not fit: %v", err)
	}
}

func TestWorkIsCancelledAtTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := 0
		fillsUp := func() error {
			if checks++; checks > 3 {
				return &Error{Dir: "/var"}
			}
			return nil
		}
		err := watch(t.Context(), "/var", fillsUp, func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		if !IsLacking(err) || errors.Is(err, context.Canceled) {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestOnlyAFullDiskIsALackOfRoom(t *testing.T) {
	for cause, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EIO: false} {
		err := watch(t.Context(), "/var", func() error { return nil }, func(context.Context) error { return fmt.Errorf("write: %w", cause) })
		if err == nil || IsLacking(err) != want {
			t.Errorf("%v became %v", cause, err)
		}
	}
}
