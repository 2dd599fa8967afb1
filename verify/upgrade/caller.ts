import type { ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { Programs } from './programs.ts'

const timeoutMs = 120_000

export async function until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`)
    await sleep(50)
  }
}

/** A process through which the upgrade check writes: a member or a client. It may run another build at each start. */
export abstract class Caller {
  readonly name: string
  /** The build of its latest start. */
  build: Programs | undefined
  protected readonly directory: string
  private subprocess: Subprocess | undefined

  constructor(name: string, folder: string) {
    this.name = name
    this.directory = join(folder, name)
    writeFileSync(`${this.directory}.log`, '')
  }

  /** Resolves when the process serves. */
  async start(build: Programs): Promise<void> {
    this.build = build
    await this.launch(build)
  }

  protected abstract launch(build: Programs): Promise<void>
  /** Returns true if the write was acknowledged. */
  abstract write(key: string): Promise<boolean>

  /** Runs a program, and waits until it logs `ready`. */
  protected async run(program: readonly string[], ready: string): Promise<ChildProcess> {
    const starts = this.timesLogged(ready)
    const { child } = this.spawn(program)
    await until(`${this.name} serves`, () => {
      this.assertAlive()
      return this.timesLogged(ready) > starts
    })
    return child
  }

  protected spawn(program: readonly string[]): Subprocess {
    const logFile = `${this.directory}.log`
    this.subprocess = new Subprocess(process.execPath, program, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'], logFile })
    return this.subprocess
  }

  assertAlive(): void {
    const { subprocess } = this
    if (subprocess === undefined || subprocess.isRunning) return
    throw new Error(`${this.name} exited by itself with ${subprocess.exitStatus}: see ${this.directory}.log`)
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.assertAlive()
    await this.kill(signal)
  }

  /** Does nothing if the process has ended. */
  async kill(signal: NodeJS.Signals): Promise<void> {
    const { subprocess } = this
    this.subprocess = undefined
    await subprocess?.kill(signal)
  }

  /** Counts over all starts. */
  timesLogged(text: string): number {
    return readFileSync(`${this.directory}.log`, 'utf8').split(text).length - 1
  }
}
