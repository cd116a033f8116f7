package backup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// restoresCertificates reports whether the job is that of the module certificate, whose directories have an entry for each
// certificate. A certificate that the snapshot lacks must stay, since a server cannot start without it.
func (p *placer) restoresCertificates() bool {
	isModulesDir := func(saved savedPath) bool { return saved.Path == path.Join(p.state.dirs.root, "/etc/certificates") }
	return p.job.name == "certificates" && slices.ContainsFunc(p.job.paths, isModulesDir)
}

var (
	renewalAccount = pattern.Of(`(?m)^account = (\w+)$`)
	renewalServer  = pattern.Of(`(?m)^server = \w+://(\S+)$`)
)

// rejoinAccounts gives the restored ACME account to each certificate whose own account the restore has set aside. certbot renews
// only with the account that it has recorded, and orders nothing while a server has two accounts. The earlier files go to aside.
func rejoinAccounts(certbotDir, aside string) error {
	renewals, err := readFolder(certbotDir + "/renewal")
	if err != nil {
		return err
	}
	for name, text := range renewals.files {
		account, server := renewalAccount().FindStringSubmatch(text), renewalServer().FindStringSubmatch(text)
		if account == nil || server == nil {
			continue
		}
		present, listErr := namesIn(path.Join(certbotDir, "accounts", server[1]))
		err = errors.Join(err, listErr)
		if len(present) > 0 && !slices.Contains(present, account[1]) {
			text = strings.Replace(text, account[0], "account = "+present[0], 1)
			err = errors.Join(err, rewriteKeeping(renewals.pathOf(name), text, aside))
		}
	}
	return err
}

// rewriteKeeping gives a file a new text with the same mode, and keeps the earlier file in the directory aside. It can be repeated.
func rewriteKeeping(file, text, aside string) error {
	info, err := os.Stat(file)
	if err := errors.Join(err, os.MkdirAll(aside, 0o700)); err != nil {
		return err
	}
	if err := os.Link(file, path.Join(aside, path.Base(file))); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := errors.Join(host.SyncDir(aside), host.SyncDir(path.Dir(aside))); err != nil {
		return err
	}
	return errors.Join(writeDurably(file, text), os.Chmod(file, info.Mode().Perm()))
}
