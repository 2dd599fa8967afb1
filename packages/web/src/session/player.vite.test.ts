import { expect, test } from 'vitest'
import { openFiveMemberRaft, openRun } from '../../test/fixtures/session/student.ts'
import { plain } from '../recording/phrase.ts'

// The player moves through a run: it seeks to a simulated time (`goTo`), or plays as real time passes (`tick`).
// `player.at` is the time that it shows, and `player.record` is the run as far as it has been simulated.
// `#s=NAME&run=broken` opens a lesson's run with one rule of the protocol switched off.

test('seeking far ahead does not block, and a later seek supersedes it', async () => {
  const { player } = await openFiveMemberRaft()

  const far = player.goTo(100_000)
  // `seek` is the simulation in progress. It aims a little beyond the requested time, for the timeline.
  expect(player.seek?.to).toBeGreaterThan(100_000)

  await player.goTo(2000)
  await far

  expect(player.at).toBe(2000)
  expect(player.seek).toBe(undefined)
  // The simulation toward the far time was abandoned.
  expect(player.record.now).toBeLessThan(100_000)
})

const stagesOfLostWrite = [/without the committed write x = 1$/, /x = 1 is erased from/, /x = 1 is lost$/]

test.each([
  { lesson: 'figure-8', headlines: stagesOfLostWrite },
  { lesson: 'the-election-restriction', headlines: stagesOfLostWrite },
  { lesson: 'what-raft-persists', headlines: [/^b has voted for both a and c/, /^Term 1 has two leaders: a and c$/] },
  { lesson: 'two-proposers', headlines: [/^a has decided red, but c has decided blue$/] },
  { lesson: 'why-commit', headlines: [/^Number 1 is “x = 1” at d, but “x = 2” at/] },
])('playback of $lesson without its rule pauses at each stage of the damage', async ({ lesson, headlines }) => {
  const { player } = await openRun(`#s=${lesson}&run=broken&t=0`)

  for (const headline of headlines) {
    // Play until the player pauses by itself.
    player.isPlaying = true
    while (player.isPlaying && player.at < 10_000) player.tick(500)

    // The `story` lists the run's events. The player must have paused at a key event, whose text is the headline.
    const event = player.record.story.findLast(({ at, isKeyEvent }) => isKeyEvent === true && at === player.at)
    expect(plain(event?.phrase ?? [])).toMatch(headline)
  }
})
