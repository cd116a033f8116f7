# Modelled on Ollama's: unpacks a tree, adds a user with groups, and enables its service only if systemd runs.
# slow: quick scripts have its steps
# shows: + start models.service
# works: systemctl is-active models; systemctl is-enabled models; id models | grep video; id ann | grep models
set -eu
install -d /usr/local/lib/models
curl -fsSL @VENDOR@/tool.tar.gz | tar xz --strip-components 1 -C /usr/local/lib/models
ln -sf /usr/local/lib/models/bin/tool /usr/local/bin/models
id models >/dev/null 2>&1 || useradd -r -s /bin/false -U -m -d /usr/share/models models
usermod -a -G video models
usermod -a -G models ann
printf '[Service]\nUser=models\nExecStart=/usr/local/bin/models serve\n[Install]\nWantedBy=default.target\n' | tee /etc/systemd/system/models.service >/dev/null
case $(systemctl is-system-running || true) in
running | degraded)
	systemctl daemon-reload
	systemctl enable models
	trap 'systemctl restart models' EXIT
	;;
esac
