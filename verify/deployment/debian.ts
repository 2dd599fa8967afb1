import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/release/artifacts.ts'
import { run } from './programs.ts'

/** Returns a folder in the cache. `fill` writes it again if `inputs` have changed, or if it was left unfinished. */
export function cached(name: string, inputs: unknown, fill: (folder: string) => void): string {
  const folder = join(root, '.cache/deployment', name)
  const [stamp, digest] = [`${folder}.inputs`, hash('sha256', JSON.stringify(inputs))]
  if (existsSync(stamp) && existsSync(folder) && readFileSync(stamp, 'utf8') === digest) return folder
  for (const path of [stamp, folder]) rmSync(path, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  fill(folder)
  writeFileSync(stamp, digest)
  return folder
}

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
  return cached('base', options, (folder) => {
    run(['unshare', '--mount', 'mmdebstrap', ...options, folder, 'deb http://deb.debian.org/debian bookworm main'])
  })
}

/** A Debian host with systemd, and with Debian's etcd, which has never been started. */
export function debianHost(): string {
  const packages = ['systemd', 'etcd-server', 'etcd-client', 'libatomic1']
  return cached('host', [packages, registerPackages], (folder) => {
    run(['cp', '--archive', `${debianBase()}/.`, folder])
    const install = ['apt-get', 'install', '--yes', '--no-install-recommends', ...packages]
    run(['env', 'DEBIAN_FRONTEND=noninteractive', 'chroot', folder, ...install])
    run(['chroot', folder, 'systemctl', 'disable', 'etcd'])
  })
}
