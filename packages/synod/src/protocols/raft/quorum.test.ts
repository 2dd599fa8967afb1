import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { committedIndex, voteResult, type Electorate } from '../../core/index.ts'

// Goal: majorities and joint majorities are counted correctly (Ongaro §4.3). During a change of the membership there
// are two groups, `voters` and `outgoing`, and a decision needs a majority of each. Method: tables of cases that are
// easy to get wrong, each also with the two groups exchanged, and a comparison with brute force. `npm run reference`
// adds etcd's cases.

const yes = true
const no = false

describe('votes', () => {
  test.each([
    { voters: [], outgoing: [], votes: {}, result: 'won', why: 'no voters: nothing stands in the way' },
    { voters: ['a'], outgoing: [], votes: {}, result: 'pending' },
    { voters: ['a'], outgoing: [], votes: { a: yes }, result: 'won' },
    {
      voters: ['a', 'b', 'c', 'd'],
      outgoing: [],
      votes: { a: yes, b: yes },
      result: 'pending',
      why: 'half is not a majority',
    },
    {
      voters: ['a', 'b', 'c', 'd'],
      outgoing: [],
      votes: { a: no, b: no },
      result: 'lost',
      why: 'half can prevent a majority',
    },
    {
      voters: ['a', 'b', 'c'],
      outgoing: [],
      votes: { a: yes, d: yes, e: yes },
      result: 'pending',
      why: 'd and e are not voters',
    },
    {
      voters: ['a', 'b', 'c'],
      outgoing: ['d', 'e', 'f'],
      votes: { a: yes, b: yes },
      result: 'pending',
      why: 'one group is not enough',
    },
    { voters: ['a', 'b', 'c'], outgoing: ['d', 'e', 'f'], votes: { a: yes, b: yes, d: no, e: no }, result: 'lost' },
    {
      voters: ['a', 'b', 'c'],
      outgoing: ['c', 'd', 'e'],
      votes: { b: yes, c: yes, d: yes },
      result: 'won',
      why: 'c votes in both',
    },
  ])('$voters and $outgoing, $votes: $result', ({ voters, outgoing, votes, result }) => {
    expect(voteResult({ voters, outgoing }, votes)).toBe(result)
    expect(voteResult({ voters: outgoing, outgoing: voters }, votes)).toBe(result)
  })
})

describe('the committed index', () => {
  test.each([
    { voters: [], outgoing: [], reached: {}, index: Infinity },
    { voters: ['a'], outgoing: [], reached: {}, index: 0 },
    { voters: ['a', 'b', 'c'], outgoing: [], reached: { a: 9, b: 5 }, index: 5 },
    { voters: ['a', 'b', 'c', 'd'], outgoing: [], reached: { a: 9, b: 8, c: 5, d: 1 }, index: 5, why: 'three of four' },
    { voters: ['a', 'b', 'c'], outgoing: [], reached: { a: 9, d: 9, e: 9 }, index: 0, why: 'd and e are not voters' },
    {
      voters: ['a', 'b', 'c'],
      outgoing: ['c', 'd', 'e'],
      reached: { a: 9, b: 9, c: 9, d: 3, e: 2 },
      index: 3,
      why: 'the slower group',
    },
    { voters: ['a', 'b'], outgoing: ['b'], reached: { a: 4, b: 7 }, index: 4 },
  ])('$voters and $outgoing, $reached: $index', ({ voters, outgoing, reached, index }) => {
    const reachedBy = (id: string): number | undefined => (reached as Readonly<Record<string, number>>)[id]
    expect(committedIndex({ voters, outgoing }, reachedBy)).toBe(index)
    expect(committedIndex({ voters: outgoing, outgoing: voters }, reachedBy)).toBe(index)
  })
})

// Brute force: try every way in which the silent members may vote, and every index.
const ids = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), { maxLength: 5 })
const electorates = fc.record({ voters: ids, outgoing: ids })
const isMajority = (part: number, of: readonly string[]): boolean => of.length === 0 || part * 2 > of.length

/** Returns whether the election can still be won (true), lost (false), or both. */
function possibleResults({ voters, outgoing }: Electorate, votes: Readonly<Record<string, boolean>>): Set<boolean> {
  const silent = [...new Set([...voters, ...outgoing])].filter((id) => votes[id] === undefined)
  const results = new Set<boolean>()
  // Each bit of `way` is the vote of one silent member.
  for (let way = 0; way < 2 ** silent.length; way++) {
    const all = { ...votes, ...Object.fromEntries(silent.map((id, i) => [id, ((way >> i) & 1) === 1])) }
    results.add([voters, outgoing].every((group) => isMajority(group.filter((id) => all[id] === true).length, group)))
  }
  return results
}

test('an election is won or lost when no silent member can change it, and pending otherwise', () => {
  const votes = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), fc.boolean())
  fc.assert(
    fc.property(electorates, votes, (electorate, cast) => {
      const possible = possibleResults(electorate, cast)
      let expected = possible.has(true) ? 'won' : 'lost'
      if (possible.size === 2) expected = 'pending'

      expect(voteResult(electorate, cast)).toBe(expected)
    }),
    { numRuns: 3000 },
  )
})

test('the committed index is the highest that a majority of each group has reached', () => {
  const indexMax = 12
  const reached = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), fc.nat(indexMax))
  fc.assert(
    fc.property(electorates, reached, (electorate, indexes) => {
      const { voters, outgoing } = electorate
      const isCommitted = (index: number): boolean =>
        [voters, outgoing].every((group) => isMajority(group.filter((id) => (indexes[id] ?? 0) >= index).length, group))
      // Without any voters, every index counts as committed.
      let expected = voters.length + outgoing.length === 0 ? Infinity : 0
      while (expected < indexMax && isCommitted(expected + 1)) expected++

      expect(committedIndex(electorate, (id) => indexes[id])).toBe(expected)
    }),
    { numRuns: 3000 },
  )
})
