# Runs in a tree with needrestart, ufw and unattended-upgrades, and adds what cloud-init leaves on Ubuntu's image for servers.

# ufw is installed and off. Updates run only when a test starts them.
systemctl disable unattended-upgrades.service
printf 'APT::Periodic::Update-Package-Lists "1";\nAPT::Periodic::Unattended-Upgrade "1";\n' >/etc/apt/apt.conf.d/20auto-upgrades

echo 'PasswordAuthentication yes' >/etc/ssh/sshd_config.d/50-cloud-init.conf
echo 'PasswordAuthentication no' >/etc/ssh/sshd_config.d/60-cloudimg-settings.conf
chmod 600 /etc/ssh/sshd_config.d/50-cloud-init.conf

id ubuntu || useradd --create-home --shell /bin/bash --groups adm,sudo ubuntu
chmod 750 /home/ubuntu
echo 'ubuntu ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/90-cloud-init-users
chmod 440 /etc/sudoers.d/90-cloud-init-users

echo '# The sources are in /etc/apt/sources.list.d/ubuntu.sources.' >/etc/apt/sources.list
printf 'Types: deb\nURIs: file:/srv/repo\nSuites: ./\nTrusted: yes\n' >/etc/apt/sources.list.d/ubuntu.sources
apt-get update
