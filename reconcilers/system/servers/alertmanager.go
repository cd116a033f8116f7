package servers

var _ = add(&Server{
	Name: "Alertmanager", Units: "prometheus-alertmanager", Settings: "/etc/prometheus/alertmanager.yml",
	Load: Load{Unasked: Reload},
	Log:  prometheusLog,
})
