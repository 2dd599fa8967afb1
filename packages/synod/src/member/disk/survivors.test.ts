import { expect, test } from 'vitest'
import { recoveryTermAfter } from '../../core/index.ts'
import { chooseSurvivor, type Candidate, type Survivor } from './survivors.ts'

function candidate(member: string, end: Partial<Survivor>): Candidate {
  const log = { term: 1, index: 5, decided: 2, unordered: 0, summary: { spans: [], decided: 0, lastIndex: 0 } }
  return { path: member, survivor: { cluster: 'one', member, ...log, ...end } }
}

test.each<[string, Partial<Survivor>, Partial<Survivor>, string]>([
  ['a later term beats a longer log', { index: 12 }, { term: 2 }, 'ends in the latest term'],
  ['the longer log wins within a term', {}, { index: 6 }, 'is the longest'],
  ['committed entries beat a later term that lacks them', { term: 2, index: 3 }, { decided: 5 }, 'to be committed'],
  ['a state without its journal beats uncommitted entries', { index: 12 }, { term: 0, decided: 5 }, 'to be committed'],
  ['a log that has committed that state beats it', { term: 0, decided: 5 }, { index: 6, decided: 5 }, 'latest term'],
  ['a recovery beats what it gave up', { index: 9, decided: 9 }, { term: recoveryTermAfter(1) }, 'latest term'],
])('%s', (_, loser, winner, why) => {
  const candidates = [candidate('a', loser), candidate('b', winner)]

  for (const order of [candidates, candidates.toReversed()])
    expect(chooseSurvivor(order)).toMatchObject({ chosen: 'b', reason: expect.stringContaining(why) })
})

test('committed entries beat a later term that has others in their place', () => {
  // A Multi-Paxos leader of round 3 has had slot 3 chosen with its value of term 1. The leader of round 2 missed that.
  const span = (first: number, term: number) => ({ first, term, hasBatches: false, checksum: undefined })
  const deposed = candidate('a', { term: 2, summary: { spans: [span(1, 1), span(3, 2)], decided: 2, lastIndex: 5 } })
  const witness = candidate('b', { index: 3, decided: 3, summary: { spans: [span(1, 1)], decided: 3, lastIndex: 3 } })

  expect(chooseSurvivor([deposed, witness])).toMatchObject({ chosen: 'b' })
})

test('of equal logs, the same one is chosen in any order', () => {
  const candidates = [candidate('a', {}), candidate('b', {})]

  expect(chooseSurvivor(candidates.toReversed())).toEqual(chooseSurvivor(candidates))
})

test.each<[Partial<Survivor>, Partial<Survivor>, string]>([
  [{ unordered: 2 }, { term: 2 }, 'a has 2 more log entries'],
  [{ index: 12 }, { term: 0, decided: 5 }, 'a has a longer log'],
])('entries that cannot be compared are reported: %o', (loser, winner, warning) => {
  const choice = chooseSurvivor([candidate('a', loser), candidate('b', winner)])

  expect(choice).toMatchObject({ chosen: 'b', warnings: [expect.stringContaining(warning)] })
})

test.each([
  [candidate('b', { cluster: 'two' }), 'a is from cluster one, but b is from cluster two'],
  [candidate('b', { founding: 'second' }), 'founded with the same ID'],
  [{ path: 'b', survivor: undefined }, 'b cannot be compared'],
])('a stranger is refused: %#', (stranger, message) => {
  const choice = chooseSurvivor([candidate('a', { founding: 'first' }), stranger])

  expect(choice).toMatchObject({ message: expect.stringContaining(message) })
})
