import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { hasProcessGroups, killProcessTree } from '../../packages/server/src/base/process-tree.ts'
import { eventually } from '../deployment/programs.ts'

export const isWindows: boolean = process.platform === 'win32'
export const root: string = join(import.meta.dirname, '../..')
const command = join(root, 'packages/server/bin/synod.js')

/** A running program. Disposing of it kills it and its descendants. */
export class Program implements AsyncDisposable {
  /** Its standard output and error so far. */
  output = ''
  private readonly child: ChildProcess
  private readonly exited: Promise<number | null>

  constructor(file: string, args: readonly string[], options: SpawnOptions = {}) {
    this.child = spawn(file, args, { ...options, detached: hasProcessGroups(), stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (this.output += text))

    this.child.on('error', (error) => (this.output += error.message))
    this.exited = new Promise((resolve) => this.child.on('close', resolve))
  }

  /** Waits until the output matches, and returns the pattern's first group. */
  async printed(pattern: RegExp): Promise<string> {
    await eventually(() => {
      if (!pattern.test(this.output) && this.child.exitCode === null) throw this.failure(`has not printed ${pattern}`)
    })
    const match = pattern.exec(this.output)
    if (match === null) throw this.failure(`has exited without printing ${pattern}`)
    return match[1] ?? match[0]
  }

  /** Waits until the program, and all that share its output, have exited. Returns its exit code. */
  async ended(): Promise<number | null> {
    const timeout = AbortSignal.timeout(90_000)
    return new Promise((resolve, reject) => {
      timeout.addEventListener('abort', () => reject(this.failure('has not ended')))
      void this.exited.then(resolve)
    })
  }

  /** Waits for the exit code 0, and returns the output. */
  async succeeded(): Promise<string> {
    const code = await this.ended()
    if (code !== 0) throw this.failure(`has exited with ${code}`)
    return this.output.trim()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { pid, exitCode, signalCode } = this.child
    if (pid === undefined || exitCode !== null || signalCode !== null) return
    killProcessTree(pid)
    await this.ended()
  }

  private failure(problem: string): Error {
    return new Error(`${this.child.spawnargs.join(' ')} ${problem}:\n${this.output}`)
  }
}

export function synod(args: readonly string[], options: SpawnOptions = {}): Program {
  return new Program(process.execPath, [command, ...args], options)
}

/** Runs the npm that has started this check. It runs scripts in the system's shell, which is cmd.exe on Windows. */
export function npm(args: readonly string[], options: SpawnOptions = {}): Program {
  const cli = process.env['npm_execpath']
  if (cli === undefined) throw new Error('npm was not found: start this check with npm run')
  return new Program(process.execPath, [cli, '--no-update-notifier', ...args], { cwd: root, ...options })
}

/** Runs a command that Synod has printed in the system's shell, as if it had been pasted there. */
export function paste(printed: string): Program {
  const line = printed.trim().replace(/^npx synod/, () => `"${process.execPath}" "${command}"`)
  return new Program(line, [], { shell: true })
}

/** Installs a JavaScript program in `folder` as npm does: behind a `.cmd` file on Windows, and a script elsewhere. */
export function installTool(folder: string, name: string, source: string): void {
  const program = join(folder, `${name}-program.cjs`)
  writeFileSync(program, source)

  const start = `"${process.execPath}" "${program}"`
  if (isWindows) writeFileSync(join(folder, `${name}.cmd`), `@${start} %*\r\n`)
  else writeFileSync(join(folder, name), `#!/bin/sh\nexec ${start} "$@"\n`, { mode: 0o755 })
}

/** This process's environment, with a folder at the front of the search path. */
export function withPath(folder: string): NodeJS.ProcessEnv {
  // Windows calls it Path, and a copy of the environment is case-sensitive.
  const others = Object.entries(process.env).filter(([name]) => name.toUpperCase() !== 'PATH')
  return { ...Object.fromEntries(others), PATH: `${folder}${delimiter}${process.env['PATH']}` }
}
