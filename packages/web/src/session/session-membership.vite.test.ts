import { expect, test } from 'vitest'
import { openRun, press } from '../../test/fixtures/session/student.ts'
import { inFlight, lookAt, storyText } from '../recording/recording.ts'
import { isReconfiguringAt, quorumStatusAt } from '../recording/quorum-status.ts'

// A student can add and remove members. `press` performs an action at a simulated time: `add` asks the given member to
// add a new one, and `remove` removes the given member. Each lesson here starts with the voters a, b and c. `lookAt`
// returns a member's visible state, and `storyText` the sentences that describe the run.

test.each(['a-member-is-replaced', 'one-phase-for-all'])(
  'a student writes, reads and changes the members in %s',
  async (name) => {
    const page = await openRun(`#s=${name}&t=0`)
    const { player } = page

    await press(page, 850, 'write', 'a')
    expect(inFlight(player.record, player.at).some(({ text }) => /x ?= ?\d/.test(text))).toBe(true)

    await press(page, 1200, 'read', 'b')
    await press(page, 1400, 'add', 'a')
    await press(page, 2400, 'remove', 'b')
    await player.goTo(3400)

    // The last call is the read, and `told` is its result. Of the voters a, b and c, the new member d has replaced b.
    expect(player.record.calls.at(-1)?.ended?.told).toMatch(/^x = \d/)
    expect(lookAt(player.record, 'a', 3400)?.voters).toEqual(['a', 'c', 'd'])
  },
)

test('a membership change that fails is reported', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  await press(page, 850, 'cut', 'b')
  await press(page, 900, 'add', 'b')
  await page.player.goTo(12_000)

  expect(storyText(page.player.record)).toContainEqual(expect.stringMatching(/^b .* the administrator’s request$/))
})

test('the old voters’ quorum is not reported while a removal is uncommitted', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  // Of the three members, b is cut off, so the removal of c cannot commit.
  await press(page, 850, 'cut', 'b')
  await press(page, 850, 'remove', 'c')
  await page.player.goTo(1000)

  expect(storyText(page.player.record)).toContain('An administrator’s request: remove c')
  expect(quorumStatusAt(page.player.record, 1000)).toBe(undefined)
})

test('a member that is added during an uncommitted removal waits for it', async () => {
  const page = await openRun('#s=a-member-is-replaced&t=0')
  const { player } = page

  await press(page, 850, 'cut', 'b')
  await press(page, 850, 'remove', 'c')
  await press(page, 950, 'add', 'a')
  await player.goTo(1500)

  expect(isReconfiguringAt(player.record, 1500)).toBe(true)
  // `cells` shows a member's log. The new member d has received nothing yet.
  expect(lookAt(player.record, 'd', 1500)?.cells ?? []).toEqual([])

  // A second cut reconnects b, so that the removal commits.
  await press(page, 1500, 'cut', 'b')
  await player.goTo(4000)

  expect(isReconfiguringAt(player.record, 4000)).toBe(false)
  expect(lookAt(player.record, 'd', 4000)?.voters, storyText(player.record).join('\n')).toEqual(['a', 'b', 'd'])
})
