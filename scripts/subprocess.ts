import { spawn, type ChildProcess, type IOType, type Serializable, type SpawnOptions } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'

// Starts, waits for and stops the child processes of tests, verification programs and benchmarks.

/** The output of a process, and its exit code, which is null after a signal. */
export interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface SubprocessOptions extends Omit<SpawnOptions, 'stdio'> {
  /** Default: three pipes. */
  readonly stdio?: readonly (IOType | 'ipc')[]
  /** Appends standard output and error to this file, whatever `stdio` says about them. */
  readonly logFile?: string
  /** A wait for output, for a message or for the end fails after this long. Default: no limit. */
  readonly waitTimeoutMs?: number
}

/** The children that are killed when this process exits. */
const children = new Set<ChildProcess>()

// This listener comes first, because others remove the directories to which the children write.
process.prependListener('exit', () => {
  for (const child of children) child.kill('SIGKILL')
})

/** A child process. If it ends while somebody waits for its output or a message, the wait fails with its output. */
export class Subprocess implements AsyncDisposable {
  readonly child: ChildProcess
  /** The output so far. Only pipes are collected. */
  stdout = ''
  stderr = ''
  /** Both streams, in the order of arrival. */
  output = ''
  /** Resolves once the process has exited and its streams have closed, or if it could not be started. */
  private readonly closed: Promise<void>
  private readonly outputListeners = new Set<() => void>()
  private readonly waitTimeoutMs: number | undefined
  private startError: Error | undefined

  /** Runs a Node.js program that shares our terminal, and can exchange messages with us. */
  static fork(file: string, args: readonly string[] = [], execArgv: readonly string[] = process.execArgv): Subprocess {
    const stdio = ['inherit', 'inherit', 'inherit', 'ipc'] as const
    return new Subprocess(process.execPath, [...execArgv, file, ...args], { stdio })
  }

  constructor(command: string, args: readonly string[], options: SubprocessOptions = {}) {
    const { stdio = ['pipe', 'pipe', 'pipe'], logFile, waitTimeoutMs, ...spawnOptions } = options
    this.waitTimeoutMs = waitTimeoutMs

    const log = logFile === undefined ? undefined : openSync(logFile, 'a')
    const streams = log === undefined ? [...stdio] : [stdio[0], log, log, ...stdio.slice(3)]
    const child = spawn(command, args, { ...spawnOptions, stdio: streams })
    if (log !== undefined) closeSync(log)
    this.child = child

    children.add(child)
    this.closed = new Promise((resolve) => {
      child.once('close', () => {
        children.delete(child)
        resolve()
      })
    })

    // A process that has started causes an error if a message cannot be sent to it. Its end then fails the next wait.
    child.on('error', (error) => {
      if (child.pid === undefined) this.startError = error
      this.output += `${error.message}\n`
    })
    this.collect('stdout')
    this.collect('stderr')
  }

  private collect(stream: 'stdout' | 'stderr'): void {
    this.child[stream]?.setEncoding('utf8').on('data', (text: string) => {
      this[stream] += text
      this.output += text
      for (const listener of this.outputListeners) listener()
    })
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  /** How the process has ended, such as "exit code 1" or "SIGKILL". */
  get exitStatus(): string {
    return this.child.signalCode ?? `exit code ${this.child.exitCode}`
  }

  /** Writes the last of its standard input. */
  endInput(input: string | Uint8Array = ''): void {
    // The process may close its input before it has read everything.
    this.child.stdin?.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE' && error.code !== 'ECONNRESET') throw error
    })
    this.child.stdin?.end(input)
  }

  /** Waits until its standard output or its standard error matches. */
  async said(pattern: RegExp): Promise<RegExpExecArray> {
    const matched = new Promise<RegExpExecArray>((resolve) => {
      const check = (): void => {
        const match = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
        if (match === null) return
        this.outputListeners.delete(check)
        resolve(match)
      }
      this.outputListeners.add(check)
      check()
    })
    return this.beforeEnd(`the output ${pattern}`, matched)
  }

  /** Waits for the next message that it sends. Earlier messages are not kept. */
  async nextMessage<Message>(): Promise<Message> {
    const received = new Promise<Message>((resolve) => {
      this.child.once('message', (message) => resolve(message as Message))
    })
    return this.beforeEnd('a message', received)
  }

  /** Sends a message, and waits for the next one that comes back. */
  async ask<Response>(request: Serializable): Promise<Response> {
    this.child.send(request)
    return this.nextMessage()
  }

  /** Waits until the process, and all that share its output, have exited. Throws if it could not be started. */
  async ended(): Promise<Ended> {
    await this.inTime('its end', this.closed)
    if (this.startError !== undefined) throw this.startError
    return { code: this.child.exitCode, stdout: this.stdout, stderr: this.stderr }
  }

  /** Waits for the exit code 0, and returns the trimmed output. */
  async succeeded(): Promise<string> {
    const { code } = await this.ended()
    if (code !== 0) throw this.failure(`ended with ${this.exitStatus}`)
    return this.output.trim()
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }

  /** Sends the signal if the process still runs, and waits for its end. SIGKILL also ends a frozen process. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal)
    await this.ended()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
  }

  private async beforeEnd<Result>(awaited: string, event: Promise<Result>): Promise<Result> {
    const endedFirst = this.closed.then(() => {
      throw this.failure(`ended with ${this.exitStatus} before ${awaited}`)
    })
    return this.inTime(awaited, Promise.race([event, endedFirst]))
  }

  private async inTime<Result>(awaited: string, event: Promise<Result>): Promise<Result> {
    const { waitTimeoutMs } = this
    if (waitTimeoutMs === undefined) return event

    let timer: NodeJS.Timeout | undefined
    const timedOut = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(this.failure(`timed out before ${awaited}`)), waitTimeoutMs)
    })
    try {
      return await Promise.race([event, timedOut])
    } finally {
      clearTimeout(timer)
    }
  }

  private failure(problem: string): Error {
    return new Error(`${this.child.spawnargs.join(' ')} ${problem}:\n${this.output}`)
  }
}
