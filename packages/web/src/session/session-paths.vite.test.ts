import { present } from 'synod/internal/core'
import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press, readReplayFile } from '../../test/fixtures/session/student.ts'
import { plain } from '../recording/phrase.ts'
import { lookAt, storyText } from '../recording/recording.ts'
import { inSlices } from './slices.ts'

// The playground can show a path that the model checker has found, either from a lesson or from a replay file
// (`openArtefact`). A path's time is counted in steps, and the link `#s=NAME&t=4` opens a lesson at step 4. A path's
// story is the list of sentences that describe it, and `lookAt` returns a member's visible state.

test('a Dolev-Strong path from the model checker is shown in rounds', async () => {
  const lastStep = 4
  const { record } = (await openRun(`#s=one-round-too-few&t=${lastStep}`)).player

  // The Byzantine sender a signs the value 1 for d alone (`chain` lists the signers). There is no second round in which
  // d could forward it, so b and d disagree.
  expect(record.lens.picture).toBe('rounds')
  expect(record.messages.filter(({ from, to }) => from !== to)).toMatchObject([
    { from: 'a', to: 'd', said: { round: 1, value: '1', chain: ['a'] } },
  ])

  expect(lookAt(record, 'b', lastStep)).toMatchObject({ decision: 'the default' })
  expect(lookAt(record, 'd', lastStep)).toMatchObject({ decision: '1' })
})

test('a model checker path opens at its end, and can be shared as a link or a file', async () => {
  const { session } = await openFiveMemberRaft()
  const file = readReplayFile('two-registers.json')
  const lastStep = 4

  await session.openArtefact(file)

  const player = present(session.player, 'the path is shown')
  expect(session.notice).toBe('')
  expect(player.at).toBe(lastStep)
  expect(player.record.violation?.invariant).toBe('linearizable')

  // The student presses the button that crashes a. A path cannot be changed, so the saved file stays the same.
  await press({ session, player }, lastStep, 'crash', 'a')
  expect(await session.save()).toBe(file)

  const reopened = await openRun(await session.link())
  expect(reopened.player.at).toBe(lastStep)
  expect(storyText(reopened.player.record)).toEqual([
    'a receives “put A (request 2)” from c',
    'c receives “putOk (request 2)” from a',
    'b receives “get (request 4)” from c',
    'c receives “getOk - (request 4)” from b',
    'No order of the operations explains the answers',
  ])
})

// The scheduler in the FLP lesson keeps Paxos from ever deciding, by delaying each message that would settle the value.
test('the FLP scheduler explains which message it delays', async () => {
  const { scheduler } = (await openRun('#s=flp&t=0')).player.record
  if (scheduler === undefined) throw new Error('there is no scheduler')

  const explanation = async (step: number): Promise<string | undefined> => {
    // `inSlices` runs a long computation to its end, for as long as it is still wanted.
    const isWanted = (): boolean => true
    const sentences = await inSlices(scheduler.explain(step), isWanted)
    return sentences?.map(plain).join(' ')
  }

  expect(await explanation(25)).toBe(
    'Held back: “accept 1” from c to b It has waited longest, for 8 steps. But if it came now, only 1 could be decided. So something else comes first: a: the timer retry fires',
  )
  expect(await explanation(27)).toMatch(/^Next: .* Both 0 and 1 can still be decided after it\.$/)
})

test('an outdated path is shown up to its first impossible step', async () => {
  const { session } = await openFiveMemberRaft()
  const withImpossibleThirdStep = readReplayFile('two-registers.json').replace('b receives', 'b forgets')

  await session.openArtefact(withImpossibleThirdStep)

  // The first two steps are shown. The notice that the third is impossible appears at step 2 as well.
  expect(session.player?.record.story.map(({ at }) => at)).toEqual([1, 2, 2])
  expect(session.player?.record.violation).toBe(undefined)
  expect(plain(session.player?.record.story.at(-1)?.why ?? [])).toMatch(/npm run build:pages.* b forgets/)
})
