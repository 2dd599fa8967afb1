// Each lesson ends with a challenge: the student must reach a goal in free play, using only certain moves.

import { present } from 'synod/internal/core'
import { isWorthShowing } from '../recording/message.ts'
import { plain } from '../recording/phrase.ts'
import { quorumStatusAt, quorumStatusText } from '../recording/quorum-status.ts'
import { inFlight, type Recorded } from '../recording/recording.ts'
import { actions, delay, drop, memberEdit, toggleRule, type Edit } from './actions.ts'
import type { Challenge, Move } from './lesson.ts'
import type { Player } from './player.ts'

/**
 * When the run reaches the challenge's goal. Undefined if it has not so far. The goal is a list of patterns, which the
 * sentences of the run's story must match in order.
 */
export function goalTime({ goal, at: start }: Challenge, record: Recorded): number | undefined {
  const awaited = [goal].flat().map((source) => new RegExp(source))

  for (const { at, phrase, tone } of record.story) {
    if (at < start) continue

    // A pattern can also match the quorum status after a fault, such as "Stopped: …". Faults have the tone `broken`.
    const status = tone === 'broken' ? quorumStatusAt(record, at) : undefined
    const texts = [plain(phrase), ...(status === undefined ? [] : [quorumStatusText(status)])]

    if (texts.some((text) => awaited[0]?.test(text) === true)) awaited.shift()
    if (awaited.length === 0) return at
  }
  return undefined
}

/** Says why the challenge forbids a move. Undefined if the move is allowed. */
export function objectionTo(
  { allowed, at: start }: Pick<Challenge, 'at' | 'allowed'>,
  [at, action, target]: Move,
): string | undefined {
  if (!allowed.includes(action) && !allowed.includes(`${action} ${target}`))
    return 'This challenge does not allow that move.'

  return at < start ? `This challenge starts at ${start} ms. Go forward to make a move.` : undefined
}

/** One line of a solution as the student sees it. */
export interface ShownMove {
  readonly at: number
  readonly text: string
}

/** The goal must follow the last move within this many milliseconds. */
const waitMax = 10_000
/** The run is simulated in steps of this many milliseconds, until it has reached the goal. */
const waitStep = 200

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

    await player.replay(edit.apply(present(player.plan, 'a challenge has a plan')), at)
    shown.push({ at, text: edit.text })
  }

  for (let waited = 0; waited < waitMax && goalTime(challenge, player.record) === undefined; waited += waitStep)
    await player.goTo(player.at + waitStep)

  return shown
}

/** Translates a move of a lesson file into an edit. Undefined if it does not apply at the current moment. */
function editOf(player: Player, [at, name, target]: Move): Edit | undefined {
  // The move `without` switches a rule off.
  if (name === 'without') return toggleRule(player, target)
  if (name === 'drop' || name === 'delay') {
    const message = inFlight(player.record, at).find(
      (each) => isWorthShowing(each) && `${each.from}>${each.to}` === target,
    )
    if (message === undefined) return undefined

    return name === 'drop' ? drop(player, message) : delay(player, message)
  }

  const action = actions.find((each) => each.name === name)
  return action && memberEdit(player, action, target)
}
