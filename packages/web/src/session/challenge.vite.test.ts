import { expect, test } from 'vitest'
import { openRun, press } from '../../test/fixtures/session/student.ts'
import { objectionTo } from './challenge.ts'

// A lesson's challenge (`#s=NAME&challenge`) asks the student to reach a goal, and allows only certain moves. A move is
// an action on a member at a simulated time, which `press` performs.

test('a challenge refuses a forbidden move, and counts only the student’s own solution', async () => {
  const page = await openRun('#s=slow-or-dead&challenge')
  const { session, player } = page

  await press(page, player.at, 'crash', 'd')
  expect(session.moves).toBe(0)
  expect(session.notice).toBe('This challenge does not allow that move.')

  for (const move of session.origin.challenge?.solution ?? []) await press(page, ...move)
  await player.goTo(3000)
  expect(session.isSolved).toBe(true)

  // Showing the solution reaches the same goal, but does not count as solving it.
  await session.restartChallenge(/* withSolution */ true)
  await session.player?.goTo(3000)
  expect(session.player?.goalTime).toBe(player.goalTime)
  expect(session.isSolved).toBe(false)
})

test.each([
  { at: 100, action: 'cut', member: 'b', objection: undefined },
  { at: 100, action: 'crash', member: 'a', objection: undefined },
  { at: 100, action: 'crash', member: 'b', objection: 'This challenge does not allow that move.' },
  { at: 99, action: 'cut', member: 'b', objection: 'This challenge starts at 100 ms. Go forward to make a move.' },
])('the objection to $action $member at $at ms is: $objection', ({ at, action, member, objection }) => {
  // From 100 ms on, the student may cut off any member, but crash only a.
  const challenge = { at: 100, allowed: ['cut', 'crash a'] }

  expect(objectionTo(challenge, [at, action, member])).toBe(objection)
})

test('a challenge is not solved by fewer faults than it asks for', async () => {
  // For each lesson, moves that repeat an action on one member, or that involve too few members.
  const insufficientMoves = {
    'cut-in-two': ['crash e', 'crash e', 'crash e', 'crash e', 'crash e', 'write b'],
    'log-replication': ['crash b', 'crash b', 'crash b', 'write a'],
    'three-phases': ['crash a', 'write b'],
    'split-vote': ['timeout b', 'timeout b'],
  }

  for (const [name, moves] of Object.entries(insufficientMoves)) {
    const page = await openRun(`#s=${name}&challenge`)
    const { session, player } = page
    for (const [action = '', member = ''] of moves.map((move) => move.split(' ')))
      await press(page, player.at + 20, action, member)
    await player.goTo(player.at + 4000)

    expect(session.moves, name).toBe(moves.length)
    expect(session.isSolved, name).toBe(false)
  }
})
