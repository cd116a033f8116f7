package fleet

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/user"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"golem/reconcilers/host"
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

// runTime returns when a run with an id began, by the clock of the machine that it was started on.
func runTime(id string) (time.Time, bool) {
	parsed, err := uuid.Parse(id)
	if err != nil {
		return time.Time{}, false
	}
	return time.Unix(parsed.Time().UnixTime()), true
}

// commitOf returns the commit that a directory has checked out, once for all hosts.
func (f *Fleet) commitOf(ctx context.Context, dir string) string {
	return f.once(&f.commits, dir, func() string { return readCommit(ctx, dir) })
}

// once returns the value of a key in one of the fleet's tables. Only the first host that needs it reads it.
func (f *Fleet) once(table *map[string]func() string, key string, read func() string) string {
	f.mu.Lock()
	if *table == nil {
		*table = map[string]func() string{}
	}
	if (*table)[key] == nil {
		(*table)[key] = sync.OnceValue(read)
	}
	value := (*table)[key]
	f.mu.Unlock()
	return value()
}

// gitTime limits git, whose answer a run can do without.
const gitTime = 10 * time.Second

// readCommit returns "" if git is not installed, or knows of no commit there.
func readCommit(ctx context.Context, dir string) string {
	status, err := runHere(ctx, host.Command{
		Argv: []string{"git", "--no-optional-locks", "-C", dir, "status", "--porcelain=v2", "--branch"}, Timeout: gitTime,
	})
	commit, dirty := "", ""
	for line := range strings.Lines(string(status.Stdout)) {
		if id, ok := strings.CutPrefix(line, "# branch.oid "); ok {
			commit = strings.TrimSpace(id)
		} else if !strings.HasPrefix(line, "#") {
			dirty = "-dirty"
		}
	}
	if err != nil || commit == "" || commit == "(initial)" {
		return ""
	}
	return commit + dirty
}
