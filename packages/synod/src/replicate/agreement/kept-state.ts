/**
 * A state in memory ends with its process, and a replay cannot reproduce what a nondeterministic `apply` has done. A
 * member that diverges therefore writes its state to a file, from which `backupFromDirectory` continues. A storage with
 * its own files saves the commands that they still lack.
 *
 * @module
 */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Index, SnapshotSink } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import { readBackup, writeBackup } from '../backup/backup-file.ts'

/** Saves the machine's state, which must be the one after the entry at `index`. */
export async function keepState(directory: string, index: Index, machine: ReplicatedMachine): Promise<void> {
  const { stored } = machine
  const { files } = machine.state.storage
  // `stored` and `files` exist only for a storage with its own files, such as SQLite.
  if (stored === undefined || files === undefined)
    return writeBackup(join(directory, `diverged-${index}`), async () => machine.snapshot())

  // Sync the files directly: `stored.sync` would not call back, because the member has halted.
  stored.save(Math.max(index, stored.index))
  await promisify(files.sync.bind(files))()
}

/** Loads the kept state if there is one after the index `loaded`. Returns the index that the machine has then. */
export async function loadKeptState(directory: string, loaded: Index, install: () => SnapshotSink): Promise<Index> {
  // Any other file counts as index 0.
  const indexes = (await readdir(directory)).map((name) => Number(/^diverged-(\d+)$/.exec(name)?.[1] ?? 0))
  const index = Math.max(loaded, ...indexes)
  if (index === loaded) return index

  const sink = install()
  await readBackup(join(directory, `diverged-${index}`), (bytes) => sink.write(bytes))
  // `prepare` works in steps, and returns true while more remain.
  while (sink.prepare?.() === true) continue
  sink.finish()
  return index
}
