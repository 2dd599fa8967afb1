import { counted, grouped } from './plan-text.ts'
import type { Action, AimedLinks, Moment, Role, Step, Strike } from './strikes.ts'

/** The words for each moment, which is a cluster event that a step can wait for. Each follows a member's name. */
export const momentTexts: Readonly<Record<Moment, string>> = {
  campaign: 'starts an election',
  vote: 'has voted',
  elected: 'is elected',
  deposed: 'stops leading',
  handover: 'begins a handover',
  changeLogged: 'logs a membership change',
  changeCommitted: 'commits a membership change',
  stored: 'has stored entries',
  decided: 'decides an entry',
  acknowledged: 'acknowledges a write',
  snapshot: 'has a new snapshot',
  started: 'starts',
  repairBegan: 'begins a repair',
  repaired: 'is repaired',
}

/** Returns the words for the member that has a role. */
export type NameOf = (role: Role) => string

/**
 * Describes a strike (a scripted sequence of faults) for timelines, without its time:
 * `strike: crash of the leader, for 9 ms; when a member is elected, …`.
 */
export function strikeText({ steps, frail = 'the frail member' }: Strike): string {
  // A step names its members by role. The `actor` is the member at which the awaited event happened, and `frail` is the
  // one whose disk the strike may damage.
  const names: Readonly<Record<Role, string>> = {
    actor: 'that member',
    leader: 'the leader',
    firstLeader: 'the first leader',
    candidate: 'the candidate',
    follower: 'the follower',
    learner: 'a learner',
    leaving: 'a leaving voter',
    frail,
  }

  const texts = steps.map((step) => stepText(step, (role) => names[role]))
  return `strike: ${texts.join('; ')}`
}

/** A step waits for the moment `on` at the member `of`, then for `after` milliseconds, and then performs its action. */
function stepText(step: Step, nameOf: NameOf): string {
  const { on, of, after = 0 } = step
  const member = of === undefined ? 'a member' : nameOf(of)
  const moment = on === undefined ? '' : `when ${member} ${momentTexts[on]}, `
  const delay = after === 0 ? '' : `after ${grouped(after)} ms, `

  return moment + delay + actionText(step, nameOf)
}

/** Describes what one step of a strike does: `crash of the leader, for 9 ms`. */
export function actionText(action: Action, nameOf: NameOf): string {
  const period = 'for' in action ? `, for ${grouped(action.for)} ms` : ''

  switch (action.type) {
    case 'crash':
      return `crash of ${nameOf(action.target)}${period}`
    case 'powerCut':
      return `power cut at ${nameOf(action.target)}${period}`
    case 'stall':
      return `${nameOf(action.target)} is paused${period}`
    case 'stalledDisk':
      return `the disk of ${nameOf(action.target)} hangs${period}`
    case 'stalledApply':
      return `the state machine of ${nameOf(action.target)} is blocked${period}`
    case 'partition':
      return `the links ${linksText(action, nameOf)} are ${action.resets ? 'reset and cut' : 'cut'}${period}`
    case 'hold': {
      const held = action.copies ? 'copies of the messages' : 'the messages'
      return `${held} ${linksText(action, nameOf)} of the next ${grouped(action.window)} ms are held${period}`
    }
    case 'heal':
      return 'the cut links are restored'
    case 'release':
      return 'the held messages are released'
    case 'truncation':
      return `crash of ${nameOf('frail')}${period}, and its journal loses ${counted(action.syncs, 'sync')}`
    case 'copy':
      return `crash of ${nameOf('frail')}${period}, and its disk is copied`
    case 'revert':
      return `crash of ${nameOf('frail')}${period}, and it starts on the copy`
    case 'transfer':
      return `leadership is transferred to ${nameOf(action.target)}`
    case 'admin':
      return `${nameOf(action.target)} gets the next admin operation`
    case 'requests':
      return `${nameOf(action.target)} gets ${counted(action.count, 'request')}, ${grouped(action.every)} ms apart`
    case 'reads':
      return `all members get reads${period}`
  }
}

/** Describes the links between a group and the other members: `from the leader to the others except the follower`. */
function linksText({ group, fill, direction, only, except }: AimedLinks, nameOf: NameOf): string {
  const named = group.map(nameOf).join(' with ')
  const members = fill === undefined ? named : `a ${fill} around ${named}`
  const allOthers = except === undefined ? 'the others' : `the others except ${nameOf(except)}`
  const others = only === undefined ? allOthers : nameOf(only)

  if (direction === 'both') return `between ${members} and ${others}`
  return direction === 'out' ? `from ${members} to ${others}` : `from ${others} to ${members}`
}
