import { describe, expect, test } from 'vitest'
import { judgeVote } from './signing-guard.ts'
import { evidenceAgainst, offenceOf, type Span } from './slashing.ts'

// Goal: exactly the conflicting votes are slashable, which means that their validator loses stake. A vote spans the
// epochs from its source to its target.

describe('slashing', () => {
  /** A vote, given by the epochs of its source and target, and by the target's block. */
  const span = (source: number, target: number, root = ''): Span => ({ source, target, root })

  test('pitfall N1: two different votes for one epoch are slashable, but a repeated vote is not', () => {
    expect(offenceOf(span(0, 1, 'a'), span(0, 1, 'b'))).toBe('double-vote')
    expect(offenceOf(span(0, 1, 'a'), span(0, 1, 'a'))).toBe(undefined)
  })

  test('evidence names only the validators that signed both votes', () => {
    const earlier = [{ ...span(0, 1, 'a'), validators: ['x', 'y'] }]
    const conflicting = span(0, 1, 'b')

    expect(evidenceAgainst({ ...conflicting, validators: ['y', 'z'] }, earlier)).toMatchObject([{ validators: ['y'] }])
    expect(evidenceAgainst({ ...conflicting, validators: ['z'] }, earlier)).toEqual([])
  })

  test('pitfall N2: a surround vote must strictly enclose the other vote', () => {
    expect(offenceOf(span(0, 3), span(1, 2))).toBe('surround')
    expect(offenceOf(span(0, 3), span(0, 2))).toBe(undefined)

    // A validator uses `judgeVote` to compare a new vote with its own earlier ones, before it signs.
    expect(judgeVote(span(0, 3), [span(1, 2)])).toBe('surrounds-previous')
    expect(judgeVote(span(1, 2), [span(0, 3)])).toBe('surrounded-by-previous')
    expect(judgeVote(span(0, 3), [span(0, 2)])).toBe('ok')
  })
})
