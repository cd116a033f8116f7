package packages

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A serverTool sets up the server of BenchmarkServer: nginx, ten packages that are there, twenty files, three users, five lines
// and three services. Its commands are lines of bash.
type serverTool struct {
	name string
	// declare writes the tool's source. Another version changes one file of nginx's configuration.
	declare                         func(m *machine.Machine, version int)
	first, idle, change, undeclared string // undeclared is "" if the tool has no undo
}

var (
	serverUsers = []string{"ada", "bob", "eve"}
	serverUnits = []string{"nginx.service", "ssh.service", "systemd-journald.service"}
)

const (
	serverConfig = "/etc/nginx/conf.d/site.conf"
	// debianModules is where Debian has Python's libraries, and ansibleModules where a machine sees those of this one.
	debianModules, ansibleModules = "/usr/lib/python3/dist-packages", "/opt/ansible"
)

// serverFiles returns the paths and the texts of the files.
func serverFiles(version int) (files [][2]string) {
	for i := range 19 {
		files = append(files, [2]string{fmt.Sprintf("/srv/page%02d.html", i), fmt.Sprintf("<h1>Page %d</h1>", i)})
	}
	return append(files, [2]string{serverConfig, fmt.Sprintf("server { listen 8080; root /srv; add_header Version %d; }", version)})
}

func serverLines() (lines []string) {
	for i := range 5 {
		lines = append(lines, fmt.Sprintf("192.0.2.%d node%[1]d", i+1))
	}
	return lines
}

func serverScroll(m *machine.Machine, policy string, version int) {
	var s strings.Builder
	s.WriteString(policy + "apt \"nginx\" {}\n" + tenPackagesScroll())
	for _, name := range serverUsers {
		fmt.Fprintf(&s, "user %q {}\n", name)
	}
	for _, f := range serverFiles(version) {
		fmt.Fprintf(&s, "file %q { content = %q }\n", f[0], f[1]+"\n")
	}
	for _, line := range serverLines() {
		fmt.Fprintf(&s, "line %q {\n  path = \"/etc/hosts\"\n  line = %[1]q\n}\n", line)
	}
	fmt.Fprintf(&s, "service %q {\n  state = \"running\"\n  reload_on = [\"file:%s\"]\n}\n", serverUnits[0], serverConfig)
	for _, unit := range serverUnits[1:] {
		fmt.Fprintf(&s, "service %q { state = \"running\" }\n", unit)
	}
	m.Declare(s.String())
}

func serverPlaybook(m *machine.Machine, version int) {
	var s strings.Builder
	s.WriteString("- hosts: localhost\n  gather_facts: false\n  handlers:\n    - {name: reload, systemd: {name: nginx, state: reloaded}}\n  tasks:\n")
	fmt.Fprintf(&s, "    - apt: {name: [nginx, %s]}\n", strings.Join(tenPackages, ", "))
	for _, name := range serverUsers {
		fmt.Fprintf(&s, "    - user: {name: %s}\n", name)
	}
	for _, f := range serverFiles(version) {
		fmt.Fprintf(&s, "    - copy: {dest: %q, content: %q}\n", f[0], f[1]+"\n")
		if f[0] == serverConfig {
			s.WriteString("      notify: reload\n")
		}
	}
	for _, line := range serverLines() {
		fmt.Fprintf(&s, "    - lineinfile: {path: /etc/hosts, line: %q}\n", line)
	}
	for _, unit := range serverUnits {
		fmt.Fprintf(&s, "    - systemd: {name: %s, state: started}\n", unit)
	}
	m.Write("/root/site.yml", s.String())
}

// bareCommands is the same work as somebody would type it who knows what is there.
func bareCommands() serverTool {
	first := "dpkg-query -W " + strings.Join(tenPackages, " ") + "\napt-get install -y nginx\n"
	undo, paths := "", ""
	for _, name := range serverUsers {
		first, undo = first+"useradd -m "+name+"\n", undo+"userdel -r "+name+"\n"
	}
	for _, f := range serverFiles(0) {
		first, paths = first+fmt.Sprintf("echo '%s' >%s\n", f[1], f[0]), paths+" "+f[0]
	}
	for _, line := range serverLines() {
		first += "echo " + line + " >>/etc/hosts\n"
	}
	units := strings.Join(serverUnits, " ")
	return serverTool{
		name:       "bare",
		declare:    func(m *machine.Machine, version int) { m.Write("/root/site.conf", serverFiles(version)[19][1]+"\n") },
		first:      first + "systemctl start " + units + "\nsystemctl reload nginx",
		idle:       "dpkg-query -W nginx " + strings.Join(tenPackages, " ") + "\nsystemctl show " + units + "\nstat /etc/passwd /etc/hosts" + paths,
		change:     "cp /root/site.conf " + serverConfig + "\nsystemctl reload nginx",
		undeclared: undo + "rm" + paths + "\nsed -i '/ node[0-9]$/d' /etc/hosts\napt-get purge -y --autoremove nginx",
	}
}

