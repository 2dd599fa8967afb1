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

/** The fields of the report that describe the stored keys. */
type Stored = Pick<Encodable<'LoadResponse'>, 'stored' | 'storedRevision'>
/** The number of keys and of bytes for each prefix. The rows have no label besides the prefix. */
type PrefixSums = TopTable<'keys' | 'bytes', undefined>

// The counts below are generators, which yield to let other work run. With these sizes, a step takes about 1 ms.
const keysPerStep = 1024
const watchesPerStep = 512

/**
 * The data behind a member's load report (Maintenance/Load). Requests are recorded as they end. Watches and stored keys
 * are counted only when a report is requested, each by a `Census`, which runs the count and caches its result.
 */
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

/** Counts the open watches by client, user, method and key prefix. */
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
  const sums: PrefixSums = new TopTable(['keys', 'bytes'])

  let nextKey = countSomeKeys(member.store, '', sums)
  while (nextKey !== undefined) {
    yield
    nextKey = countSomeKeys(member.store, nextKey, sums)
  }

  const stored = sums
    .heaviest()
    .map((row) => ({ prefix: keyBytes(row.id), keys: row.sums.keys, bytes: row.sums.bytes }))
  return { storedRevision, stored }
}

/** Adds one step's worth of keys to `sums`, from `firstKey` on. Returns the key to continue with, if any is left. */
function countSomeKeys(
  { tree, table, log }: LocalMember['store'],
  firstKey: string,
  sums: PrefixSums,
): string | undefined {
  const noEnd = undefined
  const noLabel = undefined
  let visited = 0
  let nextKey: string | undefined

  // The scan visits the keys in order, by their numbers in `table`, for as long as the callback returns true.
  tree.scanExisting(firstKey, noEnd, (keyNumber) => {
    const key = table.text(keyNumber)
    visited++
    if (visited > keysPerStep) {
      nextKey = key
      return false
    }

    // Values are kept in the log of revisions. The table has the position of each key's current value.
    const position = table.current(keyNumber)
    const bytes = key.length + log.pageOf(position).valueLength(position)
    sums.add(prefixOfKey(key), noLabel, { keys: 1, bytes })
    return true
  })
  return nextKey
}
