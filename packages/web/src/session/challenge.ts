// Each lesson of the playground ends with a challenge: the student must reach a goal, using only certain moves. A move
// is a tuple such as `[900, "crash", "a"]`: a time, an action and its target. This file checks the goal and the moves,
// and plays the lesson's own solution.

import { present } from 'synod/internal/core'
import { isWorthShowing } from '../recording/message.ts'
import { plain } from '../recording/phrase.ts'
import { quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { inFlight, type Recorded } from '../recording/recording.ts'
import { actions } from './actions.ts'
import { delay, drop, memberEdit, toggleRule, type Edit } from './moves.ts'
import type { Challenge, Move } from './lesson.ts'
import type { Player } from './player.ts'

/**
 * The time at which the run reaches the challenge's goal, or undefined if it has not so far. The goal is one or more
 * patterns. The sentences that describe the run (its story) must match these patterns, one after the other.
 */
export function goalTime({ goal, at: start }: Challenge, record: Recorded): number | undefined {
  const remainingPatterns = [goal].flat().map((source) => new RegExp(source))

  for (const { at, phrase, tone } of record.story) {
    if (at < start) continue

    // After a fault, a pattern may also match the line that says whether a quorum is left, such as "Stopped: …".
    // Sentences about faults have the tone `broken`.
    const texts = [plain(phrase)]
    const status = tone === 'broken' ? quorumStatusAt(record, at) : undefined
    if (status !== undefined) texts.push(quorumStatusText(status))

    const [nextPattern] = remainingPatterns
    if (texts.some((text) => nextPattern?.test(text) === true)) remainingPatterns.shift()
    if (remainingPatterns.length === 0) return at
  }

  return undefined
}

/** Says why the challenge forbids a move. Undefined if the move is allowed. */
export function objectionTo(
  { allowed, at: start }: Pick<Challenge, 'at' | 'allowed'>,
  [at, action, target]: Move,
): string | undefined {
  // A challenge allows an action either for any target (`crash`) or for one (`crash a`).
  const isAllowed = allowed.includes(action) || allowed.includes(`${action} ${target}`)
  if (!isAllowed) return 'This challenge does not allow that move.'

  return at < start ? `This challenge starts at ${start} ms. Go forward to make a move.` : undefined
}

/** One line of a solution as the student sees it. */
export interface ShownMove {
  readonly at: number
  readonly text: string
}

/** The goal must follow the last move within this many milliseconds. */
const goalWaitMaxMs = 10_000
/** The run is simulated in steps of this many milliseconds, until it has reached the goal. */
const goalWaitStepMs = 200

/** Makes the solution's moves, and simulates up to the goal. Throws if a move is impossible or forbidden. */
export async function playSolution(challenge: Challenge, player: Player): Promise<readonly ShownMove[]> {
  const shown: ShownMove[] = []
  for (const move of challenge.solution) {
    const [at] = move
    await player.goTo(at)

    const edit = editOf(player, move)
    const objection = objectionTo(challenge, move)
    if (edit === undefined || objection !== undefined)
      throw new Error(`The solution’s move ${JSON.stringify(move)} failed. ${objection ?? 'It does not apply then.'}`)

    // A move edits the run's plan (its script of faults and requests), and the player simulates the new plan.
    await player.replay(edit.apply(present(player.plan, 'a challenge has a plan')), at)
    shown.push({ at, text: edit.text })
  }

  // The goal is usually a consequence of the last move, so let the run continue until it shows.
  const hasReachedGoal = (): boolean => goalTime(challenge, player.record) !== undefined
  for (let waited = 0; waited < goalWaitMaxMs && !hasReachedGoal(); waited += goalWaitStepMs)
    await player.goTo(player.at + goalWaitStepMs)

  return shown
}

/** Translates a move of a lesson file into an edit. Undefined if it does not apply at the current moment. */
function editOf(player: Player, [at, name, target]: Move): Edit | undefined {
  // The target of `without` is the name of a protocol rule, which the move switches off.
  if (name === 'without') return toggleRule(player, target)

  // The target of these two is a link such as `a>b`. They affect its oldest message that the page would list.
  if (name === 'drop' || name === 'delay') {
    const message = inFlight(player.record, at).find(
      (each) => isWorthShowing(each) && `${each.from}>${each.to}` === target,
    )
    if (message === undefined) return undefined

    return name === 'drop' ? drop(player, message) : delay(player, message)
  }

  // The target of every other action is a member.
  const action = actions.find((each) => each.name === name)
  return action && memberEdit(player, action, target)
}
