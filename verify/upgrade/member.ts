import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReplicationEngine } from 'synod'
import type { Programs } from './programs.ts'
import type { Kind } from './replica-program.ts'

const timeoutMs = 120_000

export async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`)
    await sleep(50)
  }
}

/** A member of a cluster in the upgrade check. It is a process, which may run another build at each start. */
export abstract class Member {
  readonly name: string
  protected readonly directory: string
  protected child: ChildProcess | undefined

  constructor(name: string, folder: string) {
    this.name = name
    this.directory = join(folder, name)
    writeFileSync(`${this.directory}.log`, '')
  }

  /** Resolves when the member serves. */
  abstract start(build: Programs): Promise<void>
  /** Returns true if the write was acknowledged. */
  abstract write(key: string): Promise<boolean>
  /** The index of the last decided log entry. */
  abstract index(): Promise<number>

  /** Runs a program, and waits until it logs `ready`. */
  protected async run(program: readonly string[], ready: string): Promise<ChildProcess> {
    const starts = this.timesLogged(ready)
    const child = this.spawn(program)
    await until(`${this.name} serves`, () => {
      this.assertAlive()
      return this.timesLogged(ready) > starts
    })
    return child
  }

  protected spawn(program: readonly string[]): ChildProcess {
    const log = openSync(`${this.directory}.log`, 'a')
    const child = spawn(process.execPath, program, { stdio: ['ignore', log, log, 'ipc'] })
    closeSync(log)

    const kill = (): boolean => child.kill('SIGKILL')
    process.once('exit', kill)
    child.once('exit', () => process.off('exit', kill))

    this.child = child
    return child
  }

  assertAlive(): void {
    const end = this.child?.exitCode ?? this.child?.signalCode ?? undefined
    if (end !== undefined) throw new Error(`${this.name} exited by itself (${end}): see ${this.directory}.log`)
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.assertAlive()
    await this.kill(signal)
  }

  /** Does nothing if the process has ended. */
  async kill(signal: NodeJS.Signals): Promise<void> {
    const { child } = this
    this.child = undefined
    if (child?.kill(signal) === true) await once(child, 'exit')
  }

  /** Counts over all starts. */
  timesLogged(text: string): number {
    return readFileSync(`${this.directory}.log`, 'utf8').split(text).length - 1
  }
}

/** The server or `replicate()`, with one engine. */
export interface Cluster {
  readonly members: readonly Member[]
  /** Writes the data with which the upgrade begins. */
  fill?(): Promise<void>
  /** Writes enough bytes that these members reuse their journal's segments. */
  fillJournals?(running: readonly Member[]): Promise<void>
  /** Waits until these members have the kind of snapshot that is hardest to send. */
  awaitSnapshots?(running: readonly Member[]): Promise<void>
  /** Finalizes the upgrade to the old release, which all members run. */
  finalizeOld?(): Promise<void>
  /** Finalizes the upgrade, and checks that the last release then stops. The server has nothing to finalize. */
  finalize?(old: Programs, current: Programs): Promise<void>
  /** Throws unless all members have the same state, with all of these keys. */
  compare(acknowledged: readonly string[]): Promise<void>
}

/** Waits until each of the members has decided this many more entries. */
export async function advance(members: readonly Member[], entries: number): Promise<void> {
  await Promise.all(
    members.map(async (member) => {
      const enough = (await member.index()) + entries
      await until(`${member.name} reaches index ${enough}`, async () => (await member.index()) > enough)
    }),
  )
}

export interface Setup {
  readonly engine: ReplicationEngine
  /** Whether the members need signing keys. */
  readonly signs: boolean
  /** The kind of state for `replicate()`. */
  readonly kind: Kind
  readonly names: readonly string[]
  /** For data and logs. */
  readonly folder: string
  /** The first port. */
  readonly port: number
}
