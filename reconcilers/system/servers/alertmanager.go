package servers

import "golem/internal/pattern"

// A reload keeps the silences and the alerts. It cancels a notification that is under way, and sends that again.
var alertmanager = &Server{
	Name: "Alertmanager", Units: "prometheus-alertmanager", Settings: "/etc/prometheus/alertmanager.yml",
	Loads:                      pattern.Of(`^\s*(-|templates:).*(templates/|\.tm?pl)`),
	ReadsCertificatesPerClient: true,
	Load:                       Load{Unasked: Reload, Syntax: prometheusSyntax, Starts: prometheusStarts},
	Log:                        prometheusLog,
}

var _ = Add(alertmanager)
