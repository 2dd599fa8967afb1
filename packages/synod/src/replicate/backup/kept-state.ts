/**
 * Preserves the state of a member that has diverged from its peers. The operator may decide that this state is the
 * right one, and make a backup of it with `backupFromDirectory`. A replay of the log could not rebuild it, because a
 * nondeterministic `apply` gives other results the second time.
 *
 * @module
 */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Index, SnapshotSink } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import { readBackup, writeUnverified } from './backup-file.ts'

/** Saves the machine's state, which must be the one after the entry at `index`. */
export async function keepState(directory: string, index: Index, machine: ReplicatedMachine): Promise<void> {
  // Both of these are set only if the storage keeps its own files. `stored` is the member's interface for saving the
  // state to those `files`.
  const { stored } = machine
  const { files } = machine.state.storage

  // A state in memory would end with the process, so write it to a file.
  if (stored === undefined || files === undefined)
    return writeUnverified(join(directory, `diverged-${index}`), () => machine.snapshot())

  // A storage with its own files, such as SQLite, only has to save its latest commands. After a restart, the files may
  // already be ahead of `index`, and the index that they record must not go back.
  //
  // The files are then synced directly. The usual way, `stored.sync`, would never call back, because the member has
  // halted.
  stored.save(Math.max(index, stored.index))
  await promisify(files.sync.bind(files))()
}

/**
 * Loads the newest file that `keepState` has written, unless the machine is already that far. `machineIndex` is the log
 * index that the machine's state has now. Returns the index that it has afterward.
 *
 * `install` begins to replace the machine's state, and returns a sink that takes the bytes of the new one.
 */
export async function loadKeptState(
  directory: string,
  machineIndex: Index,
  install: () => SnapshotSink,
): Promise<Index> {
  const keptIndexes = (await readdir(directory)).map(keptIndexOf)
  const index = Math.max(machineIndex, ...keptIndexes)
  if (index === machineIndex) return index

  const sink = install()
  await readBackup(join(directory, `diverged-${index}`), (bytes) => sink.write(bytes))
  while (sink.prepare?.() === true) continue
  sink.finish()
  return index
}

/** Returns 17 for the file `diverged-17`, and 0 for a file that is not a kept state. */
function keptIndexOf(fileName: string): Index {
  return Number(/^diverged-(\d+)$/.exec(fileName)?.[1] ?? 0)
}
