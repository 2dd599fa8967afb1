import { expect, test } from 'vitest'
import { rivalLeaders } from './disagreement.ts'
import type { Looks } from './lens.ts'
import { plain } from './phrase.ts'

// The playground tells the student when several members believe that they lead. The event that it makes has a headline
// (`phrase`) and an explanation (`why`), which `plain` converts to text.

/** The visible states of members that all believe that they lead, in terms 1, 2 and so on. */
function leaders(...ids: readonly string[]): Looks {
  return ids.map((id, i) => ({
    id,
    look: { role: 'leads', words: 'leads', number: `term ${i + 1}`, cells: [], firstCell: 0 },
  }))
}

test('a single leader is not reported', () => {
  expect(rivalLeaders(leaders('a'))).toBeUndefined()
})

test('two leaders are reported with their terms', () => {
  const event = rivalLeaders(leaders('a', 'b'))

  expect(plain(event?.phrase ?? [])).toBe('a and b both believe that they lead')
  expect(plain(event?.why ?? [])).toBe(
    'a leads term 1, and b leads term 2. As long as any two quorums overlap, the older leader cannot commit new entries.',
  )
})

test('three leaders are reported together', () => {
  const event = rivalLeaders(leaders('a', 'b', 'c'))

  expect(plain(event?.phrase ?? [])).toBe('a, b and c all believe that they lead')
  expect(plain(event?.why ?? [])).toBe(
    'As long as any two quorums overlap, only the newest leader can commit new entries.',
  )
})
