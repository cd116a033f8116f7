package recursive

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type: Type(), Form: &Form,
		Samples: map[string]func(t *rapid.T) scrolls.Attrs{"directory": sampleContents},
		Host:    drawContents,
		Lost:    []string{"/d/in"},
		Drift: func(b *laws.Bench) string {
			switch a := b.Glyph.Attrs; {
			case a["file_mode"] != nil:
				b.Must(os.Chmod(b.Root+"/d/it", 0o666))
			case a["mode"] != nil:
				b.Must(os.Chmod(b.Root+"/d/in", 0o711))
			case a["owner"] != nil:
				b.Must(os.Chown(b.Root+"/d/in", 77, -1))
			}
			return ""
		},
	})
}

func sampleContents(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"path": "/d", "recursive": true}
	may := func(attr string, values ...string) {
		if value := rapid.SampledFrom(append(values, "")).Draw(t, attr); value != "" {
			a[attr] = value
		}
	}
	may("mode", "0750", "2775")
	may("file_mode", "0640", "0755")
	if os.Geteuid() == 0 {
		may("owner", "1001", "0")
		may("group", "1002")
	}
	return contentsOf(a)
}

// netRaw is the capability cap_net_raw=p, as the kernel stores it.
const netRaw = "\x00\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// drawContents makes a directory with a path of each type, and a file outside it that two of them lead to.
func drawContents(b *laws.Bench) func() string {
	b.Must(os.MkdirAll(b.Root+"/d/in/deep", 0o755))
	b.Must(os.WriteFile(b.Root+"/bystander", []byte("untouched"), 0o604))
	b.Must(os.Symlink("../bystander", b.Root+"/d/link"))
	b.Must(os.Link(b.Root+"/bystander", b.Root+"/d/in/hard"))
	b.Must(unix.Mkfifo(b.Root+"/d/pipe", 0o600))
	b.Must(unix.Chmod(b.Root+"/d/in", rapid.SampledFrom([]uint32{0o755, 0o777, 0o3770}).Draw(b.T, "mode of in")))
	for _, name := range []string{"/d/it", "/d/in/deep/new\nline \xff"} {
		b.Must(os.WriteFile(b.Root+name, []byte("found\n"), 0o600))
		if os.Geteuid() == 0 {
			b.Must(os.Chown(b.Root+name, rapid.SampledFrom([]int{0, 1001, 4711}).Draw(b.T, "owner"), 7))
			if rapid.Bool().Draw(b.T, "capability") {
				b.Must(unix.Setxattr(b.Root+name, capabilityAttr, []byte(netRaw), 0))
			}
		}
		if rapid.Bool().Draw(b.T, "ACL") {
			b.Must(unix.Setxattr(b.Root+name, host.ACLAccess, host.ModeACL(0o640).Put(host.ACLUser, 9, 7).Bytes(), 0))
		}
		b.Must(unix.Chmod(b.Root+name, rapid.SampledFrom([]uint32{0o4755, 0o2644, 0o644, 0o700}).Draw(b.T, "mode")))
	}
	b.Must(os.Link(b.Root+"/d/it", b.Root+"/d/in/twin"))
	return b.PrintFiles
}
