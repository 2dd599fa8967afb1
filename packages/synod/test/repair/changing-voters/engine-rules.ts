import { present, type Index, type NodeId, type Term } from '../../../src/core/index.ts'
import { startOfRound } from '../../../src/protocols/multi-paxos/ballot.ts'
import { loseRecords } from '../../../src/protocols/multi-paxos/durable.ts'
import type { Accept } from '../../../src/protocols/multi-paxos/messages.ts'
import type {
  MultiPaxosContext,
  MultiPaxosEnvironment,
} from '../../../src/protocols/multi-paxos/multi-paxos-context.ts'
import { defaultMultiPaxosOptions } from '../../../src/protocols/multi-paxos/options.ts'
import { continueRepair, endRepairIfComplete, onTellPromise } from '../../../src/protocols/multi-paxos/repair.ts'
import { initialState } from '../../../src/protocols/multi-paxos/state.ts'
import { alpha, havingDecided, memberOf, termAt, type Cluster, type Member } from './cluster.ts'

// Runs the engine's own rules of repair on members of the model. Each function builds the engine's state for a member,
// calls the real handlers, and returns the result in the model's terms.

const options = { ...defaultMultiPaxosOptions, alpha }
/** The model tells leaders apart by their rounds. */
const leader = 'leader'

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

function contextOf(cluster: Cluster, id: NodeId, { promised, decided, repair }: Member): MultiPaxosContext {
  const { report, demandedRound } = present(repair, 'the member is under repair')
  const state = initialState()
  state.promised = startOfRound(promised)
  state.decided = decided
  state.decidedTerm = termAt(cluster, decided)
  state.compacted = decided
  loseRecords(state)
  if (demandedRound !== undefined) state.demandedRound = demandedRound

  const paxos = { state, env: { ...silentEnvironment, self: id }, options }
  if (report === undefined) return paxos

  const ballot = { round: report.round, id: leader }
  onTellPromise(paxos, { type: 'tellPromise', promised: ballot, lastIndex: report.lastIndex, memberships: [] }, leader)
  return paxos
}

/** Returns the member if it demands a round once it has learned what this leader has decided, and otherwise undefined. */
export function afterHeartbeat(cluster: Cluster, id: NodeId, round: Term, decided: Index): Member | undefined {
  const member = havingDecided(memberOf(cluster, id), decided)
  const paxos = contextOf(cluster, id, member)
  const heartbeat: Accept = {
    type: 'accept',
    ballot: { round, id: leader },
    proposals: [],
    decided,
    stable: 0,
    round: 1,
  }

  continueRepair(paxos, heartbeat, leader)
  const { demandedRound } = paxos.state
  return demandedRound === undefined ? undefined : { ...member, repair: { report: undefined, demandedRound } }
}

/** Returns the member if its repair ends once it has learned the values up to this slot, and otherwise undefined. */
export function afterRepair(cluster: Cluster, id: NodeId, slot: Index): Member | undefined {
  const member = havingDecided(memberOf(cluster, id), slot)
  const paxos = contextOf(cluster, id, member)

  endRepairIfComplete(paxos)
  if (paxos.state.repair !== undefined) return undefined
  return { ...member, promised: paxos.state.promised.round, repair: undefined }
}
