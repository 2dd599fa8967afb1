import { expect, test } from 'vitest'
import { measureInTurn, ratioWithRange } from './rounds.ts'

test('the order of the sides is reversed in every other round, and each side keeps its own results', async () => {
  let turn = 0
  const takeTurn = async (): Promise<number> => ++turn

  const results = await measureInTurn([takeTurn, takeTurn], 3)

  expect(results).toEqual([
    [1, 4, 5],
    [2, 3, 6],
  ])
})

test('a ratio compares figures of the same round, not the two medians', () => {
  expect(ratioWithRange([10, 20, 90], [5, 40, 30])).toBe('2.00 (0.50–3.00)')
})
