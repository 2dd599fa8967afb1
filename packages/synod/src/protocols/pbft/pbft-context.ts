import {
  isJoint,
  membersOf,
  type AnswersReads,
  type ChangesMembership,
  type Decides,
  type Digests,
  type Environment,
  type InstallsSnapshots,
  type Leads,
  type Membership,
  type NodeId,
  type Signs,
  type TakesSnapshots,
} from '../../core/index.ts'
import { isMember } from './configuration.ts'
import { assertForward, fold } from './durable.ts'
import { bundleMax, type Durable, type Message, type SingleMessage } from './messages.ts'
import type { PbftOptions } from './options.ts'
import { primaryOf } from './quorums.ts'
import { decidedOf, type PbftState } from './state.ts'

/** The environment of PBFT. */
export type PbftEnvironment = Environment<Message, Durable> &
  Decides &
  Signs &
  Digests &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots &
  TakesSnapshots

/** The context of all rules: one replica's state, its environment and its options. */
export interface PbftContext {
  state: PbftState
  readonly env: PbftEnvironment
  readonly options: PbftOptions
}

/**
 * Changes persistent state while a replica runs. The change is computed from the record, so reading the journal again
 * gives the same state.
 */
export function record(pbft: PbftContext, durable: Durable): void {
  recordLater(pbft, durable)
  writeRecords(pbft)
}

/**
 * The same for what no message depends on: the record is written with the next one, which saves a sync. A restart may
 * forget it.
 */
export function recordLater(pbft: PbftContext, durable: Durable): void {
  const { state } = pbft
  const { configuration, membership } = state
  assertForward(state, durable)
  fold(pbft, durable)
  state.unwritten.push(durable)
  if (state.configuration === configuration) return
  writeRecords(pbft)
  followConfiguration(pbft, membership)
}

/** Writes all records that still wait for another one. */
export function writeRecords({ state, env }: PbftContext): void {
  for (const durable of state.unwritten.splice(0)) env.persist(durable)
}

/** What a running replica does when the voters have changed. `former`: the membership until now. */
function followConfiguration({ state, env }: PbftContext, former: Membership): void {
  const decided = decidedOf(state)
  state.awaited = undefined
  env.clearTimer('viewChange')
  state.former = former
  Object.assign(state, { failedViews: 0, crossed: [], viewChanges: {}, checkpoints: {}, missing: [], claims: {} })
  state.lastOrdered = decided
  for (const origin of Object.keys(state.waiting)) if (!isMember(state, origin)) delete state.waiting[origin]
  for (const pending of state.reads) pending.answers = {}
  env.reconfigured(state.membership, decided)
}

/**
 * Sends to all replicas, this one included, once all earlier records are durable. So its own vote does not count
 * earlier either.
 */
export function multicast({ state, env }: PbftContext, message: Message): void {
  for (const id of state.replicas) env.send(id, message)
}

/**
 * Sends these messages to one replica in one frame, with the commits that were held back from it. They leave once all
 * earlier records are durable, or at once if they are `ahead` of them.
 */
export function sendTogether(
  { state, env }: PbftContext,
  to: NodeId,
  own: readonly SingleMessage[],
  when: 'durable' | 'ahead' = 'durable',
): void {
  const messages = [...(state.heldBack[to] ?? []), ...own]
  delete state.heldBack[to]
  for (let from = 0; from < messages.length; from += bundleMax) {
    const some = messages.slice(from, from + bundleMax)
    const [first] = some
    if (first === undefined) return
    const message = some.length === 1 ? first : ({ type: 'bundle', messages: some } as const)
    if (when === 'ahead') env.sendAhead(to, message)
    else env.send(to, message)
  }
}

/** All others that follow: voters, learners, and removed voters that may not know yet that the new ones work. */
export function followersOf({ membership, replicas, former }: PbftState): readonly NodeId[] {
  if (former === undefined && membership.learners.length === 0 && !isJoint(membership)) return replicas
  return [...new Set([...replicas, ...membersOf(membership), ...(former === undefined ? [] : membersOf(former))])]
}

export function isPrimary({ state, env }: PbftContext): boolean {
  return primaryOf(state, state.view) === env.self
}

/** Sends to all other replicas at once. Only for messages that depend on durable records alone. */
export function tellOthers({ state, env }: PbftContext, message: Message): void {
  for (const id of state.replicas) if (id !== env.self) env.sendAhead(id, message)
}
