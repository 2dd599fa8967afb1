import { keyBytes } from 'synod/internal/store'
import type { Steps } from 'synod/internal/store'
import type { Encodable } from '../../proto/message-types.ts'
import type { LocalMember } from '../local-member.ts'
import type { StepQueue } from '../step-queue.ts'
import type { MemberWatches } from '../watch/member-watches.ts'
import { Census } from './census.ts'
import { prefixOfKey, prefixOfRange } from './key-prefix.ts'
import { LoadTables, noAmounts } from './load-tables.ts'
import { RecentLoad } from './recent-load.ts'
import { TopTable } from './top-table.ts'

type Stored = Pick<Encodable<'LoadResponse'>, 'stored' | 'storedRevision'>

/** A step takes about a millisecond. */
const keysPerStep = 1024
const watchesPerStep = 512

/** What `Maintenance/Load` reports. Requests are added as they end. Watches and keys are counted only on demand. */
export class MemberLoad {
  readonly requests: RecentLoad = new RecentLoad(performance.now())
  readonly watches: Census<LoadTables>
  readonly stored: Census<Stored>

  constructor(member: Pick<LocalMember, 'store'>, watches: MemberWatches, queue: StepQueue) {
    this.watches = new Census(queue, () => countWatches(watches))
    this.stored = new Census(queue, () => countStored(member))
  }

  stop(): void {
    this.watches.stop()
    this.stored.stop()
  }
}

function* countWatches({ streams }: MemberWatches): Steps<LoadTables> {
  const tables = new LoadTables()
  const oneWatch = { ...noAmounts, watches: 1 }
  let counted = 0

  for (const stream of streams) {
    for (const { peer, user, method, keys } of stream.openWatches()) {
      tables.add({ peer, user, method, prefix: prefixOfRange(keys) }, oneWatch)
      counted++
      if (counted % watchesPerStep === 0) yield
    }
  }
  return tables
}

/**
 * Counts the stored keys and their bytes by prefix. Writes go on between the steps, so the result is not from one point
 * in time. An installed snapshot may even replace the store.
 */
export function* countStored(member: Pick<LocalMember, 'store'>): Steps<Stored> {
  const storedRevision = member.store.revision
  const sums = new TopTable<'keys' | 'bytes', undefined>(['keys', 'bytes'])

  // Each step scans from the key at which the previous one stopped.
  let from = ''
  for (;;) {
    const { tree, table, log } = member.store
    let visited = 0
    // The scan has no end key, and goes on while the callback returns true. `key` is the key's number in `table`.
    tree.scanExisting(from, undefined, (key) => {
      from = table.text(key)
      visited++
      if (visited > keysPerStep) return false

      // Where the key's current value is in the revision log.
      const place = table.current(key)
      const bytes = from.length + log.pageOf(place).valueLength(place)
      sums.add(prefixOfKey(from), undefined, { keys: 1, bytes })
      return true
    })

    const hasReachedEnd = visited <= keysPerStep
    if (hasReachedEnd) break
    yield
  }

  const stored = sums
    .heaviest()
    .map((row) => ({ prefix: keyBytes(row.id), keys: row.sums.keys, bytes: row.sums.bytes }))
  return { storedRevision, stored }
}
