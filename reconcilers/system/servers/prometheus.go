package servers

import "golem/internal/pattern"

var prometheusLog = Log{Refuses: pattern.Of(`error reloading config|loading configuration file failed`)}

var _ = add(&Server{
	Name: "Prometheus", Units: "prometheus", Settings: "/etc/prometheus/prometheus.yml", Loads: pattern.Of(`^\s*(-|rule_files:).*(rule|alert)`),
	Load: Load{Unasked: Reload},
	Log:  prometheusLog,
})
