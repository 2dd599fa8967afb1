import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { Subprocess } from '../../scripts/subprocess.ts'

/** A command that hangs fails the check after this many milliseconds. */
const timeout = 600_000

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** What a command printed, and its exit code. */
export interface Outcome {
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A user's project in a temporary directory. Nothing from this checkout is on its PATH. */
export class Project {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-project-'))
  /** Directories that come first on the PATH, such as that of the user's Node.js. */
  path: readonly string[] = []
  /** Whether the machine's own programs follow them on the PATH. */
  hasSystemPath = true

  constructor() {
    const allowScripts = { synod: true, node: true, bun: true, deno: true }
    this.write('package.json', JSON.stringify({ private: true, scripts: { runtime: 'node --version' }, allowScripts }))
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.folder, file), text)
  }

  /** Runs a command to its end, and returns its outcome even if it fails. */
  attempt(words: readonly string[], input = ''): Outcome {
    const [command = '', ...args] = words
    const { error, ...outcome } = spawnSync(command, args, { ...this.options(), encoding: 'utf8', input, timeout })
    if (error !== undefined) throw new Error(`${words.join(' ')}: ${error.message}`)
    return outcome
  }

  /** Returns the standard output of a command. Throws with all its output if it fails. */
  run(...words: readonly string[]): string {
    const { status, stdout, stderr } = this.attempt(words)
    if (status === 0) return stdout
    throw new Error(`${words.join(' ')} exited with ${status}:\n${stdout}${stderr}`)
  }

  /** Starts a command and waits until it prints `ready`. Then calls `use`, stops the command with Ctrl-C, and returns it. */
  async whileRunning(words: readonly string[], ready: string, use: () => Promise<void> | void): Promise<Subprocess> {
    const [command = '', ...args] = words
    // In its own process group, as in a terminal, which sends Ctrl-C to the whole group.
    const started = new Subprocess(command, args, { ...this.options(), detached: true, timeout })
    const { pid } = started.child

    const stopListening = (): void => {
      for (const signal of stopSignals) process.off(signal, stopBoth)
    }
    const stop = (): void => {
      if (pid !== undefined && started.isRunning) process.kill(-pid, 'SIGINT')
    }
    // A signal that ends this process does not reach the command's group.
    const stopBoth = (signal: NodeJS.Signals): void => {
      stop()
      stopListening()
      process.kill(process.pid, signal)
    }
    for (const signal of stopSignals) process.on(signal, stopBoth)

    try {
      await started.said(new RegExp(RegExp.escape(ready)))
      await use()
    } finally {
      stop()
      await started.ended().finally(stopListening)
    }
    return started
  }

  private options(): { readonly cwd: string; readonly env: NodeJS.ProcessEnv } {
    const systemPath = (process.env['PATH'] ?? '')
      .split(delimiter)
      .filter((directory) => !directory.includes('node_modules'))
    const variables = Object.entries(process.env).filter(
      ([name]) => !/^(npm_|SYNOD_|INIT_CWD|NODE_(?!EXTRA_CA_CERTS))/i.test(name),
    )
    const PATH = [...this.path, ...(this.hasSystemPath ? systemPath : [])].join(delimiter)
    return { cwd: this.folder, env: { ...Object.fromEntries(variables), PATH, DENO_NO_UPDATE_CHECK: '1' } }
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
