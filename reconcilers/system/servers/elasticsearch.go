package servers

var elasticsearch = &Server{
	Name: "Elasticsearch",
	Data: Data{Dirs: "/var/lib/elasticsearch", Packages: "elasticsearch", Series: 3},
}

var _ = Add(elasticsearch)
