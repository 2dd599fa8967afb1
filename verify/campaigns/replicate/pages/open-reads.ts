/**
 * An extension or a virtual table can leave a read open on a connection, which then keeps showing an old state.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { nodeSqlite } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import type { Host } from './host.ts'
import { queryNow } from './reads.ts'
import { replace } from './replace.ts'
import { act } from './restarts.ts'
import { commit, finishWork, overtake, read } from './scenes.ts'
import { insertPages, scriptOf } from './scripts.ts'
import type { Steps } from './steps.ts'

/** Another member writes while reads are open on the connections of this one, which must then see that write. */
export function* overtakeOpenReads(host: Host, hosts: readonly Host[]): Steps {
  const { log } = host.trial

  // A text that is in the statement cache would not be prepared again.
  const careless = `SELECT ${log.entries.length} AS leaves_a_read_open`
  const endReads = leaveReadsOpenAt(careless, host)

  try {
    // SQLite would refuse to drop a table beside an open read, so these transactions only add rows.
    const addition = scriptOf('single', [insertPages(1)])
    yield* finishWork(host)
    act(host, () => queryNow(host, careless))
    yield* commit(host, scriptOf('commit', [careless]))

    yield* overtake(host, hosts, addition)
    yield* read(host)
    yield* commit(host, addition)
  } finally {
    endReads()
  }
}

/** Each of the member's connections that prepares this statement also begins a read. Returns a function that ends those. */
function leaveReadsOpenAt(careless: string, { member, trial }: Host): () => void {
  const { prototype } = nodeSqlite().DatabaseSync
  const prepare = Reflect.get(prototype, 'prepare')
  const reads = new Map<Iterator<unknown>, DatabaseSync>()

  const restore = replace(prototype, {
    prepare(this: DatabaseSync, ...parameters: Parameters<typeof prepare>): StatementSync {
      if (parameters[0] === careless && this.location() === member.path) {
        const rows = prepare.call(this, 'SELECT * FROM sqlite_master').iterate()
        rows.next()
        reads.set(rows, this)
        trial.checks.count('reads that were left open')
      }
      return prepare.apply(this, parameters)
    },
  })

  return () => {
    restore()
    for (const [rows, db] of reads) if (db.isOpen) rows.return?.()
  }
}
