package servers

var _ = Add(&Server{
	Name: "Varnish", Processes: "varnishd", Caches: alwaysCaches,
})
