package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

func (a *app) fmtCommand() *cli.Command {
	return &cli.Command{
		Name: "fmt", Usage: "format scrolls", ArgsUsage: "[PATH… | -]",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "check", Usage: "change nothing; exit 1 if a file is not formatted"},
			&cli.BoolFlag{Name: "diff", Usage: "show the changes as a diff"},
			&cli.BoolFlag{Name: "recursive", Usage: "format the directories below, too"},
		},
		Action: a.format,
	}
}

func (a *app) format(_ context.Context, c *cli.Command) error {
	paths := c.Args().Slice()
	if len(paths) == 0 {
		paths = []string{"."}
	}
	if len(paths) == 1 && paths[0] == "-" {
		return a.formatStream(c.Bool("check"), c.Bool("diff"))
	}
	files, err := scrollFiles(paths, c.Bool("recursive"))
	if err != nil {
		return err
	}
	changed := false
	for _, file := range files { // a mistake in one does not keep the others from being laid out
		differs, wrong := a.formatFile(file, c.Bool("check"), c.Bool("diff"))
		err = errors.Join(err, wrong)
		changed = changed || differs
	}
	if err == nil && changed && c.Bool("check") {
		return exitCode(exitError)
	}
	return err
}

func (a *app) formatStream(check, diff bool) error {
	const name = "standard input"
	src, err := io.ReadAll(a.stdin)
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	next, err := scrolls.Format(src, name)
	if err != nil {
		return err
	}
	differs := !bytes.Equal(src, next)
	switch {
	case diff && differs:
		err = a.printDiff(name, src, next)
	case !diff && !check:
		_, err = a.out.Write(next)
	}
	if err == nil && check && differs {
		err = exitCode(exitError)
	}
	return err
}

// scrollFiles lists the .hcl files that paths name. Of a directory it takes those directly in it, or also those below.
func scrollFiles(paths []string, recursive bool) ([]string, error) {
	var files []string
	for _, path := range paths {
		st, err := os.Stat(path)
		if err != nil {
			return nil, fmt.Errorf("read scroll %s: %w", path, errors.Unwrap(err))
		}
		found := []string{path}
		if st.IsDir() {
			if found, err = filesIn(path, recursive); err != nil {
				return nil, err
			}
		}
		files = append(files, found...)
	}
	if len(files) == 0 {
		return nil, errors.New("fmt: there is no .hcl file here")
	}
	return files, nil
}

// filesIn lists a directory's scroll files and its inventory. It descends neither into hidden directories nor through links.
func filesIn(dir string, recursive bool) ([]string, error) {
	files, err := scrolls.Files(dir)
	if err != nil && !errors.Is(err, scrolls.ErrNoScroll) {
		return nil, err
	}
	entries, listed := os.ReadDir(dir)
	if listed != nil {
		return nil, fmt.Errorf("read scroll directory: %w", listed)
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if entry.Name() == scrolls.InventoryFile {
			files = append(files, path)
		} else if recursive && entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") {
			files = slices.DeleteFunc(files, func(file string) bool { return file == path }) // its name ends in .hcl
			below, err := filesIn(path, true)
			if err != nil && !errors.Is(err, scrolls.ErrNoScroll) {
				return nil, err
			}
			files = append(files, below...)
		}
	}
	if len(files) > 0 {
		return files, nil
	}
	return nil, err
}

func (a *app) formatFile(file string, check, diff bool) (bool, error) {
	src, next, err := scrolls.FormatFile(file)
	if err != nil || bytes.Equal(src, next) {
		return false, err
	}
	if diff {
		return true, a.printDiff(file, src, next)
	}
	if err = a.printer().Printf("%s\n", plan.Printable(file)); err == nil && !check {
		err = replace(file, next)
	}
	return true, err
}

func (a *app) printDiff(name string, src, next []byte) error {
	return a.printer().Printf("%s", udiff.Unified(name, name+" (formatted)", string(src), string(next)))
}

// replace writes a formatted scroll in one step, and keeps its mode and owner. If the path is a link, it writes the
// file that it leads to.
func replace(file string, data []byte) error {
	file, err := filepath.EvalSymlinks(file)
	if err != nil {
		return fmt.Errorf("write scroll: %w", err)
	}
	var st unix.Stat_t
	if err := unix.Stat(file, &st); err != nil {
		return fmt.Errorf("write scroll %s: %w", file, err)
	}
	err = host.ReplaceFile(file, ".fmt-*", func(tmp *os.File) error {
		_, err := tmp.Write(data)
		if int(st.Uid) != os.Geteuid() || int(st.Gid) != os.Getegid() {
			err = errors.Join(err, tmp.Chown(int(st.Uid), int(st.Gid)))
		}
		return errors.Join(err, tmp.Chmod(os.FileMode(st.Mode).Perm()), tmp.Sync())
	})
	if err != nil {
		return fmt.Errorf("write scroll: %w", err)
	}
	return nil
}
