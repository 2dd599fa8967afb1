import type { Steps } from '../../core/index.ts'
import { interval } from '../mvcc/key-text.ts'
import { compareBytes } from './range-selection.ts'
import { RangeScan, type Ranged } from './range-scan.ts'
import type { Compare } from '../../wire/requests.ts'
import { compareResults, compareTargets } from '../../wire/requests.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import type { Place } from '../key.ts'
import { costs, type Pace } from './pace.ts'

// Evaluates the comparisons of a transaction, for `choosePath`. `end` is a place (a position in the revision log): a
// comparison sees only the changes before it, so later writes cannot affect one that takes several steps.

/** Whether a comparison of one key holds before the change at `end`. */
export function holdsForKey(store: Ranged, compare: Compare, end: Place): boolean {
  // `key` is 0 if the store does not know the key, and `place` is 0 if the key did not exist before `end`.
  const key = store.find(compare.key)
  const place = key === 0 ? 0 : store.log.before(key, end)
  return holdsFor(compare, store.log, place)
}

/** Whether a comparison holds for every key of its range. An empty range counts as one absent key. */
export function* holdsForRange(store: Ranged, compare: Compare, end: Place, pace: Pace): Steps<boolean> {
  const scan = new RangeScan(store, interval(compare.key, compare.rangeEnd), end)
  const operandBytes = compare.operand?.field === 'value' ? compare.operand.bytes.length : 0

  const state = { isEmpty: true, holds: true }
  while (state.holds && !scan.isDone) {
    if (pace.endsStep()) yield
    scan.advance(pace, (place) => {
      pace.spend(costs.comparison + operandBytes * costs.byteCompared)
      state.isEmpty = false
      state.holds = holdsFor(compare, store.log, place)
      return state.holds
    })
  }

  return state.isEmpty ? holdsFor(compare, store.log, 0) : state.holds
}

/** Whether the comparison holds for the key whose value was written at `place`, which is 0 for an absent key. */
function holdsFor(compare: Compare, log: RevisionLog, place: Place): boolean {
  // An absent key has no value, so even "not equal" is false.
  if (compare.target === compareTargets.value && place === 0) return false

  const difference = differenceTo(compare, log, place)
  switch (compare.result) {
    case compareResults.equal:
      return difference === 0
    case compareResults.greater:
      return difference > 0
    case compareResults.less:
      return difference < 0
    case compareResults.notEqual:
      return difference !== 0
    default:
      return false
  }
}

/**
 * Compares the key's target field with the operand. The result is negative if the field is smaller, 0 if they are
 * equal, positive if it is greater, and NaN for an unknown target. All numeric fields of an absent key are 0.
 */
function differenceTo({ target, operand }: Compare, log: RevisionLog, place: Place): number {
  const page = place === 0 ? undefined : log.pageOf(place)
  switch (target) {
    case compareTargets.version:
      return (page?.version(place) ?? 0) - numberIn(operand, 'version')
    case compareTargets.createRevision:
      return (page?.createRevision(place) ?? 0) - numberIn(operand, 'createRevision')
    case compareTargets.modRevision:
      return (page?.modRevision(place) ?? 0) - numberIn(operand, 'modRevision')
    case compareTargets.value:
      return compareBytes(page?.value(place) ?? noBytes, operand?.field === 'value' ? operand.bytes : noBytes)
    case compareTargets.lease: {
      const lease = page?.lease(place) ?? 0n
      const id = operand?.field === 'lease' ? operand.id : 0n
      if (lease === id) return 0
      return lease > id ? 1 : -1
    }
    default:
      return NaN
  }
}

/** An operand that does not match the target counts as 0, as if it had not been sent. */
function numberIn(operand: Compare['operand'], field: 'version' | 'createRevision' | 'modRevision'): number {
  return operand !== undefined && 'number' in operand && operand.field === field ? operand.number : 0
}

const noBytes = new Uint8Array(0)
