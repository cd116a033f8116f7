package machine

import (
	"cmp"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// ubuntuLike is the value of GOLEM_SUITE for a Debian 13 that is set up like an Ubuntu server, from Debian's packages.
const ubuntuLike = "ubuntu-like"

var (
	askedSuite = cmp.Or(os.Getenv("GOLEM_SUITE"), "bookworm")

	// Suite is the release that machines run: of Debian, or of Ubuntu for whoever names its mirror in GOLEM_MIRROR.
	Suite = cmp.Or(map[string]string{ubuntuLike: "trixie"}[askedSuite], askedSuite)

	// IsUbuntu reports whether machines run Ubuntu 22.04, 24.04 or 26.04.
	IsUbuntu = slices.Contains([]string{"jammy", "noble", "resolute"}, askedSuite)

	// HasUbuntusWays reports whether machines are set up like Ubuntu's image for servers.
	HasUbuntusWays = IsUbuntu || askedSuite == ubuntuLike

	// HasRustTools reports whether sudo and most of coreutils are the programs written in Rust, as in Ubuntu 26.04.
	HasRustTools = askedSuite == ubuntuLike || askedSuite == "resolute" || IsTesting
)

var (
	//go:embed ubuntu_server.sh
	ubuntuServerScript string
	//go:embed ubuntu_like.sh
	ubuntuLikeScript string
	//go:embed ubuntu_zstd.sh
	zstdScript string
)

// NeedUbuntusWays skips a test on plain Debian.
func NeedUbuntusWays(t testing.TB) {
	t.Helper()
	if !HasUbuntusWays {
		t.Skip("it needs hosts with Ubuntu's ways: make release-test PARTS=ubuntu runs it")
	}
}

// Source returns the line of apt's sources for the machines' release on a mirror.
func Source(mirror string) string {
	if IsUbuntu {
		return "deb " + mirror + " " + Suite + " main universe\n"
	}
	return "deb " + mirror + " " + Suite + " main\n"
}

// ubuntuTree returns a copy of a bare tree with what Ubuntu's image for servers has. A Debian also gets what Ubuntu's own
// packages do differently.
func ubuntuTree(cache, bare string) (string, error) {
	names, script := []string{"sudo", "needrestart", "ufw", "unattended-upgrades", "curl"}, ubuntuServerScript
	if HasRustTools {
		names = append(names, "sudo-rs", "rust-coreutils")
	}
	if !IsUbuntu {
		script += ubuntuLikeScript + rustToolsExcept("cp mv rm") // as in 26.04
	}
	return setUpTree(cache, "ubuntu", bare, names, script)
}

// setUpTree returns a cached copy of a bare tree, in which the packages are installed and the script has run.
func setUpTree(cache, name, bare string, names []string, script string) (string, error) {
	install := func(tree, mirror string) error {
		in := InTree(tree)
		err := WithSources(tree, Source(mirror), func() error {
			if err := in(append([]string{"apt-get", "install", "--yes", "--no-install-recommends", "-o", "APT::Keep-Downloaded-Packages=true"}, names...)...); err != nil {
				return err
			}
			return moveToArchive(tree, filepath.Join(tree, "srv/repo"))
		})
		if err != nil {
			return err
		}
		return in("sh", "-ec", script)
	}
	sum := sha256.Sum256(fmt.Append(nil, filepath.Base(bare), names, script, zstdScript))
	return CachedTree(cache, fmt.Sprintf("%s-%x", name, sum[:8]), func(tree string) error { return TreeOver(bare, tree, install) })
}

// repackLikeUbuntu compresses Debian's packages in a tree's own archive with zstd.
func repackLikeUbuntu(tree string) error {
	if askedSuite != ubuntuLike {
		return nil
	}
	return InTree(tree)("sh", "-ec", zstdScript)
}
