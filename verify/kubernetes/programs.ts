import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'

const cache = join(import.meta.dirname, '.cache')
const condaPackages = [
  'kubernetes-server=1.34.3',
  'kubernetes-client=1.34.3',
  'kubernetes-helm=4.2.0',
  'docker-compose=5.5.1',
]
const conda = join(cache, 'conda')
const debian = join(cache, 'debian')

const paths = {
  helm: join(conda, 'bin/helm'),
  kubectl: join(conda, 'bin/kubectl'),
  kubeadm: join(conda, 'bin/kubeadm'),
  'kube-apiserver': join(conda, 'bin/kube-apiserver'),
  'kube-controller-manager': join(conda, 'bin/kube-controller-manager'),
  'docker-compose': join(conda, 'bin/docker-compose'),
  promtool: join(debian, 'promtool'),
}

/** Returns the path of a program, which is downloaded into the cache on first use. */
export function installed(program: keyof typeof paths): string {
  const path = paths[program]
  if (existsSync(path)) return path
  if (program === 'promtool') unpackPromtool()
  else execFileSync('micromamba', ['create', '--yes', '--prefix', conda, '--channel', 'conda-forge', ...condaPackages])
  return path
}

/** conda-forge's Prometheus has no promtool. This takes it from Debian's package, without installing that. */
function unpackPromtool(): void {
  const cwd = join(debian, 'download')
  mkdirSync(join(cwd, 'lists/partial'), { recursive: true })
  const apt = ['-qq', '-o', `Dir::State::Lists=${join(cwd, 'lists')}`, '-o', `Dir::Cache=${cwd}`]
  const run = (command: string, args: readonly string[]): void =>
    void execFileSync(command, args, { cwd, stdio: 'pipe' })
  run('apt-get', [...apt, 'update'])
  // Debian 13 has a separate promtool package.
  const isSeparate = spawnSync('apt-cache', [...apt, 'show', 'promtool']).status === 0
  run('apt-get', [...apt, 'download', isSeparate ? 'promtool' : 'prometheus'])
  run('dpkg-deb', ['--extract', ...readdirSync(cwd).filter((name) => name.endsWith('.deb')), '.'])
  renameSync(join(cwd, 'usr/bin/promtool'), paths.promtool)
  rmSync(cwd, { recursive: true })
}
