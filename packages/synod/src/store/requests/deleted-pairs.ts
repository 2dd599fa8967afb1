import type { Place } from '../key.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import type { UnreadPairs } from './range.ts'
import type { KeyValue } from '../../wire/requests.ts'
import { costs, type Pace } from './pace.ts'

/** The pairs that one request has deleted. Its deletions are consecutive changes, and each links to its pair. */
export class DeletedPairs implements UnreadPairs {
  readonly found: number
  private readonly log: RevisionLog
  private readonly first: Place

  constructor(log: RevisionLog, first: Place, count: number) {
    this.log = log
    this.first = first
    this.found = count
  }

  *read(kvs: KeyValue[], pace: Pace): ReturnType<UnreadPairs['read']> {
    const { log, first, found } = this
    for (let deletion = first; deletion < first + found; deletion++) {
      if (pace.endsStep()) yield
      const place = log.pageOf(deletion).older(deletion)
      const kv = log.pageOf(place).keyValue(place, true)
      kvs.push(kv)
      pace.spend(costs.key + costs.pair + kv.key.length * costs.byteCopied)
    }
    return { count: found, more: false }
  }
}
