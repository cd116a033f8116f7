package packages

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// withDebiansLists gives the machine apt's default settings, and the package lists of all of Debian from this machine's
// own apt. Only the packages of the machine's own archive can be fetched, by HTTP.
func withDebiansLists(m *machine.Machine, b *testing.B) {
	mirrors := machine.OwnMirrors()
	files, err := filepath.Glob("/var/lib/apt/lists/*_dists_" + machine.Suite + "_*")
	m.Check(err)
	if len(mirrors) == 0 || len(files) == 0 {
		b.Skip("this machine's apt has no lists of " + machine.Suite)
	}
	m.Check(os.Remove(m.Inside(machine.LeanApt)))
	m.Check(os.Remove(m.Inside(machine.Unasked)))
	archive := m.LoopbackServer(http.FileServer(http.Dir(m.Inside("/srv/repo"))).ServeHTTP)
	archive.Start()
	sources := "deb [trusted=yes] " + archive.URL + " ./\n"
	m.Write("/etc/apt/sources.list", sources)
	m.Write("/etc/apt/preferences.d/own", "Package: *\nPin: origin 127.0.0.1\nPin-Priority: 600\n")
	m.Must("apt-get", "update")
	for _, file := range files {
		data, err := exec.Command("/usr/lib/apt/apt-helper", "cat-file", file).Output()
		m.Check(err)
		m.Write(strings.TrimSuffix(strings.TrimSuffix(file, ".lz4"), ".gz"), string(data)) // Debian compresses none
	}
	m.Write("/etc/apt/sources.list", sources+"deb [trusted=yes] "+mirrors[0]+" "+machine.Suite+" main\n")
	if m.Must("apt-cache", "show", "0ad") == "" {
		b.Fatal("apt does not see Debian's lists")
	}
}

// BenchmarkDebiansLists installs and removes nginx, in turn by hand and with golem. It reports the median of the bare
// commands' time, and golem's as a ratio to that, by the clock and in processor time. make bench makes a table of it.
func BenchmarkDebiansLists(b *testing.B) {
	m := machine.Boot(b)
	withDebiansLists(m, b)
	m.Declare("apt \"nginx\" {}\n")
	took := map[string][]float64{}
	measure := func(name, command, want string) {
		m.Must("apt-cache", "gencaches") // no run pays for the one before
		out := m.Must("bash", "-ec", "export DEBIAN_FRONTEND=noninteractive; TIMEFORMAT='%R %U %S'\n"+
			"{ time "+command+" >&3 2>&3; } 3>&2 2>&1")
		var wall, user, system float64
		_, err := fmt.Sscan(out, &wall, &user, &system)
		m.Check(err)
		took[name], took["cpu "+name] = append(took[name], wall), append(took["cpu "+name], user+system)
		if has := m.Exists("/usr/sbin/nginx"); has != (want == "installed") {
			b.Fatalf("after %s, nginx is not %s", command, want)
		}
	}
	for b.Loop() {
		for _, tool := range [][3]string{
			{"bare", "apt-get install -y nginx", "apt-get purge -y --autoremove nginx"},
			{"golem", "golem apply --auto-approve " + machine.Site, "golem destroy --auto-approve " + machine.Site},
		} {
			m.Sh("rm -f /var/cache/apt/archives/*.deb")
			measure(tool[0]+" first", tool[1], "installed")
			measure(tool[0]+" destroy", tool[2], "removed")
		}
	}
	median := func(name string) float64 { return slices.Sorted(slices.Values(took[name]))[len(took[name])/2] }
	for _, run := range []string{"first", "destroy"} {
		b.ReportMetric(1000*median("bare "+run), "bare-ms/"+run)
		b.ReportMetric(median("golem "+run)/median("bare "+run), "wall/"+run)
		b.ReportMetric(median("cpu golem "+run)/median("cpu bare "+run), "cpu/"+run)
	}
}
