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

// newOrigin names a new run. Its id holds its time, so that the runs of many hosts have one order, whatever their clocks say.
func newOrigin() state.Origin {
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

// RunTime returns when a run with an id began, by the clock of the machine that it was started on.
func RunTime(id string) (time.Time, bool) {
	parsed, err := uuid.Parse(id)
	if err != nil {
		return time.Time{}, false
	}
	return time.Unix(parsed.Time().UnixTime()), true
}

// once returns the value of a key in one of the fleet's tables. Only the first host that needs it reads it.
func once[T any](f *Fleet, table *map[string]func() T, key string, read func() T) T {
	f.mu.Lock()
	if *table == nil {
		*table = map[string]func() T{}
	}
	if (*table)[key] == nil {
		(*table)[key] = sync.OnceValue(read)
	}
	value := (*table)[key]
	f.mu.Unlock()
	return value()
}
