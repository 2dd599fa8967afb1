import { isLaterPosition, type LogPosition } from '../../core/index.ts'
import type { Scan } from '../../journal/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { JournalExtent } from '../base/states.ts'

/** Finds out from the journal's readable records how far the log had got, even if the log now ends earlier. */
export function extentOfJournal(engine: MemberCore['engine'], { items }: Scan<unknown>): JournalExtent {
  let furthest: LogPosition = { index: 0, term: 0 }
  let hasPassedHole = false
  let followsHole = false

  for (const item of items) {
    if (item.type === 'hole') {
      hasPassedHole = true
      continue
    }

    const records = item.type === 'checkpoint' ? [item.record] : item.records
    for (const record of records) {
      // Terms never decrease along a log, so the latest term so far stands in for one that the record does not show.
      const term = engine.lastTermIn?.(record) ?? furthest.term
      const position = { index: engine.lastIndexIn?.(record) ?? 0, term }
      if (!isLaterPosition(position, furthest)) continue

      furthest = position
      followsHole = hasPassedHole
    }
  }
  return { furthest, followsHole }
}
