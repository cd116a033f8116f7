package mount

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// kernel answers as a kernel's programs do.
func kernel(b *laws.Bench) func(host.Command) (fake.Answer, bool, error) {
	return func(c host.Command) (fake.Answer, bool, error) {
		a, ok := fake.Kernel{Root: b.Root}.Run(c.Argv...)
		return a, ok, nil
	}
}

func write(b *laws.Bench, name, text string) {
	b.Must(os.MkdirAll(filepath.Dir(b.Root+name), 0o755))
	b.Must(os.WriteFile(b.Root+name, []byte(text), 0o644))
}

func read(b *laws.Bench, name string) string {
	text, err := os.ReadFile(b.Root + name)
	b.Must(err)
	return string(text)
}

// print is a fingerprint of a bench's host. The kernel's files have no times.
func print(b *laws.Bench, kernel string) string {
	lines := slices.DeleteFunc(strings.SplitAfter(b.PrintFiles(), "\n"), func(line string) bool { return strings.HasPrefix(line, "/proc/") })
	return strings.Join(lines, "") + read(b, kernel)
}

func TestMountConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: MountType(), Sweepers: []*port.ResourceType{file.Type()}, Lose: []string{"umount", "/srv/data"}, InMemory: true,
		Drift: func(b *laws.Bench) string {
			if b.OneOf("unmount", "remount") == "unmount" {
				b.RunByHand("umount", "/srv/data")
			} else {
				b.EditByHand(fake.MountInfo, "/srv/data rw,", "/srv/data ro,")
			}
			return ""
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"mount": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"target": "/srv/data", "source": "tmpfs", "type": "tmpfs", "options": rapid.SampledFrom([]string{"nodev", "defaults"}).Draw(t, "options")}
			},
		},
		Host: func(b *laws.Bench) func() string {
			write(b, "/etc/fstab", "")
			write(b, fake.MountInfo, "1 0 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"+rapid.SampledFrom([]string{
				"", "2 1 0:9 / /srv/data rw,relatime - tmpfs tmpfs rw,size=4k\n",
			}).Draw(b.T, "mounted"))
			if rapid.Bool().Draw(b.T, "directory") || strings.Contains(read(b, fake.MountInfo), "/srv/data") {
				b.Must(os.MkdirAll(b.Root+"/srv/data", 0o700))
			}
			laws.Programs(b.World.Host, kernel(b))
			return func() string { return print(b, fake.MountInfo) }
		},
	})
}

func TestBoundFileConformance(t *testing.T) {
	const target = "/srv/jail/conf"
	laws.Run(t, laws.Subject{
		Type: MountType(), Sweepers: []*port.ResourceType{file.Type()}, Lose: []string{"umount", target}, InMemory: true,
		ToolState: []string{target}, // the simulated kernel swaps this file for a hard link
		Drift: func(b *laws.Bench) string {
			b.RunByHand("umount", target)
			return ""
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"mount": func(t *rapid.T) scrolls.Attrs {
				return scrolls.Attrs{"target": target, "source": "/etc/conf", "options": rapid.SampledFrom([]string{"bind", "bind,nodev"}).Draw(t, "options")}
			},
		},
		Host: func(b *laws.Bench) func() string {
			write(b, "/etc/fstab", "")
			write(b, "/etc/conf", "source\n")
			write(b, fake.MountInfo, "1 0 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n")
			if rapid.Bool().Draw(b.T, "target") {
				write(b, target, rapid.SampledFrom([]string{"", "hidden\n"}).Draw(b.T, "content"))
			}
			laws.Programs(b.World.Host, kernel(b))
			return func() string { return print(b, fake.MountInfo) }
		},
	})
}

func TestInvalidMountArgumentsAreRejected(t *testing.T) {
	for _, a := range []scrolls.Attrs{
		{"target": "/x", "source": "/dev/sdb", "type": "swap"},
		{"target": "x", "source": "tmpfs"},
		{"target": "/x", "source": ""},
		{"target": "/", "source": "tmpfs"},
		{"target": "/x", "source": "tmpfs", "options": "a b"},
	} {
		if len(MountKind.Check(a)) == 0 {
			t.Errorf("%v is taken", a)
		}
	}
}

func TestSwapConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: SwapType(), Sweepers: []*port.ResourceType{file.Type()}, InMemory: true, Lose: []string{"swapoff", "/srv/swap"},
		Drift: func(b *laws.Bench) string {
			b.RunByHand("swapoff", "/srv/swap")
			return ""
		},
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"swap": func(*rapid.T) scrolls.Attrs { return scrolls.Attrs{"path": "/srv/swap", "size": "1M"} },
		},
		Host: func(b *laws.Bench) func() string {
			write(b, "/etc/fstab", "")
			write(b, fake.Swaps, fake.SwapsHead)
			if rapid.Bool().Draw(b.T, "made") {
				write(b, "/srv/swap", "")
				b.Must(os.Truncate(b.Root+"/srv/swap", 1<<20))
				b.Must(fake.Sign(b.Root + "/srv/swap"))
			}
			laws.Programs(b.World.Host, kernel(b))
			return func() string { // without the bytes of the swap space
				lines := []string{read(b, fake.Swaps)}
				b.Must(filepath.WalkDir(b.Root+"/srv", func(p string, _ os.DirEntry, err error) error {
					if errors.Is(err, os.ErrNotExist) {
						return nil
					}
					st, serr := os.Stat(p)
					lines = append(lines, fmt.Sprint(p, st.Mode(), st.Size()))
					return errors.Join(err, serr)
				}))
				return strings.Join(lines, "\n")
			}
		},
	})
}

func TestAnUndoBacksUpAFileThatTookThePlaceOfSwapSpace(t *testing.T) {
	t.Cleanup(steady.Cases(1, 1))
	subject := laws.Subject{
		Type: SwapType(), InMemory: true,
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{
			"swap": func(*rapid.T) scrolls.Attrs { return scrolls.Attrs{"path": "/srv/swap", "size": "1M"} },
		},
		Host: func(b *laws.Bench) func() string {
			write(b, fake.Swaps, fake.SwapsHead)
			laws.Programs(b.World.Host, kernel(b))
			return nil
		},
	}
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, subject, &SwapKind)
		defer b.Close()
		made := b.Turn(nil, false)
		b.Enact(made)
		removed := b.Turn(made.Step.After, true)
		b.Enact(removed)
		const theirs = "somebody's data"
		write(b, "/srv/swap", theirs)
		b.Undo(removed.Step)
		if saved := b.Store[host.FileNode([]byte(theirs)).Hash]; string(saved) != theirs || !hasSwap(b.World.Host, "/srv/swap") {
			t.Fatalf("the journal has %q of the file, and swap space is back: %t", saved, hasSwap(b.World.Host, "/srv/swap"))
		}
	})
}
