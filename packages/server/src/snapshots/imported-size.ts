import { changeOverhead } from 'synod/internal/store'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import { bucketNames, readChange } from './etcd-rows.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'

// Estimates how large etcd's data would be in Synod, while etcd may be running. Each time etcd commits, it may reuse
// pages that we are reading. So the database is read in short slices, and a slice that overlaps a commit is read again.

/** The result of reading some consecutive rows. */
interface Slice {
  /** How much of the quota the slice's rows would use. */
  readonly bytes: number
  /** The key of the slice's last row, after which the next slice begins. Undefined if no rows are left. */
  readonly last: Uint8Array | undefined
}

/** A slice takes a few milliseconds, so most fit between two of etcd's commits. */
const sliceBytes = 256 * 1024
const attemptsMax = 200

/**
 * Returns how much of Synod's quota the revisions in etcd's database would use, including those that a compaction in
 * progress has not deleted yet. It keeps no data in memory, which the running etcd may need. Throws `SnapshotUnusable`.
 */
export function importedSize(database: string): number {
  let bytes = 0
  // The key after which the next slice begins. The empty key comes before all rows.
  let after: Slice['last'] = new Uint8Array(0)
  while (after !== undefined) {
    const slice = readSliceWithRetries(database, after)
    bytes += slice.bytes
    after = slice.last
  }
  return bytes
}

function readSliceWithRetries(database: string, after: Uint8Array): Slice {
  for (let attempt = 1; ; attempt++) {
    try {
      return readSlice(database, after)
    } catch (error) {
      // Retry also after an error that reports damage, because a page that etcd has just reused looks damaged.
      if (!(error instanceof SnapshotUnusable) || attempt === attemptsMax) throw error
    }
  }
}

/** Measures the rows after the key `after`. Throws `SnapshotUnusable` if etcd has committed meanwhile. */
function readSlice(database: string, after: Uint8Array): Slice {
  const file = new BboltFile(database)
  try {
    let bytes = 0
    let last: Slice['last']
    for (const row of file.rows(bucketNames.keys, after)) {
      // `rows` starts at the beginning of a page, so it may repeat rows of the previous slice.
      if (Buffer.compare(row.key, after) <= 0) continue

      const change = readChange(row)
      if (change === undefined) throw new SnapshotUnusable(`${database} has a revision that cannot be read`)
      bytes += changeOverhead + change.kv.key.length + change.kv.value.length
      if (bytes >= sliceBytes) {
        last = row.key
        break
      }
    }

    if (file.hasChanged()) throw new SnapshotUnusable(`${database} changes faster than it can be read`)
    return { bytes, last }
  } finally {
    file.close()
  }
}
