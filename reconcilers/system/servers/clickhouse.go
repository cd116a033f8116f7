package servers

var _ = Add(&Server{
	Name: "ClickHouse",
	Data: Data{Dirs: "/var/lib/clickhouse", Packages: "clickhouse-server", Series: 2, ImageDirs: "/var/lib/clickhouse"},
})
