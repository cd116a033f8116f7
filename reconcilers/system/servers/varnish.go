package servers

var varnish = &Server{
	Name: "Varnish", Processes: "varnishd", Caches: alwaysCaches,
}

var _ = Add(varnish)
