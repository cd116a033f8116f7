package units

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// A siteTool brings twelve sites of nginx to their answers. Its commands are lines of bash.
type siteTool struct {
	name, file string
	source     func(answers []string) string
	change     string
	rollback   string // "" for a tool without an undo
}

func forEachSite(format string) func(answers []string) string {
	return func(answers []string) (text string) {
		for i, answer := range answers {
			text += fmt.Sprintf(format, i+1, 8001+i, answer)
		}
		return text
	}
}

func siteTools() (all []siteTool) {
	const config = "server { listen %[2]d; return 200 %[3]s; }"
	all = []siteTool{
		{
			name: "bare", file: "/root/change.sh", change: ". /root/change.sh; nginx -t; systemctl reload nginx",
			source: forEachSite("echo '" + config + "' >/etc/nginx/conf.d/s%[1]d.conf\n"),
		},
		{
			name: "puppet", file: "/root/site.pp", change: "puppet apply /root/site.pp",
			source: func(answers []string) string {
				return "service { 'nginx': ensure => running, restart => 'systemctl reload nginx' }\n" +
					forEachSite("file { '/etc/nginx/conf.d/s%[1]d.conf': content => '"+config+"' } ~> Service['nginx']\n")(answers)
			},
		},
	}
	now := golemTool("golem", "golem", "")
	leaves := func(answers []string) string { return now.header + siteLeaves(answers...) }
	modules := func(answers []string) string {
		return now.header + forEachSite("scroll \"s%[1]d\" {\n  source = \"./modules/site\"\n  domains = [\"s%[1]d.test\"]\n"+
			"  port = %[2]d\n  ipv6 = false\n  root = \"/var/www/%[3]s\"\n}\n")(answers)
	}
	return append(all,
		siteTool{"golem", now.file, leaves, now.change, now.rollback},
		siteTool{"golem-modules", now.file, modules, now.change, now.rollback},
	)
}

// BenchmarkTwelveSites changes all of twelve sites, rolls that back, and changes one. Each site is a leaf that reloads nginx.
func BenchmarkTwelveSites(b *testing.B) {
	m := puppetHost(b, "nginx")
	m.Sh("mkdir -p " + machine.Site + "; golem add site " + machine.Site + " >/dev/null\n" +
		"for answer in old new; do mkdir /var/www/$answer; printf $answer >/var/www/$answer/index.html; done")
	old, changed := strings.Fields(strings.Repeat("old ", 12)), strings.Fields(strings.Repeat("new ", 12))
	oneChanged := slices.Replace(slices.Clone(old), 4, 5, "new")
	took := machine.Timings{}
	for b.Loop() {
		for _, tool := range siteTools() {
			run := func(command string, answers []string) float64 {
				m.Write(tool.file, tool.source(answers))
				defer wantAnswers(m, answers...)
				return m.Milliseconds(command)
			}
			run(tool.change, old)
			took.Add(tool.name+"-ms/all", run(tool.change, changed))
			if tool.rollback == "" {
				run(tool.change, old)
			} else {
				took.Add(tool.name+"-ms/rollback", run(tool.rollback, old))
			}
			took.Add(tool.name+"-ms/one", run(tool.change, oneChanged))
			m.Sh("rm -rf /etc/nginx/conf.d/* /var/lib/golem; systemctl restart nginx")
		}
	}
	took.Report(b)
}
