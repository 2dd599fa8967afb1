// The student's moves in the playground: crash a member, drop a message, switch a rule off, and so on. A move never
// changes the running simulation. It changes the run's plan (its script of faults and requests), which the player then
// simulates again from the start.
//
// An `Action` is a button that any member can have, such as Crash. An `Edit` is one concrete move, such as "Crash a"
// now. In this file, `at` is the current moment, `record` is the run as it has been recorded, and `record.lens`
// describes the protocol. Functions such as `crashed` and `isolated` return the plan with that change made.

import type { NodeId } from 'synod/internal/core'
import type { Fault } from 'synod/internal/simulator'
import { isFrozen, keepsDown, machinesAt } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { votersAt } from '../recording/quorum-status.ts'
import { lookAt, timeoutAt, type Recorded } from '../recording/recording.ts'
import { rulesOff, type SwitchedPlan } from '../recording/rule-switch.ts'
import { added, crashed, cut, frozen, isolated, removed, requested, sidesAround, until, unusedName } from './edits.ts'
import type { Player } from './player.ts'
import { rules } from './rules.ts'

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

/** Something that the student can do to a member. */
export interface Action {
  /** The name by which a challenge refers to it. */
  readonly name: string
  /** The keyboard shortcut. */
  readonly key: string
  /** See `Edit.isRequest`. */
  readonly isRequest?: boolean
  /** The button's text. Undefined if the action does not apply to the member at this moment. */
  label(plan: SwitchedPlan, id: NodeId, at: number, record: Recorded): string | undefined
  apply(plan: SwitchedPlan, id: NodeId, at: number, record: Recorded): SwitchedPlan
}

/** `lookAt` returns a member's visible state, which exists only while the member is up. */
const isUp = (record: Recorded, id: NodeId, at: number): boolean => lookAt(record, id, at) !== undefined

export const actions: readonly Action[] = [
  {
    name: 'crash',
    key: 'c',
    label: ({ faults }, id, at) => (faults.some((fault) => keepsDown(fault, id, at)) ? 'Restart' : 'Crash'),
    apply: crashed,
  },
  {
    name: 'cut',
    key: 'x',
    label: (plan, id, at) => {
      // `peers` are the members on this one's side of the network, and `others` are the other sides.
      const { peers, others } = sidesAround(plan, id, at)
      if (others.length === 0) return 'Cut off'
      return peers.length === 0 ? 'Reconnect' : 'Switch sides'
    },
    apply: cut,
  },
  {
    name: 'isolate',
    key: 'i',
    label: (plan, id, at) => {
      // This is needed only within a partition. Without one, Cut off already isolates the member.
      const { peers, others } = sidesAround(plan, id, at)
      return peers.length > 0 && others.length > 0 ? 'Isolate' : undefined
    },
    apply: isolated,
  },
  {
    name: 'freeze',
    key: 'f',
    label: (plan, id, at, record) => {
      if (!isUp(record, id, at)) return undefined
      return isFrozen(plan, id, at) ? 'Resume' : 'Freeze'
    },
    apply: frozen,
  },
  {
    name: 'timeout',
    key: 't',
    label: (_, id, at, record) => (timeoutAt(record, id, at) === undefined ? undefined : 'Time out'),
    // A timer is fired by making the member's clock jump to the deadline, and by at least a millisecond.
    apply: (plan, id, at, record) => {
      const due = timeoutAt(record, id, at) ?? at
      return withFault(plan, { type: 'jump', node: id, at, by: Math.max(1, due - at) })
    },
  },
  {
    name: 'write',
    key: 'w',
    isRequest: true,
    label: (_, id, at, record) => (isUp(record, id, at) && record.lens.write !== undefined ? 'Write' : undefined),
    apply: (plan, id, at, { lens }) => {
      // The writes are numbered, so that each has a different value. Any operation but the read (`query`) is a write.
      const writes = plan.operations.filter(({ operation }) => JSON.stringify(operation) !== JSON.stringify(lens.query))
      return requested(plan, id, at, lens.write?.(writes.length + 1))
    },
  },
  {
    name: 'read',
    key: 'r',
    isRequest: true,
    label: (_, id, at, record) => (isUp(record, id, at) && record.lens.query !== undefined ? 'Read' : undefined),
    apply: (plan, id, at, { lens }) => requested(plan, id, at, lens.query),
  },
  {
    name: 'add',
    key: 'a',
    isRequest: true,
    label: (plan, id, at, record) => {
      const canAdd = record.lens.isReconfigurable === true && isUp(record, id, at) && unusedName(plan, at) !== undefined
      return canAdd ? 'Add a member' : undefined
    },
    apply: added,
  },
  {
    name: 'remove',
    key: 'd',
    isRequest: true,
    label: (plan, id, at, record) => {
      const voters = currentVoters(plan, at, record)
      return record.lens.isReconfigurable === true && voters.length > 1 && voters.includes(id) ? 'Remove' : undefined
    },
    apply: (plan, id, at, record) => {
      // The request goes to another voter. An administrator would pick a running one on the largest side of the
      // network, so rank the voters by the number of peers that they reach, with frozen ones last.
      const rank = (voter: NodeId): number =>
        isFrozen(plan, voter, at) ? -1 : sidesAround(plan, voter, at).peers.length
      const otherVoters = currentVoters(plan, at, record).filter((voter) => voter !== id)
      const bestConnectedFirst = otherVoters.toSorted((a, b) => rank(b) - rank(a))
      return removed(plan, id, at, bestConnectedFirst)
    },
  },
]

/** The voters as the running members report them. If none does, every machine counts as a voter. */
function currentVoters(plan: SwitchedPlan, at: number, record: Recorded): readonly NodeId[] {
  return votersAt(record, at) ?? machinesAt(plan, at)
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

function withFault(plan: SwitchedPlan, fault: Fault): SwitchedPlan {
  return { ...plan, faults: [...plan.faults, fault] }
}
