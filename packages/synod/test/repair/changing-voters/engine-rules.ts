import { present, simpleMembership, type Index, type NodeId } from '../../../src/core/index.ts'
import { startOfRound } from '../../../src/protocols/multi-paxos/ballot.ts'
import { membershipAt } from '../../../src/protocols/multi-paxos/configuration.ts'
import { loseRecords } from '../../../src/protocols/multi-paxos/durable.ts'
import type { Message, Repair, TellPromise } from '../../../src/protocols/multi-paxos/messages.ts'
import type {
  MultiPaxosContext,
  MultiPaxosEnvironment,
} from '../../../src/protocols/multi-paxos/multi-paxos-context.ts'
import { defaultMultiPaxosOptions } from '../../../src/protocols/multi-paxos/options.ts'
import {
  askPromises,
  beginRepair,
  endRepairIfComplete,
  onAskPromise,
  onTellPromise,
} from '../../../src/protocols/multi-paxos/repair.ts'
import { initialState, type MultiPaxosState } from '../../../src/protocols/multi-paxos/state.ts'
import {
  alpha,
  chosenMemberships,
  havingDecided,
  idsIn,
  memberOf,
  membershipOf,
  roundAt,
  termAt,
  votersAt,
  type Cluster,
  type Member,
} from './cluster.ts'

// Runs the engine's own rules of repair on members of the model. Each function builds the engine's state for a member,
// calls the real handlers, and returns the result in the model's terms.

const options = { ...defaultMultiPaxosOptions, alpha }

function ignore(): void {
  // The model has no timers, disk or state machine.
}

const silentEnvironment: Omit<MultiPaxosEnvironment, 'self'> = {
  send: ignore,
  sendAhead: ignore,
  persist: ignore,
  setTimer: ignore,
  clearTimer: ignore,
  choose: () => 0,
  decide: ignore,
  led: ignore,
  readable: ignore,
  unreadable: ignore,
  reconfigured: ignore,
  install: ignore,
}

function contextOf(cluster: Cluster, id: NodeId, member: Member): MultiPaxosContext {
  const { promised, decided, repair } = member
  const state = initialState()
  state.promised = startOfRound(promised)
  state.decided = decided
  state.decidedTerm = termAt(cluster, decided)
  state.compacted = decided
  state.memberships = knownMemberships(cluster, id, decided)
  state.repair = repair

  // The leader has its proposal in memory, even before it has stored it.
  const proposed = id === cluster.leader ? cluster.proposal?.value : undefined
  const accepted = proposed === undefined ? member.accepted : { [cluster.log.length + 1]: proposed }
  for (const [slot, { term, roles }] of Object.entries(accepted)) {
    const value = roles === undefined ? { term } : { term, membership: membershipOf(roles) }
    state.log[Number(slot) - decided - 1] = { ballot: startOfRound(term), value }
  }

  return { state, env: { ...silentEnvironment, self: id }, options }
}

/** An initial voter starts with its membership. Any other member starts with a placeholder, and learns slot 1. */
function knownMemberships(cluster: Cluster, id: NodeId, decided: Index): MultiPaxosState['memberships'] {
  const chosen = chosenMemberships(cluster, decided)
  if (!votersAt(cluster, 2).includes(id)) return [{ index: 0, membership: simpleMembership([]) }, ...chosen]

  const [initial, ...later] = chosen
  return [{ index: 0, membership: present(initial, 'an initial voter keeps slot 1').membership }, ...later]
}

/** Returns the member after a restart with only the values up to this slot. */
export function afterLoss(cluster: Cluster, id: NodeId, decided: Index): Member {
  const member = { promised: termAt(cluster, decided), decided, accepted: {}, repair: undefined, wasDamaged: true }
  const paxos = contextOf(cluster, id, member)

  loseRecords(paxos.state)
  beginRepair(paxos)
  return { ...member, repair: paxos.state.repair }
}

