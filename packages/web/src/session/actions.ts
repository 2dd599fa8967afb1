import type { NodeId } from 'synod/internal/core'
import { isFrozen, keepsDown, machinesAt } from '../recording/faults.ts'
import { votersAt } from '../recording/quorum-status.ts'
import { lookAt, timeoutAt, type Recorded } from '../recording/recording.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import {
  added,
  crashed,
  cut,
  frozen,
  isolated,
  removed,
  requested,
  sidesAround,
  unusedName,
  withFault,
} from './edits.ts'

// The buttons that a member can have in the playground, such as Crash. An action never changes the running simulation.
// It changes the run's plan (its script of faults and requests), which the player then simulates again from the start.
//
// `at` is the current moment, `record` is the run as it has been recorded, and `record.lens` describes the protocol.
// Functions such as `crashed` and `isolated` return the plan with that change made.

/** Something that the student can do to a member. */
export interface Action {
  /** The name by which a challenge refers to it. */
  readonly name: string
  /** The keyboard shortcut. */
  readonly key: string
  /** Whether it sends a request. The page then moves a little ahead, so that the first messages are visible. */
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
