import { expect, test } from 'vitest'
import { Rejected } from '../../../core/index.ts'
import type { Link } from '../calling/link.ts'
import type { Asker, Panel } from './panel.ts'
import { Poll } from './poll.ts'
import { ProposerChoice } from './proposer-choice.ts'
import { questionOf } from './statements.ts'

// Checks which member a PBFT client asks to propose its batches. All four members report that b is the primary.

const names = ['a', 'b', 'c', 'd']
const voters = new Map(names.map((name) => [`key of ${name}`, name]))
const links = names.map((member) => ({ address: member, status: { member, leader: 'b' } }) as Link)
const primary = links[names.indexOf('b')] as Link

/** Reports late batches of the primary, and returns the number of seconds until it is chosen again. */
function secondsAvoided(choice: ProposerChoice, { now, batches = 1 }: { now: number; batches?: number }): number {
  for (let i = 0; i < batches; i++) choice.wasLate(primary, now)

  let seconds = 0
  while (choice.choose(links, voters, now + 1000 * seconds) !== primary) seconds++
  return seconds
}

test('a primary that stalls once is soon used again, however many batches were in flight', () => {
  expect(secondsAvoided(new ProposerChoice(), { now: 0, batches: 16 })).toBe(1)
})

test('a primary that keeps being late is avoided for longer, until it has been punctual for a while', () => {
  const choice = new ProposerChoice()

  // The primary is late every 31 seconds, which is just after the longest avoidance has ended.
  const repeated = [0, 1, 2, 3, 4, 5, 6].map((round) => secondsAvoided(choice, { now: round * 31_000 }))
  const muchLater = secondsAvoided(choice, { now: 1_000_000 })

  expect(repeated).toEqual([1, 2, 4, 8, 16, 30, 30])
  expect(muchLater).toBe(1)
})

test('a late batch gets f + 1 proposers, including the late one', () => {
  const choice = new ProposerChoice()
  choice.wasLate(primary, 0)

  expect(choice.chooseMore('b', links, voters, 0)).toEqual(new Set(['b', 'a']))
})

test('a proposer that answers first has not failed, but one that responds with an error has', () => {
  // A `Poll` asks every member for the outcome of a batch. It sends each question through a `Panel`, together with an
  // `Asker` that takes the response. This panel only collects the askers, so that the test can respond.
  const askers: Asker[] = []
  const ask: Panel['ask'] = (_link, _question, _proposes, asker) => askers.push(asker)
  const ignoreResponse = (): void => undefined
  const poll = new Poll(questionOf('commands', 'batch'), { ask } as Panel, ignoreResponse)
  const everyMemberProposes = (): boolean => true
  const now = 0
  poll.ask(links, everyMemberProposes, now)

  // a answers, b responds with an error, and c and d are still silent.
  const [askerOfA, askerOfB] = askers
  askerOfA?.answered({ key: 'key of a', cluster: 'c1', fields: [''] })
  askerOfB?.failed(new Rejected('it is stopping', { code: 'stopping' }))

  const failedMembers = links.filter((link) => poll.hasFailedAt(link)).map(({ address }) => address)
  expect(failedMembers).toEqual(['b'])
})