/** Returns the member if its repair ends once it has learned the values up to this slot, and otherwise undefined. */
export function afterRepair(cluster: Cluster, id: NodeId, slot: Index): Member | undefined {
  const before = memberOf(cluster, id)
  const member = havingDecided(before, slot)
  const paxos = contextOf(cluster, id, member)

  // A member that knows its promise follows the leader.
  if (before.repair?.known === true && cluster.leader !== undefined) {
    paxos.state.leader = cluster.leader
    paxos.state.promised = startOfRound(cluster.round)
  }

  endRepairIfComplete(paxos)
  if (paxos.state.repair !== undefined) return undefined
  return { ...member, promised: paxos.state.promised.round, repair: undefined }
}

/**
 * Returns the reports that a peer may send. It may first have learned any number of further slots, perhaps from a
 * snapshot. Of the reports that name the same members, only the one with the fewest slots is kept.
 */
function possibleReports(cluster: Cluster, peer: NodeId, asking: NodeId, hasSnapshots: boolean): TellPromise[] {
  const member = memberOf(cluster, peer)
  const reports = new Map<string, TellPromise>()
  const send = (_to: NodeId, message: Message): void => {
    if (message.type !== 'tellPromise') return
    const names = JSON.stringify(message.memberships)
    if (!reports.has(names)) reports.set(names, message)
  }

  for (let slot = member.decided; slot <= cluster.log.length; slot++) {
    const { state, env } = contextOf(cluster, peer, havingDecided(member, slot))
    const hasLearned = slot > member.decided

    // Learning a value raises the promise to that value's ballot. Installing a snapshot does not.
    const promised = startOfRound(Math.max(member.promised, hasLearned ? roundAt(cluster, slot) : 0))
    onAskPromise({ state: { ...state, promised }, env: { ...env, send }, options }, asking)
    if (!hasSnapshots || !hasLearned) continue

    const memberships = [{ index: slot, membership: membershipAt(state, slot, alpha) }]
    onAskPromise({ state: { ...state, memberships }, env: { ...env, send }, options }, asking)
  }
  return [...reports.values()]
}

/**
 * Returns what can become of a member when it asks for reports, of which any may be lost. It may learn its promise from
 * all its peers, or give up on the silent ones and demand a later round.
 */
export function afterAsking(cluster: Cluster, id: NodeId, hasSnapshots: boolean): Member[] {
  const member = memberOf(cluster, id)
  const paxos = contextOf(cluster, id, member)
  const peers = new Set(cluster.log.flatMap(({ roles = '' }) => idsIn(roles)).filter((peer) => peer !== id))
  const reportsByPeer = [...peers].map((peer) => ({ peer, reports: possibleReports(cluster, peer, id, hasSnapshots) }))

  const outcomes = new Map<string, Member>()
  const conclude = ({ promised, repair }: MultiPaxosState): void => {
    if (repair?.round === undefined) return
    const outcome = { ...member, promised: promised.round, repair: withoutDetails(repair, cluster.leader) }
    outcomes.set(
      `${promised.round} ${repair.round} ${repair.through} ${repair.known} ${outcome.repair.told[0]}`,
      outcome,
    )
  }

  const receiveFrom = (position: number, state: MultiPaxosState): void => {
    if (state.repair?.known === true) return conclude(state)
    const next = reportsByPeer[position]
    if (next === undefined) return conclude(afterTimeouts({ ...paxos, state: { ...state } }))

    receiveFrom(position + 1, state)
    for (const report of next.reports) {
      const informed = { ...paxos, state: { ...state } }
      onTellPromise(informed, report, next.peer)
      receiveFrom(position + 1, informed.state)
    }
  }

  receiveFrom(0, paxos.state)
  return [...outcomes.values()]
}

/** A member gives up on its silent peers at the second timeout. */
function afterTimeouts(paxos: MultiPaxosContext): MultiPaxosState {
  askPromises(paxos)
  askPromises(paxos)
  return paxos.state
}

/** Drops the lists that no rule reads once the asking is over, because they would multiply the states. */
function withoutDetails(repair: Repair, leader: NodeId | undefined): Repair {
  const told = repair.known ? repair.told.filter((peer) => peer === leader) : []
  return { ...repair, told, awaiting: [], members: [] }
}
