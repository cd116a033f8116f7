package servers

var grafana = &Server{
	Name: "Grafana",
	Data: Data{Dirs: "/var/lib/grafana", Packages: "grafana grafana-enterprise", Series: 2},
}

var _ = Add(grafana)
