# The Debian package and the RPM, as nfpm reads them. .ci/package/build fills in the variables.
name: golem
arch: ${ARCH}
platform: linux
version: ${PACKAGE_VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: Apache-2.0
description: |
  configure this host from a file, and undo it exactly
  golem brings one Linux host to what an HCL file says, shows first what it will
  do, and can take back exactly what it did: files, packages, services, users,
  containers. Nothing stays resident.
recommends:
  - ca-certificates
contents:
  - src: ${STAGE}/usr/
    dst: /usr
    type: tree
    expand: true
    file_info: {owner: root, group: root}
  - src: .ci/package/golem.hcl
    dst: /etc/golem/golem.hcl
    type: config|noreplace
    file_info: {mode: 0644}
  - dst: /etc/golem
    type: dir
    packager: rpm
    file_info: {mode: 0755}
  - dst: /etc/golem/host
    type: dir
    file_info: {mode: 0755}
overrides:
  deb:
    suggests:
      - openssh-client
      - podman | docker.io
    scripts:
      postinstall: .ci/package/postinst
      preremove: .ci/package/prerm
      postremove: .ci/package/postrm
  rpm:
    suggests:
      - openssh-clients
      - podman
    scripts:
      postinstall: .ci/package/rpm-post
      preremove: .ci/package/rpm-preun
      postremove: .ci/package/rpm-post
deb:
  compression: xz
rpm:
  compression: xz
  buildhost: golem.invalid
