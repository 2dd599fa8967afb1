import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press } from '../../test/fixtures/session/student.ts'
import { quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { statusText } from '../view/status-text.ts'

// The playground tells the student how many more members may fail. `quorumStatusAt` counts the members that can work
// `together`, and the number `needed` for a quorum. `press` performs an action on a member at a simulated time.
// A page's `player` holds the recorded run (`record`), and the moment that is shown (`at`), in milliseconds.

test.each([
  { down: [], text: '2 of these 5 may still fail.' },
  { down: ['b'], text: 'One of these 4 may still fail.' },
  { down: ['b', 'c'], text: 'No other member may fail: 3 of 5 must work together.' },
  { down: ['b', 'c', 'd'], text: 'Stopped: 3 of 5 must work together, but only 2 can.' },
])('with $down down the page says: $text', async ({ down, text }) => {
  const page = await openFiveMemberRaft()

  for (const member of down) await press(page, 1000, 'crash', member)

  const { record, at } = page.player
  // With no member to crash, the player is still at time 0.
  const quorumStatus = quorumStatusAt(record, Math.max(at, 1000))
  expect(quorumStatus && quorumStatusText(quorumStatus)).toBe(text)
})

test('members that are still starting have not failed, unless they were crashed', async () => {
  const page = await openFiveMemberRaft()
  expect(quorumStatusAt(page.player.record, 0)?.together).toBe(5)

  await press(page, 0, 'crash', 'b')
  const { record, at } = page.player

  expect(quorumStatusAt(record, at)?.together).toBe(4)
  expect(statusText(record, 'a', at)).toBe('not started')
  expect(statusText(record, 'b', at)).toBe('down')
})

test('members that are cut off do not count toward a quorum', async () => {
  const page = await openFiveMemberRaft()

  for (const member of ['b', 'c']) await press(page, 1000, 'cut', member)

  expect(quorumStatusAt(page.player.record, 1000)).toEqual({ members: 5, together: 3, needed: 3 })
})

test('a Byzantine member does not count toward a quorum', async () => {
  // This link opens a lesson's run at 200 ms. Of its four replicas, the primary is Byzantine.
  const { player } = await openRun('#s=a-lying-primary&t=200')

  expect(quorumStatusAt(player.record, 200)).toEqual({ members: 4, together: 3, needed: 3 })
})