func serverTools() []serverTool {
	apply := "golem apply --auto-approve " + machine.Site
	play := "PYTHONPATH=" + ansibleModules + " python3 -m ansible playbook -c local -i localhost, -e ansible_python_interpreter=/usr/bin/python3 /root/site.yml"
	golem := func(name, policy string) serverTool {
		declare := func(m *machine.Machine, version int) { serverScroll(m, policy, version) }
		return serverTool{name: name, declare: declare, first: apply, idle: apply, change: apply, undeclared: "golem destroy --auto-approve " + machine.Site}
	}
	return []serverTool{
		bareCommands(),
		golem("golem", ""),
		golem("unwatched", machine.NoWatch),
		{name: "Ansible", declare: serverPlaybook, first: play, idle: play, change: play},
	}
}

// bootServer boots a machine that has the ten packages, and on which a tool can run.
func bootServer(t testing.TB, tool string) *machine.Machine {
	t.Helper()
	var m *machine.Machine
	if tool != "Ansible" {
		m = machine.Boot(t)
	} else {
		if _, err := os.Stat(debianModules + "/ansible"); err != nil {
			t.Skip("needs Debian's ansible-core: ", err)
		}
		m = machine.Boot(t, "--bind-ro="+debianModules+":"+ansibleModules)
		m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y python3")
		if a := m.Run("env", "PYTHONPATH="+ansibleModules, "python3", "-c", "import ansible, apt"); a.Code != 0 {
			t.Skip("needs python3-apt, of the test host's release: ", a.Stderr)
		}
	}
	m.Must(append([]string{"apt-mark", "manual"}, tenPackages...)...)
	m.Must("systemctl", "start", serverUnits[1])
	return m
}

// BenchmarkServer times four runs on a real server, for each tool on a machine of its own. make bench makes a table of it.
func BenchmarkServer(b *testing.B) {
	for _, tool := range serverTools() {
		b.Run(tool.name, func(b *testing.B) {
			for b.Loop() {
				tool.measure(b, bootServer(b, tool.name))
			}
		})
	}
}

// measure reports the time of each run. Short runs are repeated, and their median counts.
func (tool serverTool) measure(b *testing.B, m *machine.Machine) {
	repeats := 7
	if tool.name == "Ansible" {
		repeats = 1
	}
	median := func(run func(i int) float64) float64 {
		all := make([]float64, repeats)
		for i := range all {
			all[i] = run(i)
		}
		slices.Sort(all)
		return all[repeats/2]
	}
	tool.declare(m, 0)
	b.ReportMetric(m.Milliseconds(tool.first), "ms/first")
	b.ReportMetric(median(func(int) float64 { return m.Milliseconds(tool.idle) }), "ms/idle")
	b.ReportMetric(median(func(i int) float64 {
		tool.declare(m, i+1)
		return m.Milliseconds(tool.change)
	}), "ms/change")
	if want := serverFiles(repeats)[19][1] + "\n"; m.Read(serverConfig) != want || m.Active(serverUnits[0]) != "active" {
		b.Fatalf("%s did not set up the server", tool.name)
	}
	if tool.name == "golem" { // only the first call asks apt
		b.ReportMetric(median(func(int) float64 { return m.Milliseconds("golem status") }), "ms/status")
	}
	if tool.undeclared != "" {
		b.ReportMetric(m.Milliseconds(tool.undeclared), "ms/destroy")
	}
}

// BenchmarkAgainstRelease times the same runs for today's golem and three releases, each on a machine of its own, without the watch
// and then with it. They take turns, so that a change in the machine's speed affects all.
func BenchmarkAgainstRelease(b *testing.B) {
	today, err := harness.Binary()
	harness.NoError(b, err)
	machines := map[string]*machine.Machine{}
	binaries := map[string]string{
		"1.1.0": machine.ReleasedGolem(b, "3ab9d3d7"), "1.3.0": machine.ReleasedGolem(b, "59baf30f"), "1.4.0": machine.ReleasedGolem(b, "914d66eb"),
		"today": today,
	}
	for name, binary := range binaries {
		m := bootServer(b, "golem")
		m.CopyIn(binary, "/root/golem")
		m.Must("chmod", "+x", "/root/golem")
		machines[name] = m
	}
	took, version := machine.Timings{}, 0
	for _, run := range []struct {
		name, command, policy string
		repeats               int
	}{
		{"first-unwatched", "apply", machine.NoWatch, 1},
		{"idle-unwatched", "apply", machine.NoWatch, 21},
		{"change-unwatched", "apply", machine.NoWatch, 11},
		{"destroy-unwatched", "destroy", machine.NoWatch, 1},
		{"first", "apply", "", 1},
		{"idle", "apply", "", 21},
		{"change", "apply", "", 1},
		{"destroy", "destroy", "", 1},
	} {
		for range run.repeats {
			version++
			names := slices.Collect(maps.Keys(binaries))
			rand.Shuffle(len(names), reflect.Swapper(names))
			for _, name := range names {
				if strings.HasPrefix(run.name, "first") || strings.HasPrefix(run.name, "change") {
					serverScroll(machines[name], run.policy, version)
				}
				took.Add(name+"-ms/"+run.name, machines[name].Milliseconds("/root/golem "+run.command+" --auto-approve "+machine.Site))
			}
		}
	}
	took.Report(b)
}
