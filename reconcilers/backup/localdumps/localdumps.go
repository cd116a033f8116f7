// Package localdumps is the program behind dump.sh and restore.sh of the modules postgresql and mariadb. It dumps and loads
// with package databases, as `golem restic` does.
//
// The scripts' command lines and the files' names and formats are released. Errors are whole sentences, as in package backup.
package localdumps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
)

// A failure is an error of one or more whole sentences.
type failure string

func (f failure) Error() string { return string(f) }

func failf(format string, args ...any) error { return failure(fmt.Sprintf(format, args...)) }

func causeOf(err error) string { return strings.TrimSuffix(err.Error(), ".") }

func extensionOf(engine string) string {
	return map[string]string{"postgresql": ".dump", "mariadb": ".sql.gz"}[engine]
}

// Dump runs "dump.sh DATABASE DIRECTORY KEEP [TABLE...]". Each TABLE may change during the dump.
func Dump(ctx context.Context, h *host.Host, engine string, args []string, out io.Writer) error {
	if len(args) < 3 {
		return failf("usage: dump.sh DATABASE DIRECTORY KEEP [TABLE...]")
	}
	request, dir := database.Dump{Name: args[0], Compress: true, Accepted: args[3:]}, dumpsDir{path: args[1], extension: extensionOf(engine)}
	keep, err := strconv.Atoi(args[2])
	if err != nil || keep < 1 {
		return failf("KEEP is the number of dumps to keep, from 1, and not %q.", args[2])
	}
	lock, err := database.Lock(ctx, h, dir.path)
	if err != nil {
		return failf("No dump was made: %s.", causeOf(err))
	}
	defer lock.Close()
	w := port.NewWorld(h, nil)
	defer w.Close()
	var dumped database.Dumped
	err = dir.writeUnfinished(func(f *os.File) (err error) {
		dumped, err = database.DefaultServer(ctx, w, engine).Dump(ctx, request, f)
		return err
	})
	if ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		return failf("No dump was made: %s.", causeOf(err))
	}
	fault, warnings := dumped.Describe(request.Name, request.Accepted)
	for _, warning := range warnings {
		fmt.Fprintln(out, "Warning:", warning)
	}
	file, err := dir.keep(time.Now(), fault == "", keep)
	if err == nil && fault != "" {
		return failf("%s It is saved as %s, and no whole dump was deleted. If that table may lack its rows, name it in the input changing_tables.", fault, file)
	}
	return err
}

// A dumpsDir is the directory with the dumps of one database.
type dumpsDir struct{ path, extension string }

func (d dumpsDir) unfinished() string { return filepath.Join(d.path, "unfinished") }

// writeUnfinished writes the next dump, and removes it after an error.
func (d dumpsDir) writeUnfinished(write func(*os.File) error) error {
	f, err := os.OpenFile(d.unfinished(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

// dumpName's groups are the mark of a partial dump, and the extension.
var dumpName = pattern.Of(`^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{6}Z(\.partial)?(\..*)$`)

const nameLayout = "2006-01-02T150405Z"

// nextName returns the name for a new dump. Names count whole seconds, so a dump takes the second after the newest one if
// necessary. A name far ahead comes from a wrong clock, and does not count.
func (d dumpsDir) nextName(now time.Time, isWhole bool, entries []os.DirEntry) string {
	at := now.UTC().Truncate(time.Second)
	for _, e := range entries { // they are sorted
		taken, err := time.Parse(nameLayout, strings.Split(e.Name(), ".")[0])
		if err == nil && !taken.Before(at) && taken.Sub(at) < time.Hour {
			at = taken.Add(time.Second)
		}
	}
	if !isWhole {
		return at.Format(nameLayout) + ".partial" + d.extension
	}
	return at.Format(nameLayout) + d.extension
}

// keep gives the unfinished dump its name, and deletes all but the newest count dumps of its sort. A whole dump also
// replaces the partial ones. The new dump stays, even if the clock was set back.
func (d dumpsDir) keep(now time.Time, isWhole bool, count int) (file string, err error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return "", err
	}
	file = filepath.Join(d.path, d.nextName(now, isWhole, entries))
	if err := os.Rename(d.unfinished(), file); err != nil {
		return "", err
	}
	if err := host.SyncDir(d.path); err != nil {
		return "", err
	}
	kept := 1
	for _, e := range slices.Backward(entries) {
		found := dumpName().FindStringSubmatch(e.Name())
		if found == nil || found[2] != d.extension {
			continue
		}
		switch isOldWhole := found[1] == ""; {
		case isOldWhole && !isWhole:
		case isOldWhole == isWhole && kept < count:
			kept++
		default:
			err = errors.Join(err, os.Remove(filepath.Join(d.path, e.Name())))
		}
	}
	return file, err
}
