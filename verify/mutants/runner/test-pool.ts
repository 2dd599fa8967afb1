import { spawn, type ChildProcess } from 'node:child_process'
import { resolve as resolvePath } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { TaskMeta } from 'vitest'
import type { Instrumented } from './instrumented.ts'
import type { Mutation } from './mutant.ts'
import type { Switched } from './switches.ts'

/** The tests of one file: those with these IDs, those with this text in their title, or all. */
export interface Selection {
  readonly file: string
  readonly ids?: readonly string[]
  readonly title?: string | undefined
}

/** Test files that run in order, in one thread. The `Switched` jobs of a process share theirs, and others get a new one. */
export interface Job {
  readonly mutant: Mutation | Instrumented | Switched
  readonly files: readonly Selection[]
  /** Stops an endless loop. Other load on the machine does not count toward this limit. */
  readonly cpuSeconds: number
}

export interface TestResult {
  readonly file: string
  readonly id: string
  readonly title: string
  /** Undefined if the test passed. */
  readonly error: string | undefined
  readonly meta: TaskMeta
}

/** A message from test-process.ts. `idle` means that the job has ended. */
export type Message =
  | { readonly type: 'test'; readonly test: TestResult }
  | { readonly type: 'error'; readonly error: string }
  | { readonly type: 'timeout' | 'idle' }

export type Verdict =
  | { readonly outcome: 'caught'; readonly by: TestResult }
  | { readonly outcome: 'survived' | 'timeout' | 'error'; readonly why: string }

export interface JobResult {
  readonly tests: readonly TestResult[]
  /** The first failure decides. Only a failed test is a catch: a timeout, a crash or an import error is not. */
  readonly verdict: Verdict
}

interface PoolOptions {
  /** Whether a job stops at its first failed test. */
  readonly bail: boolean
}

/** Its keys cover the text of a module, so a mutant never stands in for the original. */
const compileCache = resolvePath('node_modules/.cache/node-compile')

/** A test may hang after it has failed. Its process is replaced if it is not idle after this time. */
const cleanupMs = 10_000

/** Runs jobs in Vitest processes. Starting one costs more than most jobs, so they are reused. */
export class TestPool implements Disposable {
  private readonly idle: ChildProcess[] = []
  private readonly options: PoolOptions

  constructor(options: PoolOptions) {
    this.options = options
  }

  run(job: Job): Promise<JobResult> {
    const child = this.idle.pop() ?? this.startProcess()
    return new Promise((resolve) => {
      const tests: TestResult[] = []
      let verdict: Verdict | undefined
      let cleanup: NodeJS.Timeout | undefined
      let stderr = ''

      // Ends the job. The `fallback` applies if no test has failed. Only an idle process is reused.
      const end = (fallback: Verdict, isIdle = false): void => {
        clearTimeout(cleanup)
        child.removeAllListeners('message').removeAllListeners('close').removeAllListeners('error')
        child.stderr?.removeAllListeners('data')
        if (isIdle) this.idle.push(child)
        else child.kill('SIGKILL')
        resolve({ tests, verdict: verdict ?? fallback })
      }

      child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-2000)))
      child.on('error', (error) => end({ outcome: 'error', why: `the process failed: ${error.message}` }))
      child.on('close', (code, signal) =>
        end({ outcome: 'error', why: `the process exited with ${code ?? signal} ${stderr}` }),
      )
      child.on('message', (message: Message) => {
        if (message.type === 'test') {
          tests.push(message.test)
          verdict ??= verdictOf(message.test)
          if (verdict !== undefined && this.options.bail) cleanup ??= setTimeout(end, cleanupMs, verdict)
        } else if (message.type === 'error') verdict ??= { outcome: 'error', why: `outside a test: ${message.error}` }
        else if (message.type === 'timeout') end({ outcome: 'timeout', why: `over ${job.cpuSeconds} s of CPU time` })
        else if (tests.length === 0) end({ outcome: 'error', why: 'no test matches' }, true)
        else end({ outcome: 'survived', why: 'the tests pass' }, true)
      })

      child.send(job)
    })
  }

  [Symbol.dispose](): void {
    this.endProcesses()
  }

  /** Ends the idle processes. Later jobs start new ones. */
  endProcesses(): void {
    for (const child of this.idle.splice(0)) child.kill('SIGKILL')
  }

  private startProcess(): ChildProcess {
    const { bail } = this.options
    const program = fileURLToPath(new URL('test-process.ts', import.meta.url))
    return spawn(process.execPath, [program, ...(bail ? ['--bail'] : [])], {
      env: { ...process.env, SYNOD_MUTANT: '', NODE_COMPILE_CACHE: compileCache },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
  }
}

function verdictOf(test: TestResult): Verdict | undefined {
  if (test.error === undefined) return undefined
  return /^(?:Test|Hook) timed out in/.test(test.error)
    ? { outcome: 'timeout', why: `"${test.title}" reached its time limit` }
    : { outcome: 'caught', by: test }
}

/** Selects exactly these tests. Files are in the order of their first test. */
export function selectionOf(tests: readonly TestResult[]): Selection[] {
  return [...Map.groupBy(tests, ({ file }) => file)].map(([file, ofFile]) => ({
    file,
    ids: ofFile.map(({ id }) => id),
  }))
}
