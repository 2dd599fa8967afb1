import type { NodeId } from 'synod/internal/core'
import { machinesAt } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import type { Action } from './actions.ts'
import { until, withFault } from './edits.ts'
import type { Player } from './player.ts'
import { rules } from './rules.ts'

// The student's moves in the playground: apply an action such as Crash to a member, drop or delay a message, or switch
// a rule off. Each function here returns one move as an `Edit` of the run's plan, which is its script of faults and
// requests. The player then simulates the new plan from the start. `player.editTime` is the current moment, and
// `player.record` is the run as it has been recorded.

/** A change that the student can make to a run at its current moment. */
export interface Edit {
  /** The name by which a lesson's challenge allows this kind of move, such as `crash` or `drop`. */
  readonly action: string
  /** A member, a link such as `a>b`, or the name of a rule. */
  readonly target: string
  /** For example `Crash a`. */
  readonly text: string
  /** Whether it sends a request. The page then moves a little ahead, so that the first messages are visible. */
  readonly isRequest?: boolean
  apply(plan: SwitchedPlan): SwitchedPlan
}

/** An edit's text is the button's label and the member's name, as in "Crash a". These labels need other words there. */
const instructions: Readonly<Record<string, string>> = {
  'Switch sides': 'Switch the side of',
  Write: 'Write to',
  Read: 'Read from',
  'Add a member': 'Add a member through',
}

/**
 * The edit that applies an action to a member now. Undefined if the action does not apply. Like every move on a member
 * or a message, the edit discards the faults and requests that were planned for later.
 */
export function memberEdit(
  player: Player,
  action: Action,
  id: NodeId,
): (Edit & { readonly label: string }) | undefined {
  const { record, plan: currentPlan, editTime: at } = player
  if (currentPlan === undefined || !machinesAt(currentPlan, at).includes(id)) return undefined

  const label = action.label(currentPlan, id, at, record)
  if (label === undefined) return undefined

  return {
    action: action.name,
    target: id,
    label,
    text: `${instructions[label] ?? label} ${id}`,
    isRequest: action.isRequest === true,
    apply: (plan) => action.apply(planSoFar(player, plan), id, at, record),
  }
}

/** Loses a message. The plan lists it among its `deviations`, by its link and its number on that link. */
export function drop(player: Player, { from, to, number = 0 }: Message): Edit {
  const link = `${from}>${to}`
  return {
    action: 'drop',
    target: link,
    text: `Drop the message ${from} → ${to}`,
    apply: (plan) => {
      const kept = planSoFar(player, plan)
      return { ...kept, deviations: [...kept.deviations, { link, frame: number, fate: 'lost' }] }
    },
  }
}

/** A delay is this many times as long as a message usually takes. */
const delayFactor = 10
/**
 * The simulator cannot delay a single message. So the link is made slow for an instant, from this long before the
 * message leaves until this long after.
 */
const slowLinkMarginMs = 0.001

/** Delays a message. As on a TCP connection, later messages on the same link wait behind the delayed one. */
export function delay(player: Player, { from, to, sent, arrives = sent }: Message): Edit {
  const link = `${from}>${to}`
  const delayedLatencyMs = arrives - sent + delayFactor * player.record.typicalLatency
  const latency = { kind: 'uniform', min: delayedLatencyMs, max: delayedLatencyMs } as const
  const at = Math.max(0, sent - slowLinkMarginMs)

  return {
    action: 'delay',
    target: link,
    text: `Delay the message ${from} → ${to}`,
    apply: (plan) =>
      withFault(planSoFar(player, plan), { type: 'latency', links: [link], at, for: 2 * slowLinkMarginMs, latency }),
  }
}

/** Switches a rule off, or on again, for the whole run. */
export function toggleRule(player: Player, name: string): Edit {
  const offBefore = rulesOff(player.plan)
  const wasOff = offBefore.includes(name)
  const offAfter = wasOff ? offBefore.filter((other) => other !== name) : [...offBefore, name]

  // The plan's field `without` is a list only for two or more rules. One rule is stored as a string, because older
  // pages read only that form. With no rule off, the field is undefined, because `synod simulate` requires that.
  const without = offAfter.length > 1 ? offAfter : offAfter[0]

  return {
    action: 'without',
    target: name,
    text: `Switch ${wasOff ? 'on' : 'off'} “${rules.get(name)?.text}”`,
    apply: (plan) => ({ ...plan, without }),
  }
}

/** The plan without anything that happens after the current moment. */
function planSoFar({ record, editTime }: Player, plan: SwitchedPlan): SwitchedPlan {
  // `until` removes the later faults and requests. A dropped message has no time in the plan, so find it in the
  // recording, and keep it only if it has been sent by now.
  const deviations = plan.deviations.filter(({ link, frame }) =>
    record.messages.some(
      ({ from, to, number, sent }) => number === frame && `${from}>${to}` === link && sent <= editTime,
    ),
  )
  return { ...until(plan, editTime), deviations }
}
