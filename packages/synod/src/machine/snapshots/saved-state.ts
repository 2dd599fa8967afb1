import { Malformed, type Index } from '../../core/index.ts'
import { HeadRecords } from './head-records.ts'
import type { Head } from '../log/head.ts'
import type { MachineState } from '../apply/machine-state.ts'
import { StorageFailure, type StorageFiles, type StorageProgress } from '../contract/storage.ts'
import type { SystemState } from '../system/system-state.ts'

/**
 * Some storages of the user's data, such as SQLite, have files of their own. This class tracks what those files
 * contain, so that a save writes only the difference.
 *
 * Beside the user's data, the files hold Synod's own state as texts called _records_. Those have the head and the
 * system state. A damaged record causes a `StorageFailure`, which halts the member.
 */
export class SavedState {
  /** The last log entry that the files contain. */
  index: Index = 0
  /** Reads the head from the records, and works out which records a save must write or delete. */
  private readonly headRecords = new HeadRecords()
  /** Set while the system state is still being loaded. */
  private loading: Iterator<void> | undefined

  /** Notes what the files contain, at startup or after a snapshot has replaced them. Returns the head in them. */
  track({ index, records }: StorageProgress): Head {
    this.index = index
    return treatMalformedAsCorrupt(() => this.headRecords.read(records))
  }

  /** Prepares to load the saved system state into `system`. That state may be large, so `loadMore` does it in steps. */
  beginLoading(system: SystemState, { records }: StorageProgress): void {
    this.loading = system.loadRecords(records)
  }

  /** Loads a part of the system state. Returns true if more is left. */
  loadMore(): boolean {
    const isDone = treatMalformedAsCorrupt(() => this.loading?.next().done) === true
    if (isDone) this.loading = undefined
    return this.loading !== undefined
  }

  /** Notes that an effect is done, so that the next save deletes its record. */
  effectPerformed(id: number): void {
    this.headRecords.effectPerformed(id)
  }

  /** Writes the changes since the last save. `index` is the last entry that was applied to `state`. */
  save(files: StorageFiles, index: Index, state: MachineState): void {
    files.save(index, this.headRecords.changes(state))
    this.index = index
  }
}

function treatMalformedAsCorrupt<Value>(read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof Malformed ? new StorageFailure(error.message, { code: 'corrupt', cause: error }) : error
  }
}
