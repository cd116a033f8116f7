# Builds and signs the toy packages, and publishes them in the repository "toys". It also runs on a real Enterprise Linux.
umask 022
PATH=/srv/toys:$PATH
mkdir -p /srv/rpms /etc/pki/rpm-gpg /etc/yum.repos.d
mkdir -m 700 /srv/toys/gnupg
gpg --homedir /srv/toys/gnupg -q --batch --passphrase '' --quick-generate-key toys@example.invalid rsa2048 sign never
gpg --homedir /srv/toys/gnupg --armor --export >/etc/pki/rpm-gpg/RPM-GPG-KEY-toys

for v in 1.0 2.0; do
	toy shop shop $v
	toy small slow $v 'on_post touch /run/slow.began; while test -e /run/slow; do sleep 1; done'
done
for v in 1 2 3 4; do toy small toy-kernel $v 'tag Provides: installonlypkg(kernel)'; done
toy small shop-doc 1.0
toy small shop-extra 1.0
toy small addon 1.0 'tag Requires: shop'
toy small clash 1.0 'tag Conflicts: shop'
toy small oldtool 1.0
toy small newtool 2.0 'tag Obsoletes: oldtool < 2' 'tag2 Provides: oldtool = 2.0'
toy small epochy 2.0
toy small epochy 1.0 'tag Epoch: 1'
toy small badpre 1.0 'on_pre exit 1' 'tag Requires: shop-extra'
toy small badpost 1.0 'on_post exit 1'
toy small badpreun 1.0 'on_preun test ! -e /run/refuse'
sign /srv/rpms/*.rpm
toy small unsigned 1.0

publish
printf '[toys]\nname=Toys\nbaseurl=file:///srv/repo\ngpgcheck=1\ngpgkey=file:///etc/pki/rpm-gpg/RPM-GPG-KEY-toys\n' >/etc/yum.repos.d/toys.repo
