package backup

import (
	"context"
	"errors"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/selinux"
)

// A preparer creates the links and directories that lead to a job's data.
type preparer struct {
	host     *host.Host
	mounts   files.Mounts
	resolver *resolver
	accounts *accounts
}

// preparePathsInput creates the accounts, links and directories of the input paths. That data is restored before the leaves
// that declare them, and the plan of those leaves must find them.
func (p *preparer) preparePathsInput(ctx context.Context, d *dirs) error {
	j, err := readJob(d.pending, pending.PathsItem)
	if err != nil {
		return err
	}
	if _, err := p.accounts.createMissing(ctx, &j.manifest); err != nil {
		return err
	}
	return host.Wrap(p.prepare(j), "prepare", "the input paths")
}

// prepare creates the missing links and directories of a job's paths.
func (p *preparer) prepare(j *job) error {
	rule := p.resolver.ruleForJob(j)
	for _, link := range j.links {
		dir, err := rule.Resolve(path.Dir(link.Path), true)
		file := path.Join(dir.Real, path.Base(link.Path))
		if err == nil && !exists(file) && !p.awaitsMount(j, file) {
			err = errors.Join(p.createParents(j, file), files.With(p.host, file, func(e files.Entry) error { return unix.Symlinkat(link.Target, e.Dir, e.Name) }),
				selinux.LabelNew(p.host, file))
		}
		if err != nil {
			return err
		}
	}
	for _, saved := range j.paths {
		way, err := rule.Resolve(saved.Path, true)
		dir := way.Real
		if err == nil && saved.IsDir && !p.awaitsMount(j, dir) {
			err = errors.Join(p.createParents(j, dir), p.createDir(dir, saved))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitsMount reports whether a path lies below a mount of the old host that this host lacks. golem mounts only on an empty directory.
func (p *preparer) awaitsMount(j *job, file string) bool {
	return slices.ContainsFunc(j.mounts, func(mount string) bool { return mount != "/" && host.Beneath(file, mount) && !p.mounts.Has(mount) })
}

// createParents creates the missing directories above a path, with the owners and modes that they had.
func (p *preparer) createParents(j *job, file string) error {
	for _, dir := range slices.Backward(host.Ancestors(file)) {
		model := savedPath{Owner: "+0:+0", Mode: host.DefaultDirMode}
		if at := slices.IndexFunc(j.Parents, func(parent savedPath) bool { return parent.Real == dir }); at >= 0 {
			model = j.Parents[at]
		}
		if err := p.createDir(dir, model); err != nil {
			return err
		}
	}
	return nil
}

func (p *preparer) createDir(dir string, model savedPath) error {
	if exists(dir) {
		return nil
	}
	uid, gid, err := p.accounts.ownerOf(model)
	if err != nil {
		return err
	}
	created, err := files.PrivateDir(p.host, dir)
	if err != nil {
		return err
	}
	defer created.Close()
	return errors.Join(created.Chown(uid, gid), unix.Fchmod(int(created.Fd()), model.Mode), selinux.LabelNew(p.host, dir))
}
