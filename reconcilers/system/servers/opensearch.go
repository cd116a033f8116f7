package servers

var _ = Add(&Server{
	Name: "OpenSearch",
	Data: Data{Dirs: "/var/lib/opensearch", Packages: "opensearch", Series: 3},
})
