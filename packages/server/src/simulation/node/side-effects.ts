import childProcess from 'node:child_process'
import fs from 'node:fs'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { redirect, redirectMethod } from './redirect.ts'

// What happens if a simulated process changes real files or runs real programs. A synchronous call takes no simulated
// time, so it is let through to the real machine, and recorded for a warning. An asynchronous one would complete in
// real time, so it fails the seed before it has an effect.

/**
 * The functions of `fs` that can change a file. The others are left alone: `import()` uses them, and caches failures.
 */
const fileChanges =
  /^(open$|(writeFile|appendFile|writev?|f?truncate|copyFile|cp|rename|rm|rmdir|(un|sym)?link|mkdir|mkdtemp(Disposable)?|[fl]?(chmod|chown|utimes))(Sync)?$)/

const remedy = 'Files are not simulated: keep the data in a fake that the scenario creates, such as a Map'

/** Records synchronous file changes and child processes, and refuses asynchronous file changes. */
export function redirectSideEffects(): void {
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    recordCalls(childProcess, name, `child_process.${name}()`)

  for (const owner of [fs, fs.promises]) {
    const changes = Object.keys(owner).filter(
      (name) => fileChanges.test(name) && Reflect.get(owner, name) !== undefined,
    )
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

function recordCalls(owner: object, name: string, call: string): void {
  redirectMethod(owner, name, ({ process, original }, ...values) => {
    record(process, call)
    return original(...values)
  })
}

/** Only a host's first call is recorded, because a logger would fill the timeline. */
function record(process: Process, call: string): void {
  const { sideEffects, timeline } = machineOf(process).site
  const { name } = process.host
  if (sideEffects.has(name)) return

  sideEffects.set(name, call)
  timeline.note(name, `called ${call}, which is not simulated`)
}
