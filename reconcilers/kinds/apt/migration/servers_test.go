package migration

import (
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func TestTheReleaseSeriesIsParsedFromAPackageVersion(t *testing.T) {
	for _, c := range []struct {
		version string
		parts   int
		want    string
	}{{"1:10.11.6-0+deb12u1", 2, "10.11"}, {"15+248+deb12u1", 1, "15"}, {"15.8-0+deb12u1", 1, "15"}, {"5:7.0.15-1~deb12u1", 2, "7.0"}, {"2", 2, "2"}} {
		if got := seriesOf(c.version, c.parts); got != c.want {
			t.Errorf("the series of %s is %s, want %s", c.version, got, c.want)
		}
	}
}

func TestANewSeriesOfMariaDBConvertsEitherDirectory(t *testing.T) {
	for _, dir := range []string{"/var/lib/mysql", "/var/lib/mariadb"} {
		root := t.TempDir()
		if err := os.MkdirAll(root+dir+"/shop", 0o755); err != nil {
			t.Fatal(err)
		}
		h, err := host.OpenHost(root)
		if err != nil {
			t.Fatal(err)
		}
		w := port.NewWorld(h, nil)
		if _, got := dataAtRisk(w, Update{Name: "mariadb-server", From: "1:11.8.9-2", To: "1:12.3.1-1"}); got != dir {
			t.Errorf("the data in %s is looked for in %q", dir, got)
		}
		w.Close()
		h.Close()
	}
}
