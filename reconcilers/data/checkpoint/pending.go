package checkpoint

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"golem/internal/lists"
	"golem/reconcilers/host"
)

// A pending is the work that a recovery must finish. The catalog has it in pendingFile.
type pending struct {
	Stopped []string `json:"stopped,omitempty"` // see Services.Running
	Holds   []string `json:"holds,omitempty"`   // see Services.Holds
	Move    *Move    `json:"move,omitempty"`
}

// HasPending reports whether a run has stopped services for a checkpoint, or is moving data, or was killed meanwhile.
func (s Store) HasPending() bool {
	_, err := os.Lstat(s.real(path.Join(s.catalog(), pendingFile)))
	return s.catalog() != "" && err == nil
}

func (s Store) readPending() (*pending, error) {
	p := &pending{}
	if !s.HasPending() {
		return p, nil
	}
	return p, s.read(pendingFile, p)
}

// PendingMove returns the unfinished move of a rollback, or nil. A move that has changed no data yet does not count.
func (s Store) PendingMove() (*Move, error) {
	p, err := s.readPending()
	if err != nil || p.Move == nil || p.Move.Phase == staging {
		return nil, err
	}
	return p.Move, nil
}

// stop records and stops the running services of some names. It keeps the records of earlier stops.
// It returns a sentence for each service that had to be killed.
func (s Store) stop(ctx context.Context, p *pending, names []string) (notes []string, _ error) {
	earlier, err := s.readPending()
	if err != nil {
		return nil, err
	}
	running, err := s.Services.Running(ctx, names)
	if p.Stopped = lists.AppendMissing(lists.AppendMissing(p.Stopped, earlier.Stopped), running); err != nil || len(running) == 0 {
		return nil, err
	}
	if err := s.write(pendingFile, p); err != nil {
		return nil, err
	}
	defer s.Host.Doing("stopping the services that use the data")()
	err = s.Services.Stop(ctx, running)
	if killed, hasKilled := errors.AsType[KilledError](err); hasKilled {
		return killed, nil
	}
	return nil, err
}

// TryStart starts the services that Take has stopped, and keeps their record. StartStopped then reports those that fail.
func (s Store) TryStart(ctx context.Context) {
	if p, err := s.readPending(); err == nil && len(p.Stopped) > 0 {
		_ = s.Services.Start(context.WithoutCancel(ctx), p.Stopped) // new code may refuse the data until the migration has run
	}
}

// StartStopped starts the services that Take has stopped, and forgets them even if one fails. It leaves those of a move alone.
func (s Store) StartStopped(ctx context.Context) error {
	p, err := s.readPending()
	if err != nil || p.Move != nil {
		return err
	}
	return s.endPending(ctx, p)
}

// endPending releases and starts the recorded services, and deletes the record.
func (s Store) endPending(ctx context.Context, p *pending) error {
	if !s.HasPending() {
		return nil
	}
	ctx = context.WithoutCancel(ctx)
	if err := s.Services.Release(ctx, p.Holds); err != nil {
		return err
	}
	startErr := s.Services.Start(ctx, p.Stopped)
	file := path.Join(s.catalog(), pendingFile)
	err := s.Host.MayChange("remove", file)
	if err == nil {
		err = os.Remove(s.real(file))
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = host.SyncDir(s.real(s.catalog()))
	}
	return errors.Join(startErr, err)
}

// CleanUp ends the work of a killed run, unless PendingMove has a move. It deletes the unfinished copies, and starts the
// stopped services.
func (s Store) CleanUp(ctx context.Context) error {
	p, err := s.readPending()
	if err != nil || (p.Move != nil && p.Move.Phase != staging) {
		return err
	}
	if p.Move != nil {
		err = s.discardStaged(ctx, p.Move)
	}
	all, listErr := s.listAll()
	for _, c := range all {
		// Without its move, the unfinished checkpoint of a rollback may have the only copy of some files.
		if !c.IsWhole && (!c.IsDisplaced || p.Move.displacesTo(c)) {
			err = errors.Join(err, s.Delete(c))
		}
	}
	return errors.Join(err, listErr, s.endPending(ctx, p))
}
