# .ci/release runs nfpm with this file in the unpacked archive of a platform.
name: chronik
arch: ${ARCH}
version: ${VERSION}
section: net
priority: optional
maintainer: The Chronik authors
license: Apache-2.0
description: |
  Kafka-compatible streaming broker
  Chronik speaks Kafka's wire protocol, and acknowledges a record only when it is fsynced.
depends: [passwd]
contents:
  - {src: chronik-server, dst: /usr/bin/chronik-server}
  - {src: cmd/chronik-server/deploy/deb/chronik.service, dst: /usr/lib/systemd/system/chronik.service}
  - src: cmd/chronik-server/deploy/deb/server.properties
    dst: /etc/chronik/server.properties
    type: config|noreplace
    file_info: {mode: 0640, owner: root, group: chronik} # it may hold passwords
  - {src: completions/chronik-server.bash, dst: /usr/share/bash-completion/completions/chronik-server}
  - {src: completions/chronik-server.zsh, dst: /usr/share/zsh/vendor-completions/_chronik-server}
  - {src: completions/chronik-server.fish, dst: /usr/share/fish/vendor_completions.d/chronik-server.fish}
  - {src: cmd/chronik-server/docs/, dst: /usr/share/doc/chronik, type: tree}
  # server.properties names this path. A change of that file would stop upgrades at a prompt of dpkg.
  - {src: reference/configuration.md, dst: /usr/share/doc/chronik/configuration.md, type: symlink}
  - {src: LICENSE, dst: /usr/share/doc/chronik/copyright}
  - {src: licenses/, dst: /usr/share/doc/chronik/licenses, type: tree}
scripts:
  preinstall: cmd/chronik-server/deploy/deb/preinst
  postinstall: cmd/chronik-server/deploy/deb/postinst
  preremove: cmd/chronik-server/deploy/deb/prerm
  postremove: cmd/chronik-server/deploy/deb/postrm
