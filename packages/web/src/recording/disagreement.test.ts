import { expect, test } from 'vitest'
import { rivalLeaders } from './disagreement.ts'
import type { Looks } from './lens.ts'
import { plain } from './phrase.ts'

function leaders(...ids: readonly string[]): Looks {
  return ids.map((id, i) => ({
    id,
    look: { role: 'leads', words: 'leads', number: `term ${i + 1}`, cells: [], firstCell: 0 },
  }))
}

test('any number of members may believe that they lead', () => {
  const explanation = [['a'], ['a', 'b'], ['a', 'b', 'c']].map((ids) => {
    const { phrase, why } = rivalLeaders(leaders(...ids)) ?? {}
    return [phrase, why].map((words) => words && plain(words))
  })
  expect(explanation).toEqual([
    [undefined, undefined],
    [
      'a and b both believe that they lead',
      'a leads term 1, and b leads term 2. As long as any two quorums overlap, the older leader cannot commit new entries.',
    ],
    [
      'a, b and c all believe that they lead',
      'As long as any two quorums overlap, only the newest leader can commit new entries.',
    ],
  ])
})
