package servers

// Enterprise Linux builds and starts Apache in its own way, and no test has tried its reload.
var httpd = &Server{
	Name: "httpd", Units: "httpd", Settings: "/etc/httpd/conf/httpd.conf",
}

var _ = Add(httpd)
