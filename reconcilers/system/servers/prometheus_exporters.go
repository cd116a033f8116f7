package servers

// A reload ends some exporters.
var prometheusExporters = &Server{
	Name: "the exporters of Prometheus", Units: "prometheus*", Log: prometheusLog,
}

var _ = Add(prometheusExporters)
