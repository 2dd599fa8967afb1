import childProcess from 'node:child_process'
import fs from 'node:fs'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { redirect, redirectMethod } from './redirect.ts'

// Files and child processes are not simulated. If a simulated process changes a file or runs a program, there are two
// cases:
//
// - A synchronous call takes no simulated time, so it cannot disturb the order of events. It goes through to the real
//   machine, and is recorded so that the user can be warned.
// - An asynchronous call would complete in real time, and the run could not be replayed. It fails the simulation before
//   it has an effect.
//
// `redirect` and `redirectMethod` replace a Node.js function only for simulated processes. Other callers get the
// original. The replacement is told which simulated `process` has called it.

/**
 * The functions of `fs` that can change a file. Each stands for its variant with `Sync` too. `open` is not listed,
 * because its two variants are treated differently.
 *
 * Functions that only read are left alone. `import()` uses them, and would cache the failure if we refused one.
 */
const fileChanges: ReadonlySet<string> = new Set(
  [
    ['writeFile', 'appendFile', 'write', 'writev', 'truncate', 'ftruncate'],
    ['copyFile', 'cp', 'rename', 'rm', 'link', 'unlink', 'symlink'],
    ['mkdir', 'rmdir', 'mkdtemp', 'mkdtempDisposable'],
    ['chmod', 'fchmod', 'lchmod', 'chown', 'fchown', 'lchown', 'utimes', 'futimes', 'lutimes'],
  ].flat(),
)

/** `open` always counts as a change. `openSync` is handled separately, because its flags tell whether it writes. */
function changesFiles(name: string): boolean {
  return name === 'open' || fileChanges.has(name.replace(/Sync$/, ''))
}

const remedy = 'Files are not simulated: keep the data in a fake that the scenario creates, such as a Map'

/** Records synchronous file changes and child processes, and refuses asynchronous file changes. */
export function redirectSideEffects(): void {
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    recordCalls(childProcess, name, `child_process.${name}()`)

  for (const owner of [fs, fs.promises]) {
    // Some names, such as `lchmod`, are listed on every platform, but undefined on most.
    const changes = Object.keys(owner).filter((name) => changesFiles(name) && Reflect.get(owner, name) !== undefined)
    for (const name of changes) {
      if (name.endsWith('Sync')) recordCalls(owner, name, `fs.${name}()`)
      else redirect(owner, name, (process) => refuseRealIo(process, `fs.${name}()`, remedy))
    }
  }

  redirectMethod(fs, 'openSync', ({ process, original }, path: unknown, flags?: string | number, ...rest) => {
    if (opensForWriting(flags)) record(process, 'fs.openSync() for writing')
    return original(path, flags, ...rest)
  })
}

function opensForWriting(flags: string | number | undefined): boolean {
  const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC } = fs.constants
  if (typeof flags === 'number') return (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0
  return /[wa+]/.test(flags ?? 'r')
}

/** Lets the function run as usual, but records a call from a simulated process under the description `call`. */
function recordCalls(owner: object, name: string, call: string): void {
  redirectMethod(owner, name, ({ process, original }, ...values) => {
    record(process, call)
    return original(...values)
  })
}

/** Notes the side effect for the report. Only each machine's first one counts, or a logger would fill the timeline. */
function record(process: Process, call: string): void {
  const { sideEffects, timeline } = machineOf(process).site
  const { name } = process.host
  if (sideEffects.has(name)) return

  sideEffects.set(name, call)
  timeline.note(name, `called ${call}, which is not simulated`)
}
