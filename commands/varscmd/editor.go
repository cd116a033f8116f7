package varscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golem/commands/ui"
	"golem/internal/bounded"
	"golem/internal/phrases"
)

// A workCopy is the clear text of a file, in a private directory in memory.
type workCopy struct {
	memoryDir string // holds the private directory
	path      string
	cleaner   *exec.Cmd
	keepAlive io.Closer // the cleaner's input
}

// newWorkCopy writes text to a file with the given base name. The caller must call remove.
func newWorkCopy(base string, text []byte) (*workCopy, error) {
	for _, memoryDir := range memoryDirs() {
		dir, err := os.MkdirTemp(memoryDir, "golem-vars-")
		if err != nil { // after su, the runtime directory is another user's
			continue
		}
		w := &workCopy{memoryDir: memoryDir, path: filepath.Join(dir, base)}
		if err := w.startCleaner(); err != nil {
			return nil, errors.Join(fmt.Errorf("start sh: %w", err), os.Remove(dir))
		}
		if err := os.WriteFile(w.path, text, 0o600); err != nil {
			return nil, errors.Join(fmt.Errorf("copy the text for the editor: %w", err), w.remove())
		}
		return w, nil
	}
	return nil, phrases.WithHint("copy the text for the editor: there is no directory in memory, and golem writes no clear text to a disk",
		"set XDG_RUNTIME_DIR to a directory on a tmpfs or a RAM disk")
}

// startCleaner starts a process that deletes the private directory when its input ends, so also if golem is killed.
func (w *workCopy) startCleaner() (err error) {
	w.cleaner = exec.Command("sh", "-c", `trap '' HUP INT TERM; read -r line; rm -rf "$0"`, filepath.Dir(w.path))
	w.cleaner.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if w.keepAlive, err = w.cleaner.StdinPipe(); err != nil {
		return err
	}
	return w.cleaner.Start()
}

func (w *workCopy) remove() error {
	dir := filepath.Dir(w.path)
	err := os.RemoveAll(dir)
	w.keepAlive.Close()
	if cleanErr := w.cleaner.Wait(); err != nil && cleanErr != nil {
		return phrases.WrapWithHint(fmt.Errorf("delete the clear text: %w", err), "delete "+dir)
	}
	return nil
}

// read returns the text, which is empty if the editor has deleted the file.
func (w *workCopy) read() ([]byte, error) {
	text, err := bounded.ReadFile(w.path, maxFileSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the edited text: %w", err)
	}
	return text, nil
}

// edit runs the user's editor on the copy. If ctx is cancelled, it ends the editor. At a terminal, Ctrl-C belongs to the
// editor, as in git, and cancels ctx no more.
func (w *workCopy) edit(ctx context.Context, u *ui.UI) error {
	editor := cmp.Or(strings.TrimSpace(os.Getenv("VISUAL")), strings.TrimSpace(os.Getenv("EDITOR")), defaultEditor())
	args := append(append([]string{"-c", "exec " + editor + ` "$@"`, "sh"}, vimFlags(editor)...), w.path)
	cmd := exec.CommandContext(ctx, "sh", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = u.Stdin, u.Stdout, u.Stderr
	env, err := vimEnv(filepath.Dir(w.path))
	if err != nil {
		return fmt.Errorf("prepare the editor: %w", err)
	}
	cmd.Env = append(append(os.Environ(), env...), "TMPDIR="+filepath.Dir(w.path))
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, 2*time.Second
	if err = cmd.Start(); err == nil {
		if ui.IsTerminal(u.Stdin) {
			signal.Ignore(syscall.SIGINT, syscall.SIGQUIT)
		}
		err = cmd.Wait()
	}
	if ctx.Err() != nil || err == nil {
		return ctx.Err()
	}
	return phrases.WrapWithHint(fmt.Errorf("run the editor %s: %w", editor, err), "set VISUAL or EDITOR to use another editor")
}

func defaultEditor() string {
	if _, err := exec.LookPath("editor"); err == nil {
		return "editor"
	}
	return "vi"
}
