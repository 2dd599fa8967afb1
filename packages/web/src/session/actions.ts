// The student's moves in free play: crash a member, drop a message, switch a rule off, and so on. A move never changes
// the running simulation. It changes the run's plan, which the player then simulates again from the start.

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
  /** The name by which a challenge refers to the action, such as `crash` or `drop`. */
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

/** A member has a look (a visible state) only while it is up. */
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
    // The member's clock jumps to its deadline.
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
      // `lens.query` is the protocol's read. The writes are numbered, so that each has a different value.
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
    label: (plan, id, at, record) =>
      record.lens.isReconfigurable === true && isUp(record, id, at) && unusedName(plan, at) !== undefined
        ? 'Add a member'
        : undefined,
    apply: added,
  },
  {
    name: 'remove',
    key: 'd',
    isRequest: true,
    label: (plan, id, at, record) => {
      const voters = votersAt(record, at) ?? machinesAt(plan, at)
      return record.lens.isReconfigurable === true && voters.length > 1 && voters.includes(id) ? 'Remove' : undefined
    },
    apply: (plan, id, at, record) => {
      // An administrator would ask a running member on the largest side of the network.
      const reachablePeers = (other: NodeId): number =>
        isFrozen(plan, other, at) ? -1 : sidesAround(plan, other, at).peers.length
      const others = (votersAt(record, at) ?? machinesAt(plan, at)).filter((other) => other !== id)
      const bestConnectedFirst = others.toSorted((a, b) => reachablePeers(b) - reachablePeers(a))
      return removed(plan, id, at, bestConnectedFirst)
    },
  },
]

/** The labels that do not read as an instruction if a member's name follows. */
const instructions: Readonly<Record<string, string>> = {
  'Switch sides': 'Switch the side of',
  Write: 'Write to',
  Read: 'Read from',
  'Add a member': 'Add a member through',
}

/** Returns undefined if the action does not apply. The edit drops the faults and requests that were planned for later. */
export function memberEdit(
  player: Player,
  action: Action,
  id: NodeId,
): (Edit & { readonly label: string }) | undefined {
  const { record, plan: current, editTime: at } = player
  if (current === undefined || !machinesAt(current, at).includes(id)) return undefined

  const label = action.label(current, id, at, record)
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
/** A delay is a brief latency fault around the moment of sending. It begins this long before the message leaves. */
const faultLeadMs = 0.001

/** As on a TCP connection, later messages on the same link wait behind the delayed one. */
export function delay(player: Player, { from, to, sent, arrives = sent }: Message): Edit {
  const link = `${from}>${to}`
  const time = arrives - sent + delayFactor * player.record.typicalLatency
  const latency = { kind: 'uniform', min: time, max: time } as const
  const at = Math.max(0, sent - faultLeadMs)

  return {
    action: 'delay',
    target: link,
    text: `Delay the message ${from} → ${to}`,
    apply: (plan) =>
      withFault(planSoFar(player, plan), { type: 'latency', links: [link], at, for: 2 * faultLeadMs, latency }),
  }
}

/** Switches a rule off, or on again, for the whole run. */
export function toggleRule(player: Player, name: string): Edit {
  const off = rulesOff(player.plan)
  const without = off.includes(name) ? off.filter((other) => other !== name) : [...off, name]

  return {
    action: 'without',
    target: name,
    text: `Switch ${off.includes(name) ? 'on' : 'off'} “${rules.get(name)?.text}”`,
    // One rule is stored as a string, because a page from before lists were allowed reads only that form. With no rule
    // off, the field is undefined, because `synod simulate` reads only such a plan.
    apply: (plan) => ({ ...plan, without: without.length > 1 ? without : without[0] }),
  }
}

/** The plan up to the current moment. A deviation (a dropped message) has no time, so its message is looked up. */
function planSoFar({ record, editTime }: Player, plan: SwitchedPlan): SwitchedPlan {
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
