package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/port"
)

// A program is one run of `golem restic`.
type program struct {
	host     *host.Host
	world    *port.World // without a journal
	out      *output
	settings settings
	restic   *restic.Client
	state    *folder
	mounts   files.Mounts

	snapshots          series.List // set by readSnapshots
	hasDamagedSnapshot bool
	metas              map[string]*folder // the results of fetchMeta
}

// Run runs a command like "restore latest paths", whose arguments the caller has counted. Errors are whole sentences with
// the next step, because `golem status` and the report of an apply quote them.
func Run(ctx context.Context, h *host.Host, version string, args []string, stdin, stdout, stderr *os.File) (err error) {
	if h.UID != 0 || !h.Booted {
		return failf("Run this as root, and without --root.")
	}
	switch args[0] { // these run before the module has written its settings
	case "install":
		return install(version)
	case "is-installed":
		return checkInstalled(version)
	}
	p := &program{host: h, world: port.NewWorld(h, nil), out: newOutput(stdout, h.Waits), metas: map[string]*folder{}}
	defer p.world.Close()
	defer p.out.clear()
	if p.settings, p.restic, err = readSettings(h); err != nil {
		return err
	}
	if args[0] == "restic" {
		return runInteractively(ctx, p.restic.Interactive(args[1:]), stdin, stdout, stderr)
	}
	h.Running = "" // that lock belongs to the apply that may have started this program
	syscall.Umask(0o077)
	if err := errors.Join(os.Chdir("/"), p.readHost()); err != nil {
		return err
	}
	return p.dispatch(ctx, args[0], args[1:])
}

func (p *program) dispatch(ctx context.Context, command string, args []string) error {
	switch command {
	case "list":
		return p.list(ctx)
	case "check":
		return p.check(ctx)
	case "uncovered":
		return p.printUncovered(ctx)
	case "key":
		return p.printKey(ctx, args)
	case "open":
		return p.openRepository(ctx, inputsFromEnvironment())
	case "has-joined":
		return p.checkJoined(ctx, inputsFromEnvironment())
	case "close": // the rest of the state outlasts the module, so that a later apply continues the series
		return errors.Join(os.RemoveAll(restic.CacheDir), p.state.remove(readOnlyFile, inputsFile))
	case "start-stopped":
		return p.startUnits(ctx, p.state, "--no-block")
	case "unfill":
		return p.unfill(ctx, args[0])
	}
	if err := p.lock(ctx); err != nil {
		return err
	}
	switch command {
	case "run":
		return p.backUp(ctx, len(args) > 0)
	case "accept":
		return p.accept(args)
	case "expire":
		return p.expireByHand(ctx)
	case "restore":
		return p.restoreByHand(ctx, args[0], args[1:])
	case "skip":
		return p.skip(ctx, args[0])
	case "take-over":
		return p.takeOverByHand(ctx)
	case "accept-key":
		return p.state.remove(fingerprintFile)
	case "join":
		return p.join(ctx, inputsFromEnvironment())
	case "fill":
		return p.fill(ctx, args[0])
	}
	return failf("There is no command %s. See: golem-restic help", command)
}

// runInteractively passes a signal on to restic, which then removes its lock.
func runInteractively(ctx context.Context, cmd *exec.Cmd, stdin, stdout, stderr *os.File) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(os.Interrupt) })() // it fails only if restic has ended
	return cmd.Wait()
}

// A failure is an error of one or more whole sentences.
type failure string

func (f failure) Error() string { return string(f) }

func failf(format string, args ...any) error { return failure(fmt.Sprintf(format, args...)) }

// causeOf returns an error's text as a part of a sentence. Of a failed program, it quotes the line that explains the failure.
func causeOf(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*host.CommandError](err); ok && strings.HasPrefix(text, "run ") && failed.Message != "" {
		text = cmp.Or(host.CauseLine(host.LastLines(failed.Message)), text)
	}
	text = strings.TrimSuffix(strings.Join(strings.Fields(text), " "), ".")
	if strings.Contains(strings.ToLower(text), "no space left") && !strings.Contains(text, "is full") {
		return "a disk is full (" + text + ")"
	}
	return text
}
