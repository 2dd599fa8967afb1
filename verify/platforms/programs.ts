import { writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { hasProcessGroups, killProcessTree } from '../../packages/server/src/base/process-tree.ts'
import { Subprocess, type SubprocessOptions } from '../../scripts/subprocess.ts'

export const isWindows: boolean = process.platform === 'win32'
export const root: string = join(import.meta.dirname, '../..')
const command = join(root, 'packages/server/bin/synod.js')

/** A running program. Killing it, or disposing of it, also kills its descendants. */
export class Program extends Subprocess {
  constructor(file: string, args: readonly string[], options: SubprocessOptions = {}) {
    const stdio = ['ignore', 'pipe', 'pipe'] as const
    super(file, args, { ...options, stdio, detached: hasProcessGroups(), waitTimeoutMs: 90_000 })
  }

  override async kill(): Promise<void> {
    const { pid } = this.child
    if (pid === undefined || !this.isRunning) return
    killProcessTree(pid)
    await this.ended()
  }
}

export function synod(args: readonly string[], options: SubprocessOptions = {}): Program {
  return new Program(process.execPath, [command, ...args], options)
}

/** Runs the npm that has started this check. It runs scripts in the system's shell, which is cmd.exe on Windows. */
export function npm(args: readonly string[], options: SubprocessOptions = {}): Program {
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
