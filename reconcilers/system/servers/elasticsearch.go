package servers

var _ = Add(&Server{
	Name: "Elasticsearch",
	Data: Data{Dirs: "/var/lib/elasticsearch", Packages: "elasticsearch", Series: 3},
})
