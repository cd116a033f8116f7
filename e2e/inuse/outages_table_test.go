package inuse

import "golem/e2e/internal/machine"

// cluster is the directory with the settings of PostgreSQL.
var cluster = "/etc/postgresql/" + postgresVersion + "/main"

// usualOutages is how many of the first rows run outside the soak: an apply and a try. The harm of an upgrade and of a destroy
// is also in TestARunIsJudgedByTheHost and TestWhoUsesAPackageAMountOrADatabase.
const usualOutages = 2

// outages are chosen by what happens to hosts, and not by what golem can see. No scroll has a check.
var outages = []outage{
	{
		name: "SshdGetsAnOptionOfTheClient", breaks: "login",
		report: "https://github.com/gdha/rear-automated-testing/issues/18",
		by: applying(`line "new" {
  path = "/etc/ssh/sshd_config"
  line = "StrictHostKeyChecking no"
}`),
	},
	{
		name: "AnUninstallerRemovesAGroupThatDpkgNeeds", breaks: "package",
		report: "https://github.com/netdata/netdata/issues/10061",
		by:     trying(`groupdel crontab`),
	},
	{
		name: "AnUpgradeStopsAServiceAndNeverStartsIt", breaks: "mail",
		report: "https://github.com/rustfs/rustfs/issues/8011",
		by:     upgrading("postfix", `printf '#!/bin/sh\nsystemctl stop "postfix*"\n' >DEBIAN/postinst`),
	},
	{
		name: "ADestroyRemovesACertificateThatASiteUses", breaks: "site",
		report: "https://github.com/lesaff/serverpilot-letsencrypt/issues/59",
		by: destroying(`link "/etc/ssl/shop.crt" { target = "/etc/shop/tls.crt" }`,
			`sed -i s,/etc/shop/tls.crt,/etc/ssl/shop.crt, /etc/nginx/sites-available/shop; systemctl reload nginx`,
			`rm /etc/ssl/shop.crt`),
	},

	// Files
	{
		name: "NginxGetsAnUpstreamThatDoesNotResolve", breaks: "site",
		report: "https://github.com/Kovah/LinkAce/issues/258",
		by:     applying(`file "/etc/nginx/conf.d/app.conf" { content = "upstream app { server app.invalid; }\n" }`),
	},
	{
		name: "PostgreSQLRestartsWithALibraryThatIsNotInstalled", breaks: "row",
		report: "https://github.com/sous-chefs/postgresql/issues/192",
		by: applying(`file "` + cluster + `/conf.d/audit.conf" { content = "shared_preload_libraries = 'pgaudit'\n" }
service "postgresql" { restart_on = ["file:` + cluster + `/conf.d/*"] }`),
	},
	{
		name: "SudoersLacksALineBreak", breaks: "login",
		report: "https://github.com/unbc/puppet-sssd/issues/1",
		by:     applying(`file "/etc/sudoers.d/admins" { content = "%ops ALL=(ALL) ALL%admins ALL=(ALL) NOPASSWD: ALL\n" }`),
	},
	{
		name: "PAMNamesAModuleThatIsGone", breaks: "login",
		report: "https://github.com/lateralblast/lunar/issues/62",
		by: applying(`line "new" {
  path = "/etc/pam.d/common-account"
  line = "account required pam_tally2.so"
}`),
	},
	{
		name: "FstabGetsAMistypedOption", breaks: "disks",
		report: "https://github.com/systemd/systemd/issues/7565",
		by: applying(`line "new" {
  path = "/etc/fstab"
  line = "tmpfs /mnt tmpfs noaouto 0 0"
}`),
	},
	{
		name: "AptGetsASourceWithoutAComponent", breaks: "package",
		report: "https://github.com/litespeedtech/ols1clk/issues/33",
		by:     applying(`file "/etc/apt/sources.list.d/vendor.list" { content = "deb file:/srv/vendor main\n" }`),
	},
	{
		name: "PostfixGetsTwoSettingsInOneLine", breaks: "mail",
		report: "https://github.com/iredmail/iRedMail/issues/28",
		by: applying(`line "new" {
  path = "/etc/postfix/main.cf"
  line = "message_size_limit = 25000000readme_directory = no"
}`),
	},
	{
		name: "PgHbaGetsAnAddressWithoutAMask", breaks: "row",
		by: applying(`line "new" {
  path = "` + cluster + `/pg_hba.conf"
  line = "host shop shop 192.0.2.7 md5"
}`),
	},
	{
		name: "PostgreSQLGetsAUnitThatItDoesNotKnow", breaks: "row",
		by: applying(`file "` + cluster + `/conf.d/memory.conf" { content = "work_mem = 64M\n" }`),
	},
	{
		name: "TheDataDirectoryIsOpenedToAll", breaks: "row",
		by: applying(`directory "/var/lib/postgresql" {
  mode = "0755"
  recursive = true
}`),
	},
	{
		name: "ADropInNamesAUserThatDoesNotExist", breaks: "orders",
		by: applying(`file "/etc/systemd/system/shop.service.d/user.conf" { content = "[Service]\nUser=webshop\n" }`),
	},
	{
		name: "AUnitLosesItsEnvironmentFile", breaks: "orders",
		by: applying(`file "/etc/shop/env" { ensure = "absent" }`),
	},
	{
		name: "AModeMasksTheACLOfTheSite", breaks: "site", named: "takes permissions from user:www-data",
		by: applying(`directory "/srv/shop" { mode = "0700" }`),
	},
	{
		name: "NginxListensInADirectoryThatABootRemoves", breaks: "site", named: "A boot removes this directory",
		by: applying(`directory "/run/status" {}
file "/etc/nginx/conf.d/status.conf" { content = "server { listen unix:/run/status/socket; }\n" }`),
	},
	{
		name: "AMountHidesTheSite", breaks: "site",
		by: applying(`mount "/srv/shop/public" {
  source = "tmpfs"
  type = "tmpfs"
}`).forcedBy("mount -t tmpfs tmpfs /srv/shop/public"),
	},
	{
		name: "AReleaseDiesAtItsStart", breaks: "orders",
		by: applying(`file "/opt/shop/serve" { content = "#!/usr/bin/perl\nuse Shop::Cart;\n" }
service "shop" { restart_on = ["file:/opt/shop/serve"] }`),
	},

	// Packages
	{
		name: "ApacheTakesPort80AtTheNextBoot", breaks: "site",
		missed: "Apache fails to start, but only units that ran before count",
		report: "https://github.com/YunoHost-Apps/firefly-iii_ynh/issues/8",
		by: applying(`apt "apache2" {}
# The order makes sure that Apache wins the race for the port.
file "/etc/systemd/system/apache2.service.d/order.conf" { content = "[Unit]\nBefore=nginx.service\n" }`),
	},
	{
		name: "AnotherMailerReplacesPostfix", breaks: "mail", named: "also removes postfix",
		by: applying(`apt "msmtp-mta" { allow_removal = true }`),
	},
	{
		name: "APackageBringsASecondDefaultSite", breaks: "site",
		by: applying(`apt "panel" {}`, machine.Package{
			Name: "panel", Files: map[string]string{"/etc/nginx/conf.d/panel.conf": "server { listen 80 default_server; }\n"},
		}),
	},

	// Accounts
	{
		name: "AUserGetsAShellThatIsNotInstalled", breaks: "login",
		report: "https://github.com/canonical/cloud-init/issues/3388",
		by:     applying(`user "alice" { shell = "/bin/zsh" }`),
	},
	{
		name: "TheAdministratorLosesTheGroupForSudo", breaks: "login", named: "leaves admins",
		report: "https://github.com/konsumer/rm8/pull/1",
		by: applying(`user "alice" {
  groups = ["adm"]
  exclusive = true
}`),
	},
	{
		name: "AHomeIsOpenedToAGroup", breaks: "login",
		report: "https://github.com/NousResearch/hermes-agent/issues/76078",
		by: applying(`directory "/home/alice" {
  group = "www-data"
  mode = "0770"
}`),
	},
	{
		name: "TheDatabaseGetsAPasswordThatTheShopLacks", breaks: "orders",
		missed: "the shop keeps running; only a check of its page would see the errors",
		by:     applying(`database_user "shop" { password = "second-password" }`),
	},

	// Commands
	{
		name: "ACleanupRemovesTheLogDirectoryOfNginx", breaks: "site",
		report: "https://github.com/raspiblitz/raspiblitz/pull/1118",
		by:     applying(`command "cleanup" { run = ["sh", "-ec", "rm -r /var/log/nginx"] }`),
	},
	{
		name: "TheBundleOfAuthoritiesIsEmptied", breaks: "tls",
		report: "https://github.com/containers/toolbox/issues/1661",
		by: applying(`command "trust" {
  run = ["sh", "-ec", "find /etc/ssl/certs -type l -delete; : >/etc/ssl/certs/ca-certificates.crt"]
  undo = ["sh", "-ec", "update-ca-certificates --fresh"]
}`),
	},
	{
		name: "ACommandKillsPostgreSQL", breaks: "row",
		by: applying(`command "stale" { run = ["sh", "-ec", "kill -KILL $(head -n 1 /run/postgresql/*.pid)"] }`),
	},
	{
		name: "AnInstallerLeavesAPackageWithoutItsDependency", breaks: "package",
		by: applying(`command "install" {
  run = ["sh", "-ec", "dpkg --install /srv/repo/zsh_*.deb || true"]
  undo = ["sh", "-ec", "dpkg --purge zsh"]
}`),
	},
	{
		name: "ACommandUnmountsTheUploads", breaks: "uploads",
		missed: "a unit that a command stopped cleanly does not count",
		by: applying(`command "eject" {
  run = ["sh", "-ec", "umount /var/www/uploads"]
  undo = ["sh", "-ec", "mount /var/www/uploads"]
}`),
	},

	// golem try
	{
		name: "AChownTakesSetuidFromSudo", breaks: "login",
		report: "https://github.com/npm/docs/issues/786",
		by:     trying(`chown alice /usr/bin/su*`),
	},
	{
		name: "TheHostKeysAreOpenedToAll", breaks: "login",
		by: trying(`chmod -R a+r /etc/ssh`),
	},
	{
		name: "ANewKeyDoesNotMatchItsCertificate", breaks: "site",
		by: trying(`openssl ecparam -genkey -name prime256v1 -out /etc/shop/tls.key`),
	},
	{
		name: "AProgramIsNoLongerExecutable", breaks: "orders",
		by: trying(`find /opt -type f -exec chmod 644 {} +`),
	},

	// Upgrades
	{
		name: "AnUpgradeOfNginxLacksAFileThatItLoads", breaks: "site",
		report: "https://github.com/oerdnj/deb.sury.org/issues/2099",
		by:     upgrading("nginx", `mkdir -p etc/nginx/modules-enabled; echo 'load_module modules/gone.so;' >etc/nginx/modules-enabled/gone.conf`),
	},
	{
		name: "AnUpgradeOfPAMDropsAModuleInUse", breaks: "login",
		report: "https://github.com/void-linux/void-packages/pull/25506",
		by:     upgrading("libpam-modules", `find . -name pam_limits.so -delete`),
	},
	{
		name: "AnUpgradeDisablesAService", breaks: "cron",
		by: upgrading("cron", `printf '#!/bin/sh\nsystemctl disable cron\n' >DEBIAN/postinst`),
	},

	// Destroys
	{
		name: "ADestroyRemovesALoginShell", breaks: "login", named: "user alice has the shell /usr/bin/zsh",
		report: "https://github.com/ohmyzsh/ohmyzsh/issues/9660",
		by: destroying(`apt "zsh" {}`,
			`usermod --shell /usr/bin/zsh alice`,
			`dpkg --purge zsh`),
	},
	{
		name: "ADestroyRemovesAGroupThatAUnitNames", breaks: "orders",
		by: destroying(`group "media" {}`,
			`sed -i '/^User=/a SupplementaryGroups=media' /etc/systemd/system/shop.service; systemctl daemon-reload`,
			`groupdel media`),
	},
	{
		name: "ADestroyRemovesAUnitThatTheShopRequires", breaks: "orders", named: "it follows cache.service",
		by: destroying(`process "cache" { command = ["/bin/sleep", "infinity"] }`,
			`sed -i '/^After=/a Requires=cache.service' /etc/systemd/system/shop.service; systemctl daemon-reload`,
			`systemctl stop cache`),
	},
}
