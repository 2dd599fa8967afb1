import { expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { explorablePbft } from './pbft-model.ts'

// Goal: whatever one faulty replica of four sends, no two replicas decide differently and none halts. Two faulty
// replicas can violate this.
// Method: run the production class with every message that it can receive. The state counts are in
// verify/state-counts.md, and are tested there.
//
// A finding of the kind `always` is a violation. The other findings are reachable states that the search looks for.

test.each([0, 1, 2, 3])('no property is violated in the first view if replica %i is faulty', (liar) => {
  // Only view 0 is explored.
  const { findings, complete } = search(explorablePbft.space({ views: 0, liar }))

  expect(complete).toBe(true)
  expect(findings.filter(({ kind }) => kind === 'always')).toEqual([])
  expect(findings.map(({ property }) => property)).toContain('a request is decided')
})

test('with a faulty primary and a faulty backup, two different requests are decided', () => {
  const { findings } = search(explorablePbft.space({ liars: 2 }))

  const broken = findings.filter(({ kind }) => kind === 'always')
  const violations = broken.map(({ property, text, path }) => ({ property, text, steps: path.length }))
  expect(violations).toEqual([{ property: 'agreement', text: 'x and y are both decided', steps: 6 }])
})
