package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// BenchmarkOneSetting changes one setting of a running server, with golem and with Puppet in turn. Both reload the server.
func BenchmarkOneSetting(b *testing.B) {
	m := puppetHost(b, "nginx", "postgresql")
	cluster := "/etc/postgresql/" + strings.TrimSpace(m.Must("ls", "/etc/postgresql")) + "/main"
	m.Write("/root/client", `while :; do (exec 3<>/dev/tcp/127.0.0.1/80; printf 'GET / HTTP/1.0\r\n\r\n' >&3; read -r <&3); sleep 0.005; done`)
	took, value := machine.Timings{}, 10
	for b.Loop() {
		for _, job := range []struct{ name, unit, file, text string }{
			{"sshd", "ssh", "/etc/ssh/sshd_config.d/bench.conf", "MaxSessions %d"},
			{"postgresql", "postgresql", cluster + "/conf.d/bench.conf", "work_mem = %dMB"},
			{"traffic", "nginx", "/etc/nginx/conf.d/bench.conf", "keepalive_requests %d;"},
		} {
			if job.name == "traffic" {
				m.Must("systemd-run", "--collect", "--unit=client", "bash", "/root/client")
			}
			change := func(source, format, command string) float64 {
				value++
				m.Write(source, fmt.Sprintf(format, job.file, fmt.Sprintf(job.text, value), job.unit))
				return m.Milliseconds(command)
			}
			golem := golemTool(job.name, "golem", "")
			scroll := golem.header + "file %[1]q { content = %[2]q }\nservice %[3]q { reload_on = [%[1]q] }\n"
			change(golem.file, scroll, golem.change)
			took.Add("golem-ms/"+job.name, change(golem.file, scroll, golem.change))
			const manifest = "file { '%s': content => '%s' } ~> service { '%s': ensure => running, restart => 'systemctl reload %[3]s' }\n"
			took.Add("puppet-ms/"+job.name, change("/root/site.pp", manifest, "puppet apply /root/site.pp"))
			m.Sh("rm -rf /var/lib/golem")
		}
		m.Must("systemctl", "stop", "client")
	}
	took.Report(b)
}

// puppetHost boots a host with Puppet, on which some servers run.
func puppetHost(b *testing.B, servers ...string) *machine.Machine {
	m := machine.HostWithArchive(b, append(servers, "puppet-agent"))
	m.Write("/etc/facter/facter.conf", noCloudFacts)
	m.Must("systemctl", "mask", "puppet.service")
	m.Milliseconds(fmt.Sprintf("apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold puppet-agent %s; systemctl start %[1]s",
		strings.Join(servers, " ")))
	m.Holds("/etc/facter/facter.conf", noCloudFacts)
	return m
}
