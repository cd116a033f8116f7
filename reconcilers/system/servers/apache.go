package servers

import "golem/reconcilers/system/settle"

var _ = add(&Server{
	Name: "Apache", Units: "apache2", Settings: "/etc/apache2/apache2.conf /etc/php/*/apache2/php.ini /etc/php/*/apache2/conf.d/*.ini",
	AtRest: settle.Server{Program: "apache2", HasWorkers: true, Main: settle.Wait{Call: settle.Select}, Workers: settle.Wait{Call: settle.Read}},
})
