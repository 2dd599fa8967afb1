import type { NodeId } from 'synod/internal/core'
import type { Fault } from 'synod/internal/simulator'
import { isCut, isFrozen } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { lookAt, timeoutAt } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { crashed, cut, frozen, until, written } from './edits.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import type { Player } from './player.ts'
import type { Session } from './session.ts'

/** Something that the student can do to a member. */
export interface Action {
  readonly name: string
  readonly key: string
  /** The button's text. Undefined if the action does not apply to the member at this moment. */
  label(player: Player, id: NodeId): string | undefined
  apply(plan: SwitchedPlan, id: NodeId, at: number, player: Player): SwitchedPlan
}

const isUp = ({ record, at }: Player, id: NodeId): boolean => lookAt(record, id, at) !== undefined

export const actions: readonly Action[] = [
  { name: 'crash', key: 'c', label: (player, id) => (isUp(player, id) ? 'Crash' : 'Restart'), apply: crashed },
  {
    name: 'cut',
    key: 'x',
    label: ({ record, at }, id) => {
      const links = latest(record.cuts, at)?.links ?? new Set()
      if (links.size === 0) return 'Cut off'
      return record.members.every((other) => other === id || isCut(links, id, other)) ? 'Reconnect' : 'Switch sides'
    },
    apply: cut,
  },
  {
    name: 'freeze',
    key: 'f',
    label: (player, id) => {
      if (!isUp(player, id)) return undefined
      return isFrozen(player.record.plan, id, player.at) ? 'Resume' : 'Freeze'
    },
    apply: frozen,
  },
  {
    name: 'write',
    key: 'w',
    label: (player, id) => (isUp(player, id) && player.record.lens.write !== undefined ? 'Write' : undefined),
    apply: (plan, id, at, { record }) => (record.lens.write ? written(plan, id, at, record.lens.write) : plan),
  },
  {
    name: 'timeout',
    key: 't',
    label: ({ record, at }, id) => (timeoutAt(record, id, at) === undefined ? undefined : 'Time out'),
    // The member's clock jumps to its deadline.
    apply: (plan, id, at, { record }) =>
      withFault(plan, { type: 'jump', node: id, at, by: Math.max(1, (timeoutAt(record, id, at) ?? at) - at) }),
  },
]

/** Applies an action to a member. The faults and writes that were planned for later are dropped. */
export async function act(session: Session, action: Action, id: NodeId): Promise<void> {
  if (session.player === undefined || action.label(session.player, id) === undefined) return
  await session.edit((player, plan) => action.apply(past(player, plan), id, player.editTime, player))
}

export async function drop(session: Session, { from, to, number = 0 }: Message): Promise<void> {
  await session.edit((player, plan) => {
    const kept = past(player, plan)
    return { ...kept, deviations: [...kept.deviations, { link: `${from}>${to}`, frame: number, fate: 'lost' }] }
  })
}

/** A delay is this many times as long as a message usually takes. */
const delayFactor = 10
/** The fault must begin before the message leaves. In milliseconds. */
const margin = 0.001

/** As on a TCP connection, later messages on the same link wait behind the delayed one. */
export async function delay(session: Session, { from, to, sent, arrives = sent }: Message): Promise<void> {
  await session.edit((player, plan) => {
    const time = arrives - sent + delayFactor * player.record.typicalLatency
    const latency = { kind: 'uniform', min: time, max: time } as const
    const at = Math.max(0, sent - margin)
    return withFault(past(player, plan), { type: 'latency', links: [`${from}>${to}`], at, for: 2 * margin, latency })
  })
}

/** Replays the whole plan with a rule off, or with all rules on. */
export async function switchOff(session: Session, rule: string | undefined): Promise<void> {
  await session.edit((_, plan) => ({ ...plan, without: rule }))
}

/** The plan up to the current moment. Deviations have no time, so their messages are looked up. */
function past({ record, editTime }: Player, plan: SwitchedPlan): SwitchedPlan {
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
