import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { artifacts, root } from '../../scripts/release/artifacts.ts'
import { debianHost } from './debian.ts'
import { attempt, eventually, run } from './programs.ts'
import { Supervised } from './supervised.ts'

/** SIGRTMIN+4, which makes systemd shut down. */
const powerOff = 38

/**
 * A Debian machine with a real systemd and only a loopback network. Its changes are kept in memory. /opt/release has
 * the release's files, and /opt/source has this repository.
 */
export class SystemdHost {
  private readonly machine = new Supervised([
    'systemd-nspawn',
    ...'--boot --quiet --console=pipe --register=no --keep-unit --private-network --volatile=overlay'.split(' '),
    ...'--link-journal=no --resolv-conf=off --timezone=off'.split(' '),
    `--directory=${debianHost()}`,
    `--bind-ro=${dirname(artifacts.executable)}:/opt/release`,
    `--bind-ro=${root}:/opt/source`,
    `--bind-ro=${process.execPath}:/usr/local/bin/node`,
    '--',
    '--unit=basic.target',
  ])

  async boot(): Promise<void> {
    await eventually(() => run(this.command('systemctl is-active basic.target')))
    this.write('/etc/hosts', '127.0.0.1 localhost\n::1 localhost\n')
  }

  /** Runs a shell script as root, and returns its output. A failure includes the services' log. */
  run(script: string): string {
    try {
      return run(this.command(script))
    } catch (error) {
      const { stdout } = attempt(this.command('journalctl --unit etcd --unit "synod*" --lines 20 --output cat'))
      throw new Error(`${String(error)}\n${stdout}`, { cause: error })
    }
  }

  write(path: string, text: string): void {
    const file = `/proc/${this.machine.pid}/root${path}`
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }

  property(unit: string, name: string): string {
    return this.run(`systemctl show ${unit} --value --property ${name}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.machine.stop(powerOff)
  }

  private command(script: string): string[] {
    const shell = ['/usr/bin/env', '-i', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'sh', '-ec', script]
    return ['nsenter', `--target=${this.machine.pid}`, '--all', 'timeout', '80', ...shell]
  }
}
