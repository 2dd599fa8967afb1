import { mkdirSync, readFileSync, statSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { today } from 'synod/internal/runtime'
import { refreshCommand } from '../../scripts/build/fresh-bundle.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { Certificates } from './certificates.ts'
import { paths, readStatus, type StatusResponse } from './etcd-api.ts'
import { Endpoint } from './endpoint.ts'

/** How a server is started. etcd's own flags are appended. */
export interface ServerCommand {
  readonly program: string
  readonly arguments: readonly string[]
  /** Added to this process's environment. */
  readonly environment?: Readonly<Record<string, string>>
}

const root = join(import.meta.dirname, '../..')

await refreshCommand()

/** Synod as its users run it. */
export const synod: ServerCommand = {
  program: process.execPath,
  arguments: [join(root, 'packages/server/bin/synod.js'), 'start'],
  environment: { SYNOD_CREATE: today() },
}

/** Synod with another engine. */
export function withEngine(engine: string): ServerCommand {
  return { ...synod, arguments: [...synod.arguments, `--engine=${engine}`] }
}

export function etcd(path: string): ServerCommand {
  return { program: path, arguments: [] }
}

/** A member's name and ports. The advertised peer port differs from the listening port if there is a proxy. */
export interface MemberAddress {
  readonly name: string
  readonly clientPort: number
  readonly peerPort: number
  readonly advertisedPeerPort: number
}

/** A caller may listen on its ports later, so a port that looks free may already be taken. */
const handedOut = new Set<number>()

/**
 * Returns free ports that no earlier call has returned. They are outside the ephemeral range, so a killed member finds
 * its ports still free when it restarts. BENCH_PORTS overrides the range.
 */
export async function freePorts(count: number): Promise<number[]> {
  const range = process.env['BENCH_PORTS'] ?? '20000-31999'
  const [, from, to] = (/^(\d+)-(\d+)$/.exec(range) ?? []).map(Number)
  if (from === undefined || to === undefined)
    throw new Error(`BENCH_PORTS is ${range}: expected a range such as 20000-31999`)

  const size = to - from + 1
  const offset = Math.floor(Math.random() * size)
  const ports: number[] = []
  for (let i = 0; ports.length < count; i++) {
    if (i === size) throw new Error(`no free ports are left in ${range}: set BENCH_PORTS to a larger range`)
    const port = from + ((offset + i) % size)
    if (handedOut.has(port)) continue
    handedOut.add(port)
    if (await isFree(port)) ports.push(port)
  }

  return ports
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer()
  return new Promise((resolve) => {
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** A member's process, which can be killed, frozen, and restarted on the same directory. */
export class ServerProcess {
  readonly place: MemberAddress
  readonly endpoint: Endpoint
  readonly directory: string
  readonly logFile: string
  private readonly command: ServerCommand
  private readonly flags: readonly string[]
  private subprocess: Subprocess | undefined
  private exited: Promise<void> = Promise.resolve()
  private killed = false
  /** Called when the process exits without `kill` or `terminate`. */
  onDeath: (how: string, exitCode: number | null) => void = () => {}

  constructor(
    command: ServerCommand,
    place: MemberAddress,
    all: readonly MemberAddress[],
    dataDir: string,
    extra: readonly string[] = [],
    certificates?: Certificates,
  ) {
    this.command = command
    this.place = place
    this.endpoint = new Endpoint(place.clientPort, certificates?.authority)
    this.directory = join(dataDir, place.name)
    this.logFile = join(dataDir, `${place.name}.log`)

    const scheme = certificates === undefined ? 'http' : 'https'
    const url = (port: number): string => `${scheme}://127.0.0.1:${port}`
    this.flags = Object.entries({
      '--name': place.name,
      '--data-dir': this.directory,
      '--listen-client-urls': url(place.clientPort),
      '--advertise-client-urls': url(place.clientPort),
      '--listen-peer-urls': url(place.peerPort),
      '--initial-advertise-peer-urls': url(place.advertisedPeerPort),
      '--initial-cluster': all.map(({ name, advertisedPeerPort }) => `${name}=${url(advertisedPeerPort)}`).join(','),
      '--initial-cluster-token': 'bench',
    })
      .flat()
      .concat(certificates?.flagsOf(place.name) ?? [], extra)
  }

  get name(): string {
    return this.place.name
  }

  get running(): boolean {
    return this.subprocess !== undefined
  }

  get pid(): number {
    const pid = this.subprocess?.child.pid
    if (pid === undefined) throw new Error(`${this.name} is not running`)
    return pid
  }

  /** Starts the process. `flags` apply only to this start. */
  start(flags: readonly string[] = []): void {
    if (this.subprocess !== undefined) throw new Error(`${this.name} is already running`)

    exitOnSignals()
    mkdirSync(dirname(this.logFile), { recursive: true })
    const subprocess = new Subprocess(this.command.program, [...this.command.arguments, ...this.flags, ...flags], {
      stdio: ['ignore'],
      logFile: this.logFile,
      env: { ...process.env, ...this.command.environment },
      // With a separate process group, Ctrl-C reaches only the parent, which then kills its members.
      detached: true,
    })

    this.subprocess = subprocess
    this.killed = false
    this.exited = subprocess.ended().then(
      ({ code }) => this.onEnd(`exited unexpectedly with ${subprocess.exitStatus}`, code),
      (error: Error) => this.onEnd(`could not be started: ${error.message}`, null),
    )
  }

  private onEnd(how: string, exitCode: number | null): void {
    this.subprocess = undefined
    this.endpoint.close()
    if (!this.killed) this.onDeath(how, exitCode)
  }

  /** Sends SIGKILL, which also ends a stopped process. Resolves when the process is gone. */
  async kill(): Promise<void> {
    this.killed = true
    this.subprocess?.signal('SIGKILL')
    await this.exited
  }

  /** Sends SIGTERM, as an operator would: the member hands leadership over and exits. Resolves when the process is gone. */
  async terminate(): Promise<void> {
    this.killed = true
    this.subprocess?.signal('SIGTERM')
    await this.exited
  }

  /** Sends SIGSTOP: the process does nothing, and its connections stay open. */
  freeze(): void {
    this.subprocess?.signal('SIGSTOP')
  }

  thaw(): void {
    this.subprocess?.signal('SIGCONT')
  }

  async status(timeoutMs: number): Promise<StatusResponse> {
    return readStatus(await this.endpoint.call(paths.status, new Uint8Array(), timeoutMs))
  }

  /** The last lines of its log, for a report. */
  logTail(lines: number): string {
    if (statSync(this.logFile, { throwIfNoEntry: false }) === undefined) return ''
    return readFileSync(this.logFile, 'utf8').trimEnd().split('\n').slice(-lines).join('\n')
  }
}

let exitsOnSignals = false

/**
 * Makes Ctrl-C and SIGTERM call `process.exit`, whose listeners kill the members, unless the program has its own signal
 * listener. Call it only when there are members: a simulation blocks the event loop, and would delay the exit.
 */
export function exitOnSignals(): void {
  if (exitsOnSignals) return
  exitsOnSignals = true
  const exitCodes = { SIGINT: 130, SIGTERM: 143 } as const
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(exitCodes[signal])
    })
}

/**
 * Resolves with the leader once all running members agree on one. Throws after `timeoutMs`, with their last responses.
 */
export async function awaitLeader(members: readonly ServerProcess[], timeoutMs: number): Promise<ServerProcess> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const statuses = await Promise.allSettled(members.map((member) => member.status(1000)))
    // A member that does not respond counts as having no leader, which is ID 0.
    const leaders = new Set(statuses.map((result) => (result.status === 'fulfilled' ? result.value.leader : 0n)))
    const [leader] = leaders
    const at = statuses.findIndex((result) => result.status === 'fulfilled' && result.value.memberId === leader)
    const found = members[at]
    if (leaders.size === 1 && found !== undefined) return found

    if (performance.now() > deadline) {
      const texts = statuses.map((result, i) => {
        const response = result.status === 'fulfilled' ? `leader ${result.value.leader}` : String(result.reason)
        return `${members[i]?.name}: ${response}\n${members[i]?.logTail(5)}`
      })
      throw new Error(`no common leader after ${timeoutMs} ms:\n${texts.join('\n')}`)
    }

    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}
