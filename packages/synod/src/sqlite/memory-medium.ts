import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSink, SnapshotSource } from '../core/index.ts'
import { chunkBytes, type Edit, type Medium } from './medium.ts'
import { openDatabase } from './node-sqlite.ts'

/**
 * Keeps the database of a simulated member in memory. After a restart, the member restores it from its snapshot and
 * log, like any other state.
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
   * Replaces the database with the snapshot that the sink receives. `adjust` first edits the new database, in steps.
   */
  install(adjust: Edit): SnapshotSink {
    const chunks: Uint8Array[] = []
    return {
      write: (bytes) => void chunks.push(Uint8Array.from(bytes)),
      finish: () => {
        const db = openDatabase(':memory:')
        db.deserialize(Buffer.concat(chunks))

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
