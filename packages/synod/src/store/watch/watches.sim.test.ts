import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Operation } from '../index.ts'
import { compact, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'
import { catchUpAndExpectAllEvents, WatchedMember } from '../../../test/fixtures/store/watched-member.ts'

// Goal: a watch receives each change in its interval once, in order, and in complete revisions, whatever happens to its
// member and however slow its reader is. Method: random writes, compactions and snapshots that skip revisions, with
// readers that pause and resume, checked against a record of all changes.
//
// A member that is cut off misses operations until it reconnects, and then catches up from the log or from a snapshot.
// An empty range end means one key, and "\0" means no upper limit. The first revision 0 means the next one.

/** Checks that each watch that claims to be current has all its events. Progress notifications rely on that. */
function expectNoneEarly(member: WatchedMember): void {
  for (const watcher of member.watchers)
    if (member.watches.isCurrent(watcher.watch)) expect(watcher.reader.received).toEqual(member.wanted(watcher))
}

type Step = (member: WatchedMember) => void

const aKey = fc.constantFrom('a', 'b', 'c', 'd')

const aPut = fc.tuple(aKey, fc.nat(9)).map(([key, value]) => put(key, `${value}`))
const aDeletion = fc.tuple(aKey, aKey).map(([key, end]) => remove(key, end))
const twoPuts: Operation = txn([put('c'), put('a')])

function applying(operation: Operation): Step {
  return (member) => member.apply(operation)
}

/** Starts a watch `back` revisions in the past. A negative `back` is in the future, and 0 is now. */
const aNewWatch = fc
  .record({
    key: aKey,
    end: fc.constantFrom('', '\0', 'c'),
    back: fc.integer({ min: -3, max: 12 }),
    puts: fc.boolean(),
  })
  .map(({ key, end, back, puts }): Step => {
    return (member) => {
      const from = back === 0 ? 0 : Math.max(0, member.store.revision - back)
      // A watch wants puts, deletions or both, but never neither. `back > 5` merely serves as a coin toss for "both".
      member.watch(key, { rangeEnd: end, from, puts, deletions: !puts || back > 5 })
    }
  })

/** Compacts near the newest revision. The number of changes is only an estimate of that, so the request may fail. */
function compacting(back: number): Step {
  return (member) => member.apply(compact(Math.max(1, member.changes.length - back)))
}

/** Stops one of the readers from taking events. Any number selects one. */
function pausing(reader: number): Step {
  return (member) => member.pauseReader(reader)
}

function reconnecting(bySnapshot: boolean): Step {
  return (member) => member.reconnect({ bySnapshot })
}

const deliveringOneStep: Step = (member) => void member.watches.work()

const aStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: aPut.map(applying) },
  { weight: 2, arbitrary: aDeletion.map(applying) },
  { weight: 2, arbitrary: fc.constant(applying(twoPuts)) },
  { weight: 3, arbitrary: aNewWatch },
  { weight: 1, arbitrary: fc.nat(8).map(compacting) },
  { weight: 2, arbitrary: fc.constant(deliveringOneStep) },
  { weight: 2, arbitrary: fc.constant(expectNoneEarly) },
  { weight: 2, arbitrary: fc.nat(9).map(pausing) },
  { weight: 1, arbitrary: fc.constant((member: WatchedMember) => member.resumeAll()) },
  { weight: 1, arbitrary: fc.constant((member: WatchedMember) => member.cutOff()) },
  { weight: 1, arbitrary: fc.boolean().map(reconnecting) },
)

test('pitfall G6: a watch loses nothing, repeats nothing and never goes back', () => {
  fc.assert(
    fc.property(fc.array(aStep, { maxLength: 80, size: 'max' }), (steps) => {
      const member = new WatchedMember()
      for (const step of steps) step(member)
      member.reconnect({ bySnapshot: true })

      catchUpAndExpectAllEvents(member)
    }),
    { numRuns: 300 },
  )
})
