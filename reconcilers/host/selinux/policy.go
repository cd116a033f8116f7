// Package selinux gives paths the labels that the host's policy has for them (docs/design/files.md). On a host without SELinux, no function
// changes or runs anything.
//
// policy.go asks the policy, and label.go sets labels and reads them back. tree.go and command.go are for paths that
// other programs wrote, and saved.go for checkpoints. port.go knows the ports that the administrator has labelled.
package selinux

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// IsEnabled reports whether the host runs with SELinux. Like libselinux, it takes a read-only selinuxfs, as in a container, for none.
func IsEnabled(h *host.Host) bool {
	return h.Booted && host.Remember(&h.Cache, "selinux enabled", func() bool { return linux.HasSELinux(h.Root) })
}

// IsEnforcing reports whether the kernel refuses the accesses that the policy does not allow.
func IsEnforcing(h *host.Host) bool {
	return IsEnabled(h) && slices.Equal(wordsIn(h, linux.SELinuxDir+"/enforce"), []string{"1"})
}

// wordsIn returns the words of a file, or none if it cannot be read.
func wordsIn(h *host.Host, file string) []string { return strings.Fields(textOf(h, file)) }

func textOf(h *host.Host, file string) string {
	text, _ := os.ReadFile(path.Join(h.Root, file)) // each of these files is optional
	return string(text)
}

// policyName returns the name of the policy's directories, like "targeted".
func policyName(h *host.Host) string {
	for line := range strings.Lines(textOf(h, "/etc/selinux/config")) {
		if name, isSet := strings.CutPrefix(strings.TrimSpace(line), "SELINUXTYPE="); isSet {
			return name
		}
	}
	return "targeted"
}

// customizableTypes returns the types that an administrator gives to any directory, like container_file_t. restorecon leaves those.
func customizableTypes(h *host.Host) []string {
	return wordsIn(h, "/etc/selinux/"+policyName(h)+"/contexts/customizable_types")
}

// A label is a context like system_u:object_r:etc_t:s0, or "" for none.
type label string

// typeName returns the part of a label that decides on access, like etc_t.
func (l label) typeName() string {
	if parts := strings.SplitN(string(l), ":", 4); len(parts) > 2 {
		return parts[2]
	}
	return ""
}

// withTypeOf returns l with another label's type. The user and the level stay, as with restorecon.
func (l label) withTypeOf(other label) label {
	parts := strings.SplitN(string(l), ":", 4)
	if len(parts) < 3 {
		return other
	}
	parts[2] = other.typeName()
	return label(strings.Join(parts, ":"))
}

func labelIn(attribute []byte) label { return label(strings.TrimSuffix(string(attribute), "\x00")) }

func (l label) attribute() []byte { return []byte(l + "\x00") }

const (
	// matchProgram prints the policy's labels. Unlike restorecon, it runs in golem's own domain, and changes nothing.
	matchProgram = "/usr/sbin/matchpathcon"
	matchTimeout = 5 * time.Minute
	// maxArgumentBytes is well below the kernel's smallest limit for a command line.
	maxArgumentBytes = 100 << 10
)

// classes has the policy's names for the types of files that golem creates.
var classes = map[uint32]string{unix.S_IFREG: "file", unix.S_IFDIR: "dir", unix.S_IFLNK: "lnk_file"}

// askPolicy returns the policy's label for each file's path. A path for which the policy has none is left out.
func askPolicy(h *host.Host, files []file) (map[string]label, error) {
	labels := map[string]label{}
	for _, format := range []uint32{unix.S_IFDIR, unix.S_IFREG, unix.S_IFLNK} {
		var paths []string
		size := 0
		for i, f := range files {
			if f.format == format {
				paths, size = append(paths, f.path), size+len(f.path)+1
			}
			isComplete := size > maxArgumentBytes || i == len(files)-1
			if !isComplete || len(paths) == 0 {
				continue
			}
			if err := match(h, classes[format], paths, labels); err != nil {
				return nil, err
			}
			paths, size = nil, 0
		}
	}
	return labels, nil
}

// match adds the labels of some paths of one class to a map. An interrupt does not end it: the paths are in place already.
func match(h *host.Host, class string, paths []string, labels map[string]label) error {
	out, err := h.Do(context.Background(), host.Command{
		Argv: append([]string{matchProgram, "-n", "-N", "-m", class}, paths...), Timeout: matchTimeout, Description: "ask SELinux for labels",
	})
	if err != nil {
		return err
	}
	answers := strings.Fields(string(out.Stdout))
	if len(answers) != len(paths) {
		return fmt.Errorf("%s printed %d labels for %d paths", matchProgram, len(answers), len(paths))
	}
	for i, answer := range answers {
		if l := label(answer); l.typeName() != "" { // or else <<none>>
			labels[paths[i]] = l
		}
	}
	return nil
}
