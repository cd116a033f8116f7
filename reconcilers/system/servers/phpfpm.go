package servers

import (
	"strings"

	"golem/reconcilers/system/settle"
)

var _ = add(&Server{
	Name: "PHP-FPM", Units: "php*-fpm",
	Settings:             "/etc/php/VERSION/fpm/php-fpm.conf /etc/php/VERSION/fpm/php.ini /etc/php/VERSION/fpm/conf.d/*.ini",
	HasSemicolonComments: true,
	Load: Load{
		Unasked: Reload, Syntax: lineSyntax{comments: ";", trailing: ";", signs: "=", scopeAfter: sectionAfter}.read,
		Costs: []Cost{{
			Loss: "ends every running request", While: "`process_control_timeout` is 0", Cure: "process_control_timeout = 30s",
			Applies: func(c *Change) (bool, error) {
				timeout, isSet := c.Running("global:process_control_timeout")
				return !isSet || strings.Trim(timeout.Value, `"'0smhd`) == "", nil
			},
		}},
	},
	AtRest: settle.Server{Program: "php-fpm*", Main: settle.Wait{Call: settle.Epoll}, Workers: settle.Wait{Call: settle.Accept}},
})
