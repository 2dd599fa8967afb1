import { describe, expect, test } from 'vitest'
import { longestAboveIrreversible } from './longest-chain.ts'

// Goal: the head is the tip of the longest branch that contains the last irreversible block.

describe('the fork choice', () => {
  // Two branches grow from the genesis block g: g-a-d and g-b-c-e.
  const blocks = [
    { id: 'a', parent: 'g', height: 1, arrival: 1 },
    { id: 'b', parent: 'g', height: 1, arrival: 2 },
    { id: 'c', parent: 'b', height: 2, arrival: 3 },
    { id: 'd', parent: 'a', height: 2, arrival: 4 },
    { id: 'e', parent: 'c', height: 3, arrival: 5 },
  ]

  test.each([
    { why: 'the longest branch wins', irreversible: 'g', head: 'e' },
    { why: 'a longer branch without the irreversible block loses', irreversible: 'a', head: 'd' },
    { why: 'the irreversible block may itself be the head', irreversible: 'e', head: 'e' },
  ])('$why', ({ irreversible, head }) => {
    expect(longestAboveIrreversible(blocks, irreversible)).toBe(head)
  })

  test('the first branch that was seen wins a tie', () => {
    const equallyLong = blocks.filter(({ id }) => id !== 'e')

    expect(longestAboveIrreversible(equallyLong, 'g')).toBe('c')
  })
})
