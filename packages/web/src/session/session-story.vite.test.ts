import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press, type Page } from '../../test/fixtures/session/student.ts'
import { plain } from '../recording/phrase.ts'
import { looksAt, storyText } from '../recording/recording.ts'
import { statusText } from '../view/status-text.ts'

// The playground describes a run in sentences (the story), which must be true and in the right order. `press` performs
// a student's action on a member at a simulated time. `#s=NAME&run=VARIANT&t=MS` opens a run of a lesson at that time.
// `openFiveMemberRaft` opens a run of the members a to e, in which a leads term 1 by 665 ms.

test('a frozen leader still believes that it leads, until it resumes', async () => {
  const page = await openFiveMemberRaft()

  await press(page, 1000, 'freeze', 'a')
  await page.player.goTo(2000)

  const leaders = looksAt(page.player.record, 2000).filter(({ look }) => look.role === 'leads')
  expect(leaders.map(({ id, look }) => `${id} ${look.number}`)).toEqual(['a term 1', 'e term 2'])

  // A second `freeze` resumes the member.
  await press(page, 2000, 'freeze', 'a')
  await page.player.goTo(2200)

  const story = storyText(page.player.record)
  expect(story).toContain('a and e both believe that they lead')
  expect(story).toContain('a steps down')
})

/** The sentences of the story that say that a candidate gives up. */
function givingUp({ player }: Page): string[] {
  return player.record.story.map(({ phrase }) => plain(phrase)).filter((text) => text.includes('gives up'))
}

test('a candidate that gives up is marked as an extension of Raft', async () => {
  const withExtension = await openRun('#s=split-vote&run=give-up&t=720')
  expect(givingUp(withExtension)).toContain('a gives up the election (an extension)')

  const withoutExtension = await openRun('#s=split-vote&t=1400')
  expect(givingUp(withoutExtension)).toEqual([])
})

test('a candidate that follows a rival is not said to give up', async () => {
  // a and b both stand for term 1, while b is cut off. A second `cut` reconnects b, which then follows the winner.
  const page = await openFiveMemberRaft()
  await press(page, 100, 'cut', 'b')
  for (const member of ['a', 'b']) await press(page, 100, 'timeout', member)
  await press(page, 200, 'cut', 'b')
  expect(statusText(page.player.record, 'b', 200)).toBe('candidate, term 1')

  await page.player.goTo(490)
  expect(statusText(page.player.record, 'b', 490)).toBe('follower, term 1')
  expect(givingUp(page)).toEqual([])
})

test('of two actions at one moment, the later one is reported last', async () => {
  const page = await openFiveMemberRaft()
  await press(page, 800, 'crash', 'b')
  await press(page, 800, 'cut', 'c')

  const events = page.player.record.story.filter(({ at }) => at === 800)
  expect(events.map(({ phrase }) => plain(phrase))).toEqual([
    'b crashes',
    'The network is cut between c and the others',
  ])
})
