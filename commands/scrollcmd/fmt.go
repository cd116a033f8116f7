package scrollcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"golem/commands/command"
	"golem/internal/bounded"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

type fmtOptions struct{ check, diff, recursive bool }

// FmtCommand defines golem fmt.
func FmtCommand() *command.Spec {
	var opts fmtOptions
	return &command.Spec{
		Name: "fmt", Usage: "format scrolls", ArgsUsage: "[PATH… | -]",
		Flags: []cli.Flag{
			command.BoolFlag(&opts.check, "check", "change nothing; exit 1 if a file is not formatted"),
			command.BoolFlag(&opts.diff, "diff", "show the changes as a diff"),
			command.BoolFlag(&opts.recursive, "recursive", "format the directories below, too"),
		},
		NoHost: true, Run: opts.run,
	}
}

func (opts *fmtOptions) run(_ context.Context, env *command.Env) error {
	paths := env.Args.Slice()
	if len(paths) == 0 {
		paths = []string{"."}
	}
	if len(paths) == 1 && paths[0] == "-" {
		return opts.formatStdin(env)
	}
	files, err := scrollFiles(paths, opts.recursive)
	if err != nil {
		return err
	}
	changed := false
	for _, file := range files { // an error in one file does not stop the others
		differs, fileErr := opts.formatFile(env, file)
		err = errors.Join(err, fileErr)
		changed = changed || differs
	}
	if err == nil && changed && opts.check {
		return command.ExitFailure
	}
	return err
}

func (opts *fmtOptions) formatStdin(env *command.Env) error {
	const name = "standard input"
	src, err := bounded.ReadAll(env.UI.Stdin, scrolls.MaxSourceFile)
	if err != nil {
		return phrases.WrapWithHint(fmt.Errorf("read %s: %w", name, err), "pass one file of a scroll, through a pipe or with < FILE")
	}
	formatted, err := scrolls.Format(src, name)
	if err != nil {
		return err
	}
	differs := !bytes.Equal(src, formatted)
	switch {
	case opts.diff && differs:
		err = printDiff(env, name, src, formatted)
	case !opts.diff && !opts.check:
		_, err = env.UI.Stdout.Write(formatted)
	}
	if err == nil && opts.check && differs {
		err = command.ExitFailure
	}
	return err
}

// scrollFiles expands paths to a list of files, replacing each directory by its .hcl files.
func scrollFiles(paths []string, recursive bool) ([]string, error) {
	var files []string
	for _, path := range paths {
		st, err := os.Stat(path)
		if err != nil {
			return nil, fmt.Errorf("read scroll %s: %w", path, errors.Unwrap(err))
		}
		found := []string{path}
		if st.IsDir() {
			if found, err = hclFilesIn(path, recursive); err != nil {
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

// hclFilesIn lists a directory's scroll files and its inventory. Recursion skips hidden directories and symlinks.
func hclFilesIn(dir string, recursive bool) ([]string, error) {
	files, err := scrolls.Files(dir)
	if err != nil && !errors.Is(err, scrolls.ErrNoScroll) {
		return nil, err
	}
	entries, readErr := os.ReadDir(dir)
	if readErr != nil {
		return nil, fmt.Errorf("read scroll directory: %w", readErr)
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if entry.Name() == scrolls.InventoryFile {
			files = append(files, path)
		} else if recursive && entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") {
			files = slices.DeleteFunc(files, func(file string) bool { return file == path }) // a directory named *.hcl
			below, err := hclFilesIn(path, true)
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

func (opts *fmtOptions) formatFile(env *command.Env, file string) (bool, error) {
	src, formatted, err := scrolls.FormatFile(file)
	if err != nil || bytes.Equal(src, formatted) {
		return false, err
	}
	if opts.diff {
		return true, printDiff(env, file, src, formatted)
	}
	if err = env.UI.Printer().Printf("%s\n", plan.Printable(file)); err == nil && !opts.check {
		err = replaceFile(file, formatted)
	}
	return true, err
}

func printDiff(env *command.Env, name string, src, formatted []byte) error {
	return env.UI.Printer().Printf("%s", udiff.Unified(name, name+" (formatted)", string(src), string(formatted)))
}

// replaceFile atomically replaces a file's content, and keeps its mode and owner. It follows symbolic links.
func replaceFile(file string, data []byte) error {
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
