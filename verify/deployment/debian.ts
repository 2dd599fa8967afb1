import { cached } from '../cache.ts'
import { run } from './programs.ts'

/** Makes the packages that were extracted into $1 count as installed. Running their scripts would triple the time. */
const registerPackages = `
  set -e
  cd "$1"
  mkdir -p var/lib/dpkg/info var/lib/dpkg/updates usr/local/bin
  for package in var/cache/apt/archives/*.deb; do
    dpkg-deb --info "$package" control
    printf 'Status: install ok installed\\n\\n'
    rm "$package"
  done >var/lib/dpkg/status
  cp usr/share/base-passwd/passwd.master etc/passwd
  cp usr/share/base-passwd/group.master etc/group
  echo force-unsafe-io >etc/dpkg/dpkg.cfg.d/unsafe-io
  rm -r usr/share/doc/* usr/share/info usr/share/locale usr/share/man`

/** A minimal Debian 12 with apt, like the image debian:bookworm-slim. It keeps its package lists, which saves time. */
export function debianBase(): string {
  const options = [
    '--variant=extract',
    '--include=?essential',
    '--include=apt,mawk,usr-is-merged',
    '--skip=cleanup/apt',
    '--aptopt=Acquire::Languages "none"',
    `--extract-hook=${registerPackages}`,
    'bookworm',
  ]
  return cached('deployment/base', options, (folder) => {
    run(['unshare', '--mount', 'mmdebstrap', ...options, folder])
  })
}

/** A Debian host with systemd, and with Debian's etcd, which has never been started. */
export function debianHost(): string {
  const packages = ['systemd', 'etcd-server', 'etcd-client', 'libatomic1']
  return cached('deployment/host', [packages, registerPackages], (folder) => {
    run(['cp', '--archive', `${debianBase()}/.`, folder])
    const install = ['apt-get', 'install', '--yes', '--no-install-recommends', ...packages]
    run(['env', 'DEBIAN_FRONTEND=noninteractive', 'chroot', folder, ...install])
    run(['chroot', folder, 'systemctl', 'disable', 'etcd'])
  })
}
