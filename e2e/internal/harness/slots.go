package harness

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// slots has the state of TakeSlot in this process.
var slots struct {
	sync.Mutex
	holders []string // the names of the tests that have their turn
	waiting int
}

// TakeSlot waits until fewer tests have hosts than -test.parallel allows, counted over all rooms of this run of go test. The
// test keeps its slot until it ends. Its further hosts, and those of its subtests, need none.
//
// The last test of a room that could wait goes on without a slot. Otherwise the waiting ones might keep the parallel
// subtests of those with a slot from ever starting.
func TakeSlot(t testing.TB) {
	t.Helper()
	slots.Lock()
	defer slots.Unlock()
	name := t.Name() + "/"
	if slices.ContainsFunc(slots.holders, func(holder string) bool { return strings.HasPrefix(name, holder) }) {
		return
	}
	limit := flag.Lookup("test.parallel").Value.(flag.Getter).Get().(int)
	began := time.Now()
	slot, err := freeSlot(limit)
	for slot == nil && err == nil && slots.waiting < limit-1 {
		slots.waiting++
		slots.Unlock()
		time.Sleep(50 * time.Millisecond)
		slots.Lock()
		slots.waiting--
		slot, err = freeSlot(limit)
	}
	NoError(t, err)
	t.Attr("waited", time.Since(began).String()) // the runner subtracts the wait from the test's time
	slots.holders = append(slots.holders, name)
	t.Cleanup(func() {
		slots.Lock()
		defer slots.Unlock()
		slots.holders = slices.DeleteFunc(slots.holders, func(holder string) bool { return holder == name })
		if slot != nil {
			NoError(t, slot.Close())
		}
	})
}

// freeSlot takes one of the run's slots, and returns nil if all are taken. A slot is the name of an abstract socket: only one
// process can have it, and it is free again however that process ends.
func freeSlot(limit int) (net.Listener, error) {
	for i := range limit {
		slot, err := net.Listen("unix", fmt.Sprintf("@golem-e2e-%s-slot-%d", os.Getenv(inNamespace), i))
		if !errors.Is(err, unix.EADDRINUSE) {
			return slot, err
		}
	}
	return nil, nil
}
