import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun, press } from '../../test/fixtures/session/student.ts'
import { sides } from '../recording/faults.ts'
import { plain } from '../recording/phrase.ts'
import { storyText } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'

// A student can partition the network. `press` performs an action on a member at a simulated time: `cut` moves the
// member to the other side of the partition, so a second `cut` moves it back, and `isolate` gives it a side of its own.
// The story is the list of sentences that describe the run.

test('a second crash restarts a member, and cuts can form any partition', async () => {
  const page = await openFiveMemberRaft()

  await press(page, 800, 'crash', 'b')
  await press(page, 900, 'crash', 'b')
  // c and d are cut off, one after the other, and then reconnected.
  await press(page, 1000, 'cut', 'c')
  await press(page, 1001, 'cut', 'd')
  await press(page, 1100, 'cut', 'c')
  await press(page, 1200, 'cut', 'd')
  await page.player.goTo(1300)

  const faultEvents = storyText(page.player.record).filter((text) => /network|^b (crashes|starts)/.test(text))
  expect(faultEvents).toEqual([
    'b crashes',
    'b starts again, and reads its disk',
    'The network is cut between c and the others',
    'The network is cut between c and d and the others',
    'The network is cut between d and the others',
    'The network is whole again',
  ])
})

test('a partition is said to stop the smaller side only if the protocol needs a quorum', async () => {
  const partitionExplanation = async (scenario: string): Promise<string> => {
    const page = await openRun(`#s=${scenario}&t=0`)
    await press(page, 700, 'cut', 'c')
    const partition = page.player.record.story.findLast(({ phrase }) => plain(phrase).startsWith('The network is cut'))
    return plain(partition?.why ?? [])
  }

  expect(await partitionExplanation('a-leader-is-lost')).toMatch(/ c can decide nothing: 3 of 5 must work together\.$/)
  // This lesson runs a blockchain, which has no quorums.
  expect(await partitionExplanation('a-payment-that-vanishes')).toBe(
    'Both sides keep running, but cannot reach each other.',
  )
})

test('members are isolated separately, and a new member does not bridge the partition', async () => {
  const page = await openFiveMemberRaft()
  const { session, player } = page
  // Each side of the partition, as the names of its members in one string.
  const sidesAt = (at: number): string[] => {
    const cutLinks = latest(player.record.cuts, at)?.links ?? new Set<string>()
    return sides(player.record.members, cutLinks).map((side) => side.join(''))
  }

  await press(page, 900, 'cut', 'b')
  await press(page, 900, 'isolate', 'c')
  // The new member is f. It starts on the side of a, which is asked to add it.
  await press(page, 950, 'add', 'a')
  expect(sidesAt(960)).toEqual(['b', 'c', 'adef'])

  await press(page, 1000, 'cut', 'b')
  expect(sidesAt(1000)).toEqual(['c', 'abdef'])

  // These partitions also make a valid replay file, which opens without an error notice.
  await session.openArtefact(await session.save())
  expect(session.notice).toBe('')
})
