import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join, resolve } from 'node:path'
import { killProcessTree } from '../../packages/server/src/base/process-tree.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import { freePorts } from '../free-ports.ts'
import { workstation } from './steps.ts'

const root = join(import.meta.dirname, '../..')
/** The ports that the manual uses, from the first of each range: members, replicas of `replicate()`, their HTTP ports, and `serve`. */
const portRanges = [2379, 7001, 8001, 8080]
const portsInRange = 20
const systemPath = /(?<![\w./-])\/(etc|var|srv)\//g

/** A script that was started on a machine. */
export interface Run {
  /** Resolves with the exit code, or with null after a signal. */
  readonly exited: Promise<number | null>
  output(): string
}

/**
 * The machines of one page, as folders on this one. `10.0.0.N` becomes a loopback address, the manual's ports become
 * free ones, and each machine has its own `/etc`, `/var` and `/srv`. The programs in `bin` stand in for those that need
 * root or a network, and for `npx`.
 */
export class Machines {
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-manual-'))
  private readonly firstPort: number
  private readonly shells: Subprocess[] = []

  /** `library` is the folder of the package that programs import as `synod`. By default, it is the last build. */
  static async create(library: string = root): Promise<Machines> {
    return new Machines(library, await freePorts(portRanges.length * portsInRange))
  }

  private constructor(library: string, firstPort: number) {
    this.firstPort = firstPort

    const modules = join(this.folder, 'node_modules')
    mkdirSync(join(modules, '.bin'), { recursive: true })
    symlinkSync(library, join(modules, 'synod'))
    symlinkSync(join(root, 'packages/server/bin/synod.js'), join(modules, '.bin/synod'))
    for (const name of ['@libsql', 'drizzle-orm', 'zod', '.bin/drizzle-kit'])
      symlinkSync(join(root, 'node_modules', name), join(modules, name))

    for (const host of [workstation, 'a', 'b', 'c', 'd']) {
      for (const path of ['home', 'etc/systemd/system', 'var/lib', 'var/backups', 'run'])
        mkdirSync(join(this.folder, host, path), { recursive: true })
    }
  }

  /** Translates the manual's addresses, ports and paths in `text` to those of this test. */
  translate(text: string, host: string): string {
    return text
      .replaceAll(/\b10\.0\.0\.(\d+)/g, '127.0.1.$1')
      .replaceAll(/(?<=:|port |PORT=)\d{4}\b/g, (port) => String(this.portFor(Number(port))))
      .replaceAll(systemPath, (path, _, at: number, all: string) =>
        // `scp FILE a:/etc/…` names a path on another machine.
        /\w:$/.test(all.slice(0, at)) ? path : join(this.folder, host, path),
      )
  }

  private portFor(port: number): number {
    const range = portRanges.findIndex((first) => port >= first && port < first + portsInRange)
    return range === -1 ? port : this.firstPort + range * portsInRange + port - (portRanges[range] ?? 0)
  }

  write(host: string, path: string, text: string): void {
    const file = resolve(this.folder, host, 'home', this.translate(path, host))
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, this.translate(text, host))
  }

  /** Starts a script in the machine's terminal, whose variables and working directory outlast it. */
  start(host: string, script: string): Run {
    const machine = join(this.folder, host)
    const logFile = join(machine, `run/output-${this.shells.length}`)

    const terminal = `set -eao pipefail
      if [[ -f $MACHINE/run/terminal ]]; then source "$MACHINE/run/terminal"; fi
      ${this.translate(script, host)}
      { export -p; printf 'cd %q\\n' "$PWD"; } >"$MACHINE/run/terminal"`
    const shell = new Subprocess('bash', ['-c', terminal], {
      cwd: join(machine, 'home'),
      detached: true,
      stdio: ['ignore'],
      logFile,
      env: {
        PATH: [
          join(import.meta.dirname, 'bin'),
          join(this.folder, 'node_modules/.bin'),
          dirname(process.execPath),
          process.env['PATH'],
        ].join(delimiter),
        HOME: join(machine, 'home'),
        // All machines share their compiled code: Node's cache, and that of `synod start`.
        XDG_CACHE_HOME: join(root, 'node_modules/.cache'),
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
        // Otherwise npm asks the registry for its latest version, from each new home directory.
        npm_config_update_notifier: 'false',
        MACHINE: machine,
        REPOSITORY: root,
        // The defaults of the commands must not reach a real cluster on this machine.
        SYNOD_BASE_PORT: String(this.firstPort),
        SYNOD_ENDPOINTS: `127.0.0.1:${this.firstPort}`,
      },
    })
    this.shells.push(shell)

    return {
      exited: shell.ended().then(({ code }) => code),
      output: () => readFileSync(logFile, 'utf8').replaceAll(machine, ''),
    }
  }

  /** The end of each service's log, for a failure's message. */
  serviceLogs(): string {
    return globSync(join(this.folder, '*/run/*.log'))
      .map((file) => `--- ${file}\n${readFileSync(file, 'utf8').slice(-1500)}`)
      .join('\n')
  }

  /** Kills every script with the processes that it started, and deletes the machines. */
  [Symbol.dispose](): void {
    for (const { child } of this.shells) if (child.pid !== undefined) killProcessTree(child.pid)
    rmSync(this.folder, { recursive: true, maxRetries: 5 })
  }
}
