import { present } from 'synod/internal/core'
import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press } from '../../test/fixtures/session/student.ts'
import type { Message } from '../recording/message.ts'
import { inFlight, lookAt, storyText } from '../recording/recording.ts'
import { delay, drop } from './moves.ts'

// A student's actions change the run that the playground shows. `press` performs an action on a member at a simulated
// time. The checks read the run's record: its messages, a member's visible state (`lookAt`), and the sentences that
// describe the run (`storyText`).
//
// All tests use the run of the lesson `a-leader-is-lost`: Raft with the members a to e, in which a leads term 1 by
// 665 ms and later crashes. An action drops whatever the lesson had planned for later.

test('a dropped message never arrives, and a delayed one arrives later', async () => {
  // At 625 ms, a's requests for votes are in flight.
  const { session, player } = await openRun('#s=a-leader-is-lost&t=625')
  const request = (member: string): Message =>
    present(
      player.record.messages.find(({ to, text }) => to === member && text.startsWith('RequestVote')),
      'it was sent',
    )

  expect(inFlight(player.record, 625)).toContain(request('b'))
  expect(request('b').fields).toEqual({ term: 1, lastLogIndex: 0, lastLogTerm: 0 })
  const undelayedArrival = present(request('c').arrives, 'the request is not lost')

  await session.edit(drop(player, request('b')))
  await session.edit(delay(player, request('c')))

  expect(request('b').arrives).toBe(undefined)
  // The student's delay adds ten times the usual latency.
  expect(request('c').arrives).toBeCloseTo(undelayedArrival + 10 * player.record.typicalLatency)

  await player.goTo(800)
  expect(storyText(player.record)).toContain('a leads term 1, with the votes of a, d and e')
})

test('a forced timeout starts an election at once', async () => {
  const page = await openFiveMemberRaft()

  await press(page, 100, 'timeout', 'd')
  await page.player.goTo(300)

  expect(lookAt(page.player.record, 'd', 300)).toMatchObject({ role: 'leads', fields: { votedFor: 'd' } })
})

test('an action in the past replaces the later events, and can be undone', async () => {
  const page = await openFiveMemberRaft()
  const { session, player } = page
  await player.goTo(3000)
  const originalStory = storyText(player.record)
  expect(originalStory).toContain('a crashes')
  expect(originalStory).not.toContain('a steps down')

  await press(page, 1000, 'crash', 'b')
  await player.goTo(3000)

  expect(storyText(player.record)).toContain('b crashes')
  expect(storyText(player.record)).not.toContain('a crashes')

  await session.undo()
  await player.goTo(3000)

  expect(storyText(player.record)).toEqual(originalStory)
})
