# Modelled on NodeSource's: installs missing tools, and adds a repository with a pin. The package has alternatives.
# slow: quick scripts have its steps
# shell: bash
# shows: + package prerequisite 1.0
# shows: + package runtime 1.0
# works: js | grep 1.0; apt-cache policy runtime | grep 600
set -e
dpkg -s prerequisite &>/dev/null || apt-get install -y prerequisite
rm -f /etc/apt/sources.list.d/runtime.list
printf 'Package: runtime\nPin: version 1.*\nPin-Priority: 600\n' | tee /etc/apt/preferences.d/runtime >/dev/null
install -d -m 755 /etc/apt/keyrings
curl -fsSL @VENDOR@/key.asc -o /etc/apt/keyrings/runtime.asc
echo 'deb [signed-by=/etc/apt/keyrings/runtime.asc] @VENDOR@/apt ./' >/etc/apt/sources.list.d/runtime.list
apt-get -qq update
apt-get install -y runtime
