import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { containerPid } from './image.ts'
import { eventually } from './programs.ts'

/** A container that runs in the background, below a supervisor such as bubblewrap. */
export class Supervised {
  private output = ''
  private readonly child: ChildProcess
  private readonly closed: Promise<unknown>

  constructor([program = '', ...args]: readonly string[]) {
    this.child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.child.stdout, this.child.stderr]) stream?.on('data', (text) => (this.output += text))
    this.child.on('error', (error) => (this.output += error.message))
    this.closed = new Promise((resolve) => void this.child.on('close', resolve))
  }

  /** The container's main process. Throws if there is none. */
  get pid(): number {
    const { pid, exitCode } = this.child
    const main = pid === undefined || exitCode !== null ? undefined : containerPid(pid)
    if (main === undefined) throw new Error(`the container is not running:\n${this.output}`)
    return main
  }

  /** Waits for a line of output, and returns all output so far. */
  async awaitOutput(pattern: RegExp): Promise<string> {
    await eventually(() => this.child.exitCode !== null || assert.match(this.output, pattern))
    assert.match(this.output, pattern)
    return this.output
  }

  /** Returns the exit code. */
  async stop(signal: NodeJS.Signals | number = 'SIGTERM'): Promise<number | null> {
    if (this.child.exitCode === null) process.kill(this.pid, signal)
    await this.closed
    return this.child.exitCode
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGKILL')
  }
}
