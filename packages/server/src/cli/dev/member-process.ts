import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { closeSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { printable } from 'synod/internal/core'
import { type Resolvers, withResolvers } from 'synod/internal/runtime'
import { messageOf } from '../../base/exit.ts'
import { isExecutable } from '../../base/package-files.ts'
import { parseLogLine, readableLine } from '../start/readable-line.ts'

/** Receives events from a member's process. */
export interface MemberWatcher {
  /** A warning or an error in its log. Any other output counts as an error. */
  problem(line: string, severity: number): void
  /** The process exited. `how` completes a sentence that begins with its name: "exited with code 1". */
  exited(how: string): void
}

/** The numeric levels in a member's JSON log. */
export const severity = { warning: 40, error: 50 } as const

/** One member of `synod cluster dev`, in its own process. Its log goes to a file, and problems also to the watcher. */
export class MemberProcess {
  readonly name: string
  /** Whether the member has reported that it serves clients. */
  ready = false
  /** Set if the member has reported that it is out of the cluster for good, so that a restart would not help. */
  gone: 'removed' | 'lost-disk' | undefined
  private readonly command: readonly string[]
  private readonly flags: readonly string[]
  private readonly logDescriptor: number
  private readonly watcher: MemberWatcher
  private child: ChildProcess | undefined
  private readonly endSignal: Resolvers<void> = withResolvers()
  private hasEnded = false
  /** Whether the last write to the log file failed. A series of failures is reported only once. */
  private isLogFailing = false

  /** This object closes the log file when the process has ended. `command` is the subcommand of `synod` to run. */
  constructor(
    name: string,
    flags: readonly string[],
    logDescriptor: number,
    watcher: MemberWatcher,
    command: readonly string[] = ['start'],
  ) {
    this.name = name
    this.command = command
    this.flags = flags
    this.logDescriptor = logDescriptor
    this.watcher = watcher
  }

  get running(): boolean {
    return this.child !== undefined && !this.hasEnded
  }

  get pid(): number | undefined {
    return this.child?.pid
  }

  /** Resolves when the process has ended. */
  get ended(): Promise<void> {
    return this.endSignal.promise
  }

  start(): void {
    // The member runs the same program as this process. If that is Synod's single executable, `process.execPath` is
    // all it takes. Otherwise `process.execPath` is Node.js, which needs its own flags and the script's path.
    const program = isExecutable() ? [] : [...process.execArgv, process.argv[1] ?? '']
    // The member gets all its settings as flags, so none may leak in from the environment.
    const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(SYNOD|ETCD)_/.test(name)))

    // `detached` gives the child its own process group. Ctrl-C then reaches only this process, which stops the members
    // gracefully. If this process dies instead, the IPC channel closes, and the member exits when it notices that.
    const child = spawn(process.execPath, [...program, ...this.command, ...this.flags, '--log-format', 'json'], {
      detached: true,
      windowsHide: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      // Turn off the cache in ~/.cache, because a development cluster must write nothing outside its data directory.
      env: { ...environment, NODE_DISABLE_COMPILE_CACHE: '1' },
    })
    this.child = child

    if (child.stderr !== null) createInterface({ input: child.stderr }).on('line', (line) => this.onLogLine(line))

    // `synod start` reports its state over the IPC channel.
    child.on('message', (message) => {
      if (message === 'serving') this.ready = true
      if (message === 'removed' || message === 'lost-disk') this.gone = message
    })
    child.on('error', (error) => this.watcher.problem(`cannot be started: ${error.message}`, severity.error))
    child.on('close', (code, signal) => {
      this.hasEnded = true
      closeSync(this.logDescriptor)
      this.endSignal.resolve()
      this.watcher.exited(signal === null ? `exited with code ${code ?? '?'}` : `was killed by ${signal}`)
    })
  }

  private onLogLine(line: string): void {
    this.appendToLog(line)

    // A line that is not a JSON log record, such as a stack trace, counts as an error.
    const level = parseLogLine(line)?.level ?? severity.error
    if (level >= severity.warning) this.watcher.problem(readableLine(line) ?? printable(line), level)
  }

  /** Appends to the log file. A full disk must not end this process, because all members would stop with it. */
  private appendToLog(line: string): void {
    try {
      writeSync(this.logDescriptor, `${line}\n`)
      this.isLogFailing = false
    } catch (error) {
      if (!this.isLogFailing) this.watcher.problem(`cannot write its log file: ${messageOf(error)}`, severity.error)
      this.isLogFailing = true
    }
  }

  /** Asks the member to stop gracefully. If it is not running, `ended` resolves now, so that nobody waits for it. */
  terminate(): void {
    if (this.running) this.child?.kill('SIGTERM')
    else this.endSignal.resolve()
  }

  kill(): void {
    if (this.running) this.child?.kill('SIGKILL')
  }
}
