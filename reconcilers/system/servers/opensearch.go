package servers

var opensearch = &Server{
	Name: "OpenSearch",
	Data: Data{Dirs: "/var/lib/opensearch", Packages: "opensearch", Series: 3},
}

var _ = Add(opensearch)
