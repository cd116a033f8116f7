package fleet

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"sync"
	"time"

	"github.com/google/uuid"

	"golem/state"
)

// NewOrigin identifies a new run and its user. The ID is a UUIDv7, whose timestamp orders runs across hosts regardless
// of their clocks.
func NewOrigin() state.Origin {
	name := cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("USER"))
	if me, err := user.Current(); err == nil && (name == "" || me.Uid != "0") {
		name = me.Username
	}
	return state.Origin{
		Run: uuid.Must(uuid.NewV7()).String(), // crypto/rand does not fail
		By:  cmp.Or(name, fmt.Sprint(os.Getuid())) + "@" + machineName(),
	}
}

var machineName = sync.OnceValue(func() string {
	name, _ := os.Hostname()
	return cmp.Or(name, "localhost")
})

// RunStartTime extracts the start time from a run's ID. The time is from the clock of the machine that started the run.
func RunStartTime(id string) (time.Time, bool) {
	parsed, err := uuid.Parse(id)
	if err != nil {
		return time.Time{}, false
	}
	return time.Unix(parsed.Time().UnixTime()), true
}

// memoize returns the value cached in table under key, calling read() on first use. It is safe for concurrent use.
func memoize[T any](table *sync.Map, key string, read func() T) T {
	value, _ := table.LoadOrStore(key, sync.OnceValue(read))
	return value.(func() T)()
}
