package servers

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

// rsyslogd(8): SIGHUP only closes its files. During a restart, systemd's syslog.socket keeps the messages of local programs.
var rsyslog = &Server{
	Name: "rsyslog", Units: "rsyslog", Settings: "/etc/rsyslog.conf",
	Load: Load{
		Unasked: Restart, Reach: NoSettings, Syntax: rsyslogInputs,
		Costs: []Cost{{Loss: "loses the messages of other hosts", While: "it has a network input", Applies: hasNetworkInput}},
	},
	Tests: []ConfigTest{{
		Name: "rsyslog", Command: "/usr/sbin/rsyslogd -N1", Unit: "rsyslog.service", Options: "-f", Reads: "/etc/rsyslog.conf /etc/rsyslog.d",
		Tolerated: pattern.Of(`rsyslogd: (.*) \[v\d`),
	}},
}

var _ = Add(rsyslog)

var (
	// rsyslogInput captures the module of an input, or the old directive that opens a port.
	rsyslogInput   = pattern.Of(`(?i)\binput\s*\([^)]*?\btype\s*=\s*"(\w+)"|(?m:^)\s*(\$\w+ServerRun)\b`)
	rsyslogComment = pattern.Of(`(?m)^[ \t]*#.*|\s#.*|(?s:\s/\*\s.*?\*/)`)
	localInputs    = []string{"imuxsock", "imfile", "imjournal", "imklog", "imkmsg", "immark", "impstats"}
)

// rsyslogInputs is a Syntax that reads only the inputs.
func rsyslogInputs(_, text string) (inputs Settings) {
	for _, match := range rsyslogInput().FindAllStringSubmatch(rsyslogComment().ReplaceAllString("\n"+text, ""), -1) {
		inputs = append(inputs, Setting{Name: "input", Value: strings.ToLower(match[1] + match[2])})
	}
	return inputs
}

func hasNetworkInput(c *Change) (bool, error) {
	return slices.ContainsFunc(c.Before, func(input Setting) bool { return !slices.Contains(localInputs, input.Value) }), nil
}
