package backup

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/selfcopy"
	"golem/reconcilers/port"
)

// A system is all that a command reaches outside this package. Tests give it a temporary root, and simulate the rest.
type system struct {
	host     *host.Host
	rooted   *host.Host  // has the root of dirs, where it reads the packages and processes; on a real host, it is host
	world    *port.World // without a journal
	dirs     *dirs
	out      *output
	settings settings
	inputs   inputs
	restic   resticClient
	units    unitManager
	servers  serverFinder

	// runCommand sets these for a command that needs the lock. They last while the command gives way to a run.
	lock      *interlock.Lock
	firstPass *firstPass
}

// Run runs a command like "restore latest paths", whose arguments the caller has counted. Errors are whole sentences with
// the next step, because `golem status` and the report of an apply quote them.
func Run(ctx context.Context, h *host.Host, version string, args []string, stdin, stdout, stderr *os.File) error {
	if h.UID != 0 || !h.Booted {
		return failf("Run this as root, and without --root.")
	}
	switch args[0] { // these run before the module has written its settings
	case "install":
		return selfcopy.For("restic", version).Install()
	case "is-installed":
		return selfcopy.For("restic", version).Check()
	case "migrate-again": // the application's host may have no backup
		return migrateAgain(dirsBelow("/"), newOutput(stdout, nil))
	}
	dirs := dirsBelow("/")
	settings, client, err := readSettings(h, dirs)
	if err != nil {
		return err
	}
	if args[0] == "restic" {
		return runInteractively(ctx, client.Interactive(args[1:]), stdin, stdout, stderr)
	}
	h.Running = "" // that lock belongs to the apply that may have started this program
	syscall.Umask(0o077)
	if err := os.Chdir("/"); err != nil {
		return err
	}
	world, out := port.NewWorld(h, nil), newOutput(stdout, h.Waits)
	defer world.Close()
	defer out.clear()
	defer func() {
		if err := client.Close(ctx); err != nil {
			out.sayf("restic's lock stays until the next backup: %s.", causeOf(err))
		}
	}()
	return runCommand(ctx, system{
		host: h, rooted: h, world: world, dirs: dirs, out: out, settings: settings, inputs: inputsFromEnvironment(),
		restic: client, units: hostunits.ForBackup(world, settings.journal()), servers: hostServers(world),
	}, args[0], args[1:])
}

// runCommand takes the lock if the command needs it, and runs the command.
func runCommand(ctx context.Context, sys system, command string, args []string) error {
	if command == "unfill" && !hasJobFor(sys.dirs, args[0]) {
		return nil // without waiting for a running backup
	}
	if !needsLock(command) {
		return dispatch(ctx, sys, command, args)
	}
	sys.firstPass = &firstPass{root: sys.dirs.root}
	return withLock(ctx, sys, command == "restore", func(lock *interlock.Lock) error {
		sys.lock = lock
		return dispatch(ctx, sys, command, args)
	})
}

// dispatch passes a command to the part that does its job.
func dispatch(ctx context.Context, sys system, command string, args []string) error {
	p, err := newParts(sys)
	if err != nil {
		return err
	}
	if command == "run" || command == "restore" {
		if err := refuseDuringMove(sys); err != nil {
			return err
		}
	}
	switch command {
	case "run":
		return errors.Join(clearKilledVerification(p.dumpLog), p.backup(len(args) > 0).run(ctx))
	case "start-stopped":
		if interlock.Look(p.dirs.state).IsInPhase { // another backup has stopped the units, and starts them itself
			return nil
		}
		return errors.Join(p.stopper(p.state.folder).start(ctx, "--no-block"), clearKilledVerification(p.dumpLog))
	case "accept":
		return accept(p.state, p.dumpLog, args)
	case "expire":
		return p.maintenance().expireByHand(ctx)
	case "verify":
		return p.verifier().verify(ctx, args)
	case "verify-if-due":
		return p.verifier().verifyIfDue(ctx)

	case "list":
		return p.repository.list(ctx, p.out)
	case "check":
		return errors.Join(p.checker().check(ctx), checkDumps(p.dumpLog))
	case "uncovered":
		return p.checker().printUncovered(ctx)

	case "restore":
		return p.replacer().restoreByHand(ctx, args[0], args[1:])
	case "fill":
		return p.filler().fill(ctx, args[0])
	case "unfill":
		return p.jobs.unfill(args[0])
	case "skip":
		return p.filler().skip(ctx, args[0])

	case "open":
		return p.joiner().openRepository(ctx, p.inputs)
	case "join":
		return p.joiner().join(ctx, p.inputs)
	case "has-joined":
		return p.joiner().checkJoined(ctx, p.inputs)
	case "take-over":
		return p.joiner().takeOverByHand(ctx)
	case "close": // the rest of the state outlasts the module, so that a later apply continues the series
		return errors.Join(os.RemoveAll(p.dirs.cache), p.state.remove(readOnlyFile, inputsFile))
	case "key":
		return printKey(ctx, p.out.file, p.state, p.repository, args)
	case "accept-key":
		return p.state.remove(fingerprintFile)
	}
	return failf("There is no command %s. See: golem-restic help", command)
}

func needsLock(command string) bool {
	return !slices.Contains([]string{"list", "check", "uncovered", "key", "open", "has-joined", "close", "start-stopped", "verify", "verify-if-due"}, command)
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

// refuseDuringMove fails while a rollback moves data, or was killed meanwhile. A snapshot would have half of each version.
func refuseDuringMove(sys system) error {
	sys.host.Checkpoints = sys.settings.journal() + checkpoint.CatalogSuffix
	move, err := checkpoint.Store{Host: sys.host}.PendingMove()
	if move != nil {
		return failf("golem rollback --data has not finished moving the data of %s. If it was interrupted, run: golem recover", move.Scroll)
	}
	return err
}
