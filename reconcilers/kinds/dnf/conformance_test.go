package dnf_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/kinds/dnf"
	"golem/reconcilers/testkit/fakednf"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:      dnf.Type(),
		Samples:   map[string]func(t *rapid.T) scrolls.Attrs{"dnf": sample},
		Host:      boot,
		InMemory:  true,
		ToolState: []string{"/var/lib/rpm", "/var/lib/dnf"},
		Lose:      []string{"dnf", "remove", "shop"},
		Drift:     drift,
	})
}

// boot makes a host with a bystander, and perhaps shop, edited configuration, or the remains of an earlier installation.
func boot(b *laws.Bench) func() string {
	h, err := fakednf.New(b.Root)
	b.Must(err)
	laws.Programs(b.World.Host, h.Run)
	found := b.OneOf("nothing", "shop-1.0", "shop-1.0", "shop-2.0", "remains")
	if found != "nothing" {
		b.RunByHand("dnf", "install", "oldtool-1.0")
		b.RunByHand("dnf", "install", strings.Replace(found, "remains", "shop-1.0", 1))
		b.RunByHand("dnf", "mark", b.OneOf("user", "dependency", "weak-dependency", "unknown"), "shop")
		for _, file := range []string{"/etc/shop/shop.conf", "/etc/shop/defaults.conf"} {
			if rapid.Bool().Draw(b.T, "edited "+file) {
				b.Must(os.WriteFile(b.Root+file, []byte("mine in "+file+"\n"), 0o640))
			}
		}
	}
	if found == "remains" {
		b.RunByHand("dnf", "remove", "shop")
	}
	return func() string {
		text, err := h.Print()
		b.Must(err)
		_, err = os.Stat(b.Root + "/etc/shop")
		return text + fmt.Sprintln("/etc/shop exists:", err == nil)
	}
}

func sample(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": rapid.SampledFrom([]string{"shop", "shop", "shop.noarch"}).Draw(t, "name")}
	switch form := rapid.SampledFrom([]string{"any", "1.0", "2.*", "2.0-1.el9", "latest", "absent", "lean"}).Draw(t, "form"); form {
	case "any":
	case "absent":
		a["ensure"] = form
	case "lean":
		a["recommends"] = false
	default:
		a["version"] = form
	}
	return a
}

func drift(b *laws.Bench) string {
	switch state := b.Print(); {
	case b.Glyph.Attrs["ensure"] == "absent":
		if !strings.Contains(state, "shop-libs-1.0") || !strings.Contains(state, "shop-doc") {
			b.Skip("dnf would install dependencies that are not golem's")
		}
		b.RunByHand("dnf", "install", "shop-1.0")
	case strings.Contains(state, "oldtool") || b.OneOf("remove", "mark") == "mark": // a package from before golem has its original only once golem changes it
		b.RunByHand("dnf", "mark", "dependency", "shop")
	default:
		b.RunByHand("dnf", "remove", "shop")
	}
	return ""
}
