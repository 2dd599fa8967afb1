import { present } from 'synod/internal/core'
import { expect, test } from 'vitest'
import { noFile, openFiveMemberRaft, openRun, press } from '../../test/fixtures/session/student.ts'
import { storyText } from '../recording/recording.ts'

// A link to the playground reproduces the run and the moment that were shown, and a bad link says what is wrong.
// `#s=NAME&t=MS` opens the run of a lesson at that simulated time. `press` makes a move: it performs a student's action
// on a member at a given time.

test('a link opens paused at its moment, also after a move', async () => {
  const { session, player } = await openRun('#s=cut-in-two&t=0')
  await player.goTo(1250)

  const reopened = await openRun(await session.link())
  await press(reopened, 1300, 'crash', 'a')
  const changed = await openRun(await reopened.session.link())

  // The move has taken `reopened` to 1,300 ms, and `changed` has opened there.
  expect(reopened.player).toMatchObject({ at: 1300, isPlaying: false })
  expect(changed.player).toMatchObject({ at: 1300, isPlaying: false })
})

test('a link shows the same run elsewhere', async () => {
  const page = await openRun('#s=cut-in-two&t=0')
  expect(await page.session.link()).toMatch(/^#s=cut-in-two&t=\d+$/)

  await press(page, 1500, 'write', 'e')
  await page.player.goTo(2500)
  const link = present(await page.session.link(), 'the run has a link')
  const linkLengthMax = 1500
  expect(link.length).toBeLessThan(linkLengthMax)

  const reopened = await openRun(link)

  expect(reopened.player.at).toBe(2500)
  expect(storyText(reopened.player.record)).toEqual(storyText(page.player.record))
  expect(reopened.player.record.trace).toBe(page.player.record.trace)
})

test.each([
  { hash: '#opened', notice: 'This page showed a replay file. Choose “Open a run” to see it again.' },
  { hash: '#r=xyz&t=5', notice: 'This link is incomplete or damaged. Ask for the link again.' },
  { hash: '#s=nothing', notice: 'There is no lesson named “nothing”. Choose one below.' },
  { hash: '#file', notice: 'no file was served' },
])('$hash shows the front page, and says why', async ({ hash, notice }) => {
  const { session } = await openFiveMemberRaft()

  await session.open(hash, noFile)

  expect(session.notice).toBe(notice)
  // The front page has neither a run nor a lesson.
  expect(session.player).toBe(undefined)
  expect(session.reading).toBe(undefined)
})

test('a link that is copied at an event includes that event', async () => {
  const { session, player } = await openRun('#s=the-election-restriction&run=broken&t=1100')
  const { at } = present(
    player.record.story.findLast(({ isDamage }) => isDamage === true),
    'there is damage',
  )
  await player.goTo(at)

  const reopened = await openRun(await session.link())

  expect(reopened.player.at).toBeGreaterThanOrEqual(at)
})
