package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// eightServices are the services of BenchmarkEightServices. Each has a file of settings, and restarts when that changes.
var eightServices = strings.Fields("svc1 svc2 svc3 svc4 svc5 svc6 svc7 svc8")

const (
	// listens is a Perl program that serves the port in its argument.
	listens = `use IO::Socket::INET; $s = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ARGV[0]", Listen => 5, ReuseAddr => 1) or die; 1 while $s->accept`
	// noCloudFacts keeps Puppet from asking the metadata services of clouds, which would only add their time-outs.
	noCloudFacts = `facts : { blocklist : ["EC2", "gce", "az_metadata", "cloud"] }` + "\n"
)

// A serviceTool brings the eight services to a version of their settings. Its commands are lines of bash.
type serviceTool struct {
	name string
	// file is the tool's source: the header, and then the text of a service, formatted with its name and the version.
	file, header, service string
	change                string
	// rollback is "" for a tool that has no undo. Such a tool needs no first run, because it keeps no journal.
	rollback string
}

func golemTool(name, binary, policy string) serviceTool {
	golem := binary + " --state /var/lib/golem/" + name + ".db "
	return serviceTool{
		name: name, file: machine.Site + "/main.hcl", header: "name = \"web\"\n" + policy,
		service: `scroll "%[1]s" {
  file "/etc/%[1]s.conf" { content = "%[2]d" }
  service "%[1]s" {
    state      = "running"
    restart_on = ["file:/etc/%[1]s.conf"]
  }
}
`,
		change: golem + "apply --auto-approve " + machine.Site, rollback: golem + "rollback --auto-approve " + machine.Site,
	}
}

func serviceTools() []serviceTool {
	return []serviceTool{
		{name: "bare", file: "/root/change.sh", service: "printf %[2]d >/etc/%[1]s.conf; systemctl restart %[1]s\n", change: ". /root/change.sh"},
		golemTool("golem", "golem", ""),
		golemTool("unwatched", "golem", machine.NoWatch),
		golemTool("released", "/root/released", ""),
		{
			name: "ansible", file: "/root/site.yml", header: "- hosts: localhost\n  gather_facts: false\n  tasks:\n",
			service: "    - {copy: {dest: /etc/%[1]s.conf, content: \"%[2]d\"}, register: file}\n" +
				"    - {systemd: {name: %[1]s, state: \"{{ 'restarted' if file.changed else 'started' }}\"}}\n",
			change: "LC_ALL=C.UTF-8 ansible-playbook -c local -i localhost, -e ansible_python_interpreter=/usr/bin/python3 /root/site.yml </dev/null",
		},
		{
			name: "puppet", file: "/root/site.pp",
			service: "file { '/etc/%[1]s.conf': content => '%[2]d' } ~> service { '%[1]s': ensure => running }\n",
			change:  "puppet apply /root/site.pp",
		},
	}
}

func (tool serviceTool) declare(m *machine.Machine, version int) {
	text := tool.header
	for _, name := range eightServices {
		text += fmt.Sprintf(tool.service, name, version)
	}
	m.Write(tool.file, text)
}

// BenchmarkEightServices changes eight services, each in a leaf of its own, and rolls that back. The workers all run one
// executable. Each server has its own, and listens on a port.
func BenchmarkEightServices(b *testing.B) {
	m := machine.HostWithArchive(b, []string{machine.AnsiblePackage(), "puppet-agent"})
	m.Write("/etc/facter/facter.conf", noCloudFacts)
	m.Must("systemctl", "mask", "puppet.service")
	m.Milliseconds("apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold puppet-agent " + machine.AnsiblePackage())
	m.Holds("/etc/facter/facter.conf", noCloudFacts)
	m.CopyIn(machine.ReleasedGolem(b, "914d66eb"), "/root/released")
	m.Write("/root/listens.pl", listens)
	m.Must("chmod", "+x", "/root/released")
	took, version := machine.Timings{}, 0
	for b.Loop() {
		for _, kind := range []string{"workers", "servers"} {
			startEightServices(m, kind)
			for _, tool := range serviceTools() {
				version++
				tool.measure(m, version, func(run string, ms float64) { took.Add(tool.name+"-ms/"+kind+"-"+run, ms) })
			}
		}
	}
	took.Report(b)
}

func startEightServices(m *machine.Machine, kind string) {
	for i, name := range eightServices {
		command := "/bin/sleep infinity"
		if kind == "servers" {
			m.Must("cp", "--remove-destination", "/usr/bin/perl", "/usr/local/bin/"+name)
			command = fmt.Sprintf("/usr/local/bin/%s /root/listens.pl %d", name, 8001+i)
		}
		m.Write("/etc/"+name+".conf", "0")
		m.Write("/etc/systemd/system/"+name+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart="+command+"\n")
	}
	m.Sh("systemctl daemon-reload; systemctl restart " + strings.Join(eightServices, " "))
}

// measure times a change from the version 0, and its rollback. It leaves the files at the version 0.
func (tool serviceTool) measure(m *machine.Machine, version int, report func(run string, ms float64)) {
	if tool.rollback != "" {
		tool.declare(m, 0)
		m.Milliseconds(tool.change)
	}
	tool.declare(m, version)
	report("change", timeRestarts(m, tool.change, version))
	if tool.rollback != "" {
		report("rollback", timeRestarts(m, tool.rollback, 0))
	}
	m.Sh("for file in /etc/svc?.conf; do printf 0 >$file; done; rm -rf /var/lib/golem")
}

// timeRestarts times a command that must write a version into all files, and restart all services.
func timeRestarts(m *machine.Machine, command string, version int) float64 {
	invocations := func() []string {
		return strings.Fields(m.Sh("systemctl show -P InvocationID " + strings.Join(eightServices, " ")))
	}
	before := invocations()
	ms := m.Milliseconds(command)
	for i, now := range invocations() {
		m.Holds("/etc/"+eightServices[i]+".conf", fmt.Sprint(version))
		m.Is(eightServices[i] + ".service active")
		if now == before[i] {
			m.T.Fatalf("%s did not restart %s", command, eightServices[i])
		}
	}
	return ms
}
