import type { Steps } from '../../core/index.ts'
import { interval } from '../mvcc/key-text.ts'
import { compareBytes } from './range-selection.ts'
import { RangeScan, type Ranged } from './range-scan.ts'
import type { Compare } from '../../wire/requests.ts'
import { compareResults, compareTargets } from '../../wire/requests.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import type { Place } from '../key.ts'
import { costs, type Pace } from './pace.ts'

// Evaluates the comparisons of a transaction.
//
// A _place_ is the position of a change (a put or a deletion) in the revision log, and the place 0 stands for a key
// that does not exist. A comparison sees only the changes before the place `end`. So if it takes several steps, the
// writes in between cannot affect it.

const absentKey: Place = 0
const noBytes = new Uint8Array(0)

/** Whether a comparison of a single key holds. */
export function holdsForKey(store: Ranged, compare: Compare, end: Place): boolean {
  // `find` returns the ID 0 if the store does not know the key. `before` finds the key's value as of `end`.
  const keyId = store.find(compare.key)
  const place = keyId === 0 ? absentKey : store.log.before(keyId, end)
  return holdsFor(compare, store.log, place)
}

/**
 * Whether a comparison holds for every key of its range. An empty range counts as one absent key. `pace` counts the
 * work, and says when to yield.
 */
export function* holdsForRange(store: Ranged, compare: Compare, end: Place, pace: Pace): Steps<boolean> {
  const scan = new RangeScan(store, interval(compare.key, compare.rangeEnd), end)
  const operandBytes = compare.operand?.field === 'value' ? compare.operand.bytes.length : 0

  // `advance` calls the visitor for each key, until the visitor returns false or the step is full.
  const soFar = { sawKey: false, allHold: true }
  while (soFar.allHold && !scan.isDone) {
    if (pace.endsStep()) yield
    scan.advance(pace, (place) => {
      pace.spend(costs.comparison + operandBytes * costs.byteCompared)
      soFar.sawKey = true
      soFar.allHold = holdsFor(compare, store.log, place)
      return soFar.allHold
    })
  }

  return soFar.sawKey ? soFar.allHold : holdsFor(compare, store.log, absentKey)
}

/** Whether the comparison holds for the key whose value was written at `place`. */
function holdsFor(compare: Compare, log: RevisionLog, place: Place): boolean {
  // An absent key has no value, so even "not equal" is false.
  if (compare.target === compareTargets.value && place === absentKey) return false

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
  // The page is the part of the log that has the change.
  const page = place === absentKey ? undefined : log.pageOf(place)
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

/**
 * The operand's number. etcd's API lets a client send an operand for another field than the target, which counts as 0.
 */
function numberIn(operand: Compare['operand'], field: 'version' | 'createRevision' | 'modRevision'): number {
  return operand !== undefined && 'number' in operand && operand.field === field ? operand.number : 0
}
