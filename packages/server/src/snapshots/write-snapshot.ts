import { createHash } from 'node:crypto'
import { closeSync, fsyncSync, openSync, writeFileSync } from 'node:fs'
import type { Store } from 'synod/internal/store'
import type { Origin } from './origin.ts'
import { StoreDatabase } from './store-database.ts'

/** Writes the store as an etcd database followed by its SHA-256, and syncs the file. Returns the size of the file. */
export function writeSnapshot(store: Store, file: string, origin?: Origin): number {
  const descriptor = openSync(file, 'w', 0o600)
  const database = new StoreDatabase(store, origin)
  try {
    // The database is prepared in steps. Nothing else has to run between them here.
    let isPrepared = false
    while (!isPrepared) isPrepared = database.prepare()

    const hash = createHash('sha256')
    for (let pages = database.next(); pages !== undefined; pages = database.next()) {
      hash.update(pages)
      writeFileSync(descriptor, pages)
    }

    const digest = hash.digest()
    writeFileSync(descriptor, digest)
    fsyncSync(descriptor)
    return database.size + digest.length
  } finally {
    database.close()
    closeSync(descriptor)
  }
}
