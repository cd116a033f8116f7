package servers

var influxdb = &Server{
	Name: "InfluxDB",
	Data: Data{Dirs: "/var/lib/influxdb", Packages: "influxdb influxdb2", Series: 2, ImageDirs: "/var/lib/influxdb /var/lib/influxdb2"},
}

var _ = Add(influxdb)
