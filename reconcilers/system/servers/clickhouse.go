package servers

var clickhouse = &Server{
	Name: "ClickHouse",
	Data: Data{Dirs: "/var/lib/clickhouse", Packages: "clickhouse-server", Series: 2, ImageDirs: "/var/lib/clickhouse"},
}

var _ = Add(clickhouse)
