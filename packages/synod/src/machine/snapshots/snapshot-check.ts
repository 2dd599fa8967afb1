import type { SnapshotSink } from '../../core/index.ts'
import { sumOf, type Page } from '../collections/pages.ts'
import { TablesSink, type GrowingTree } from '../collections/tables-sink.ts'
import type { Head } from '../log/head.ts'
import { MachineSink } from './snapshot.ts'
import { systemLimits } from '../system/limits.ts'
import { SystemState } from '../system/system-state.ts'

/** The check drops the pages of keys, timers and events whenever it has loaded this many. */
const pagesKeptMax = 256

/**
 * Returns a sink that reads a snapshot as a member would, but keeps almost none of it in memory. Any call may throw
 * `Malformed`, or a `StorageFailure` for the snapshot of a later release.
 *
 * It checks the head, Synod's own pages, and the tables of collections. The other kinds of storage are skipped. A SQLite
 * database checks its pages while it is copied. An immutable state or a custom storage could only be checked by loading
 * a second copy with the user's code.
 *
 * `onHead` is told the snapshot's head.
 */
export function snapshotCheck(onHead: (head: Head) => void): SnapshotSink {
  let system = emptySystemState()
  let pagesLoaded = 0

  const checkPage = (name: string, text: string): void => {
    system.load(name, text)
    pagesLoaded++
    if (pagesLoaded % pagesKeptMax === 0) system = emptySystemState()
  }
  const checkStorage = (head: Head): SnapshotSink => {
    onHead(head)
    return storageCheck(head)
  }
  return new MachineSink(checkStorage, checkPage)
}

function emptySystemState(): SystemState {
  return new SystemState({ isSaved: false, isByzantine: false, limits: systemLimits, seed: 0 })
}

function storageCheck({ kind }: Head): SnapshotSink {
  if (kind !== 'collections') return { write() {}, finish() {} }

  const tables = new TablesSink(
    () => new RowCounter(),
    () => undefined,
  )
  return {
    write(bytes) {
      // Check each chunk at once, so that the chunks do not pile up.
      tables.write(bytes)
      tables.prepare()
    },
    finish: () => tables.finish(),
  }
}

/** Computes a table's size and checksum, and discards its rows. */
class RowCounter implements GrowingTree {
  size = 0
  sum = 0

  append(page: Page, count: number): void {
    this.size += count
    this.sum = (this.sum + sumOf(page)) | 0
  }
}
