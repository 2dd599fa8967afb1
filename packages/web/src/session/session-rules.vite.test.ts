import { expect, test } from 'vitest'
import { openRun } from '../../test/fixtures/session/student.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { toggleRule } from './moves.ts'

// A student can switch off a rule of a protocol, to see which invariant is then violated. `#s=NAME&t=MS` opens the run
// of a lesson at that simulated time, and `&run=broken` selects the lesson's variant in which a rule is already off.

test('a violation names a membership without the members’ metadata', async () => {
  const { record } = (await openRun('#s=joint-consensus&run=broken&t=1509')).player

  // The violation is about a membership entry. The message lists only its voters, and not what else it stores on them.
  expect(record.violation?.message).toBe('c leads term 2 without the term 1 membership (voters a b c), committed at 2')
})

test('a rule that is off stays off in a link, and affects no other run', async () => {
  const { session, player } = await openRun('#s=figure-8&t=4500')

  await session.edit(toggleRule(player, 'commit-own-term'))
  expect(player.record.violation?.invariant).toBe('leader completeness')

  await player.goTo(4500)
  // Make the link open at 4,500 ms, like the first run, so that its simulation gets as far as the violation.
  const link = (await session.link())?.replace(/t=[\d.]+$/, 't=4500')
  const linked = await openRun(link)
  expect(linked.player.record.violation?.invariant).toBe('leader completeness')

  const unchanged = await openRun('#s=figure-8&t=4500')
  expect(unchanged.player.record.violation).toBe(undefined)
})

test('several rules can be off at once, also in a saved run', async () => {
  const { session, player } = await openRun('#s=figure-8&t=100')
  const before = rulesOff(player.plan)

  // `remember-vote` is switched off, and then on again.
  for (const rule of ['commit-own-term', 'remember-vote', 'joint-phase', 'remember-vote'])
    await session.edit(toggleRule(player, rule))
  await player.goTo(4500)

  await session.openArtefact(await session.save())

  expect(rulesOff(session.player?.plan)).toEqual([...before, 'commit-own-term', 'joint-phase'])
  expect(session.notice).toBe('')
  expect(session.player?.record.violation?.invariant).toBe('leader completeness')
})
