package backup

import (
	"errors"
	"io"
	"os"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/dpkg"
)

// programDir has the golem that golem-restic runs. A host that is reached only by --on has no other golem that lasts.
const programDir = "/usr/local/lib/golem-restic"

// install copies the running golem to programDir.
func install(version string) error {
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		return err
	}
	defer self.Close()
	if err := errors.Join(os.MkdirAll(programDir, 0o755), os.Chmod(programDir, 0o755)); err != nil {
		return err
	}
	err = host.ReplaceFile(programDir+"/golem", ".golem-*", func(f *os.File) error {
		_, err := io.Copy(f, self)
		return errors.Join(err, f.Chmod(0o755), f.Sync())
	})
	if err != nil {
		return host.Wrap(err, "copy golem to", programDir)
	}
	return writeDurably(programDir+"/version", releaseOf(version)+"\n")
}

// checkInstalled fails if the copy is missing or of an older release. So two people with different golems do not replace
// each other's copy in turn.
func checkInstalled(version string) error {
	installed, err := os.ReadFile(programDir + "/version")
	if err != nil || !exists(programDir+"/golem") || dpkg.CompareVersions(strings.TrimSpace(string(installed)), releaseOf(version)) < 0 {
		return failf("%s lacks golem %s. Run golem apply.", programDir, releaseOf(version))
	}
	return nil
}

func releaseOf(version string) string {
	release, _, _ := strings.Cut(version, "+")
	return release
}
