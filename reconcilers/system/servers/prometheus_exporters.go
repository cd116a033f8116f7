package servers

// A reload ends some exporters.
var _ = Add(&Server{
	Name: "the exporters of Prometheus", Units: "prometheus*", Log: prometheusLog,
})
