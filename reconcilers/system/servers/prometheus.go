package servers

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"golem/internal/pattern"
)

var prometheusLog = Log{Refuses: pattern.Of(`error reloading config|loading configuration file failed`)}

// A reload of Prometheus or Alertmanager loads the whole file, and only their flags need a start; see "Configuration" in either
// manual. They read the file of --web.config.file for each request, but choose their protocols at their start.
var prometheusStarts = []Start{{What: "turning TLS or HTTP/2 on or off", Names: "tls_server_config http2"}}

var prometheus = &Server{
	Name: "Prometheus", Units: "prometheus", Settings: "/etc/prometheus/prometheus.yml", Loads: pattern.Of(`^\s*(-|rule_files:).*(rule|alert)`),
	ReadsCertificatesPerClient: true,
	Load: Load{
		Unasked: Reload, Syntax: prometheusSyntax, Starts: prometheusStarts,
		Costs: []Cost{{
			// ApplyConfig in storage/remote/write.go replaces such a queue. Queries wait while the old one tries to send its samples.
			Loss:  "drops the samples that remote_write has not sent yet",
			While: "the change affects an existing `remote_write` or its `external_labels`",
			Applies: func(c *Change) (bool, error) {
				hasNewLabels := len(c.Changed().Named("external_labels")) > 0
				after := c.After.Named("remote_write")
				return slices.ContainsFunc(c.Before.Named("remote_write"), func(old Setting) bool {
					return hasNewLabels || !slices.ContainsFunc(after, func(s Setting) bool { return s.Value == old.Value })
				}), nil
			},
		}},
	},
	Log: prometheusLog,
	Tests: []ConfigTest{{
		Name: "prometheus", Each: "/usr/bin/prometheus", Command: "/usr/bin/promtool check config", Operand: "/etc/prometheus/prometheus.yml",
		Unit: "prometheus.service", Reads: "/etc/prometheus /etc/default/prometheus", Server: "prometheus", OperandOptions: "--config.file",
		Fatal: pattern.Of(`FAILED: (parsing YAML .*\n?.*)`), Tolerated: pattern.Of(`FAILED:\s+(.*\n?.*)`),
	}},
	Data: Data{Dirs: "/var/lib/prometheus", Packages: "prometheus", Series: 1},
}

var _ = Add(prometheus)

// prometheusSyntax is a Syntax that returns only the settings that a rule names.
func prometheusSyntax(_, text string) (all Settings) {
	var file struct {
		Global struct {
			Labels map[string]any `yaml:"external_labels"`
		}
		RemoteWrite []any          `yaml:"remote_write"`
		TLS         map[string]any `yaml:"tls_server_config"`
		HTTP        struct {
			HTTP2 *bool
		} `yaml:"http_server_config"`
	}
	if yaml.Unmarshal([]byte(text), &file) != nil {
		return nil // the server's own test names the mistake
	}
	keep := func(name string, value any) {
		all = append(all, Setting{Name: name, Value: fmt.Sprint(value), Line: 1})
	}
	if len(file.Global.Labels) > 0 {
		keep("external_labels", file.Global.Labels)
	}
	for _, queue := range file.RemoteWrite {
		keep("remote_write", queue)
	}
	if len(file.TLS) > 0 {
		keep("tls_server_config", true)
	}
	if file.HTTP.HTTP2 != nil && !*file.HTTP.HTTP2 {
		keep("http2", false)
	}
	return all
}
