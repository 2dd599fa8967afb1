import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import { chunkBytes, type Edit, type Medium } from '../medium.ts'
import { openDatabase } from '../node-sqlite.ts'

/**
 * Keeps the database of a simulated member in memory. After a restart, the member restores it from its snapshot and
 * log, like any other state.
 *
 * Unlike a real file, it must not use auto-vacuum. A restored snapshot has a rollback journal instead of a WAL, and
 * SQLite 3.53 then loses pages that an undone DROP TABLE had moved.
 */
export class MemoryMedium implements Medium {
  db: DatabaseSync = openDatabase(':memory:')

  constructor() {
    if (typeof this.db.serialize !== 'function')
      throw new Error(`simulating sqlite() needs Node.js 26.1 or later, but this is Node.js ${process.version}`)
  }

  commit(): void {
    this.db.exec('COMMIT')
  }

  /** Copies the whole database at once, and returns a source that hands out the copy in chunks. */
  snapshot(): SnapshotSource {
    let rest = this.db.serialize()
    return {
      next() {
        const chunk = rest.subarray(0, chunkBytes)
        rest = rest.subarray(chunkBytes)
        return chunk.length === 0 ? undefined : chunk
      },
      close() {},
    }
  }

  /**
   * Returns a sink that collects the chunks of a snapshot. Its `finish` opens them as a new database, lets `adjust`
   * edit that, and then replaces the current database.
   */
  install(adjust: Edit): SnapshotSink {
    const chunks: Uint8Array[] = []
    return {
      write: (bytes) => {
        // Keep a copy, because the caller may reuse its buffer.
        chunks.push(Uint8Array.from(bytes))
      },
      finish: () => {
        const db = openDatabase(':memory:')
        db.deserialize(Buffer.concat(chunks))

        // The edit comes in steps so that a real member can pause between them. Here they all run at once.
        db.exec('BEGIN')
        const steps = adjust(db)
        while (steps.next().done !== true) continue
        db.exec('COMMIT')

        this.db.close()
        this.db = db
      },
    }
  }

  close(): void {
    this.db.close()
  }
}
