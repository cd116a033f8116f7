package servers

var _ = Add(&Server{
	Name: "Grafana",
	Data: Data{Dirs: "/var/lib/grafana", Packages: "grafana grafana-enterprise", Series: 2},
})
