import { majority, present, type Index, type NodeId, type Term } from '../../../src/core/index.ts'
import { ModelSpace, type Space } from '../../../src/explorer/index.ts'
import { skippedRounds } from '../../../src/protocols/multi-paxos/ballot.ts'
import { noOpsThrough } from '../../../src/protocols/multi-paxos/configuration.ts'
import {
  alpha,
  chosenMemberships,
  havingDecided,
  idsIn,
  memberOf,
  membershipOf,
  rolesAt,
  termAt,
  votersAt,
  withMembers,
  type Cluster,
  type Member,
  type Roles,
  type Value,
} from './cluster.ts'
import { afterHeartbeat, afterRepair } from './engine-rules.ts'

// A model of Multi-Paxos whose voters change, and whose members may lose records. The repair is not modeled: it is the
// engine's own code (engine-rules.ts). The two invariants say what Paxos needs of its acceptors, and mention no report.
//
// Members know as little as the protocol allows. Each step involves a bare quorum, an acceptor may have any gaps, and
// nobody decides a slot until a rule demands it.
//
// There are no messages. An election is one step, before which the candidate has caught up. A deposed leader may still
// report. multi-paxos-specification.ts has the delayed candidates, with fixed voters.

export interface Bounds {
  /** The first one is the initial membership, and its first voter leads. A change may go to any later one. */
  readonly memberships: readonly Roles[]
  /** The members that may lose records, once each. */
  readonly damaged: readonly NodeId[]
  /** Elections after the first one. The last one is held only once a repair has demanded it. */
  readonly elections: number
  /** Values besides the memberships and the no-ops. Default: 0. */
  readonly commands?: number
}

/** The arguments of every action. It calls `take` with each cluster that it can lead to. */
interface Step {
  readonly cluster: Cluster
  readonly bounds: Bounds
  readonly take: (action: string, next: Cluster) => void
}

/** Any election may follow a repair that has skipped rounds, so the margin of those rounds protects nothing here. */
const roundsPerElection = 2 * skippedRounds

export function changingVoters(bounds: Bounds): Space {
  return new ModelSpace<never, Cluster, never>({
    initial: [{ processes: [], shared: initialCluster(bounds), messages: [] }],
    actions: ({ shared }, take) => {
      takeActions({ cluster: shared, bounds, take: (action, next) => take(action, { shared: next }) })
    },
    properties: [
      { kind: 'always', name: 'every election finds a chosen value', broken: ({ shared }) => overlookedValue(shared) },
      { kind: 'always', name: 'a deposed leader chooses nothing', broken: ({ shared }) => brokenPromise(shared) },
      { kind: 'sometimes', name: 'repaired', seen: ({ shared }) => isRepairedAfterChanges(shared, bounds) },
    ],
  })
}

function initialCluster({ memberships }: Bounds): Cluster {
  const roles = present(memberships[0], 'there is an initial membership')
  const { voters } = membershipOf(roles)

  const members: Record<NodeId, Member> = {}
  for (const id of memberships.flatMap(idsIn)) {
    const progress = voters.includes(id) ? { promised: 1, decided: 1 } : { promised: 0, decided: 0 }
    members[id] = { ...progress, accepted: {}, repair: undefined, wasDamaged: false }
  }

  const log = [{ term: 1, roles }]
  return { members, log, round: 1, leader: voters[0], proposal: undefined, elections: [], commands: 0 }
}

function takeActions(step: Step): void {
  const { leader, proposal, members } = step.cluster

  // Once all repairs are over, and no forgotten acceptance can count, the rest is plain Paxos, which keeps the invariants.
  const isRepaired = (id: NodeId): boolean => memberOf(step.cluster, id).wasDamaged && isIntact(step.cluster, id)
  if (proposal === undefined && step.bounds.damaged.every(isRepaired)) return

  if (leader !== undefined && proposal === undefined) propose(step, leader)
  if (leader !== undefined && proposal !== undefined) accept(step, leader, proposal)
  elect(step)

  for (const [id, member] of Object.entries(members)) {
    if (member.repair === undefined) lose(step, id, member)
    else repair(step, id, member)
  }
}

// Multi-Paxos

function propose({ cluster, bounds, take }: Step, leader: NodeId): void {
  const { log, round } = cluster
  const slot = log.length + 1
  const memberships = chosenMemberships(cluster)
  const lastNoOp = noOpsThrough({ memberships, decided: log.length }, alpha)
  const proposing = (before: Cluster, roles?: Roles): Cluster => {
    return { ...before, proposal: { value: { term: round, roles }, acceptors: [] } }
  }

  // The first slot of new voters waits until a quorum of them has decided all earlier ones.
  if (slot <= lastNoOp || termAt(cluster, log.length) < round) {
    const isFirstSlot = slot === lastNoOp - alpha
    const ready = isFirstSlot ? withQuorumThrough(cluster, log.length) : [cluster]
    for (const before of ready) take(`${leader} proposes a no-op`, proposing(before))
    return
  }

  // A report makes an idle leader propose a no-op.
  const isAwaited = ({ repair: ownRepair }: Member): boolean =>
    ownRepair?.report?.round === round && ownRepair.report.lastIndex === log.length
  if (Object.values(cluster.members).some(isAwaited)) take(`${leader} proposes a no-op`, proposing(cluster))

  // A removed leader takes commands too, until it hears that the change is complete.
  if (cluster.commands < (bounds.commands ?? 0))
    take(`${leader} proposes a command`, proposing({ ...cluster, commands: cluster.commands + 1 }))

  const voters = votersAt(cluster, slot)
  if (!voters.includes(leader)) return

  // A change waits until a quorum has decided the no-ops of the previous one, and until its new voters have caught up.
  const position = bounds.memberships.indexOf(rolesAt(cluster, slot))
  for (const roles of bounds.memberships.slice(position + 1)) {
    const promoted = membershipOf(roles).voters.filter((id) => !voters.includes(id))
    if (!promoted.every((id) => isIntact(cluster, id))) continue

    for (const before of withQuorumThrough(cluster, lastNoOp))
      take(`${leader} proposes ${roles}`, proposing(caughtUp(before, promoted, log.length), roles))
  }
}

/** Returns the ways in which a quorum of the newest voters can tell the leader that it has decided this slot. */
function withQuorumThrough(cluster: Cluster, slot: Index): Cluster[] {
  const voters = votersAt(cluster, cluster.log.length + 1)
  const intact = voters.filter((id) => isIntact(cluster, id))
  const lagging = intact.filter((id) => memberOf(cluster, id).decided < slot)

  const missing = slot === 0 ? 0 : majority(voters.length) - (intact.length - lagging.length)
  return subsets(lagging, missing).map((ids) => caughtUp(cluster, ids, slot))
}

/** Returns the cluster after these members have learned the values up to a slot from the leader. */
function caughtUp(cluster: Cluster, ids: readonly NodeId[], slot: Index): Cluster {
  return withMembers(cluster, ids, (member) => ({ ...havingDecided(member, slot), promised: cluster.round }))
}

/** One member accepts the proposal ahead of the others, or the rest of a quorum accepts it. */
function accept({ cluster, bounds, take }: Step, leader: NodeId, proposal: NonNullable<Cluster['proposal']>): void {
  const { value, acceptors } = proposal
  const slot = cluster.log.length + 1
  const accepting = (ids: readonly NodeId[]): Cluster =>
    withMembers(cluster, ids, (member) => {
      return { ...member, promised: cluster.round, accepted: { ...member.accepted, [slot]: value } }
    })

  const isWilling = (id: NodeId): boolean => id !== leader && !acceptors.includes(id) && isIntact(cluster, id)
  const willing = idsIn(rolesAt(cluster, slot)).filter(isWilling)

  // An early acceptance matters only if it can be forgotten.
  const early = willing.filter((id) => bounds.damaged.includes(id))
  if (acceptors.length === 0) {
    for (const id of early) take(`${id} accepts`, { ...accepting([id]), proposal: { value, acceptors: [id] } })
  }

  const voters = votersAt(cluster, slot)
  const counted = voters.filter((id) => id === leader || acceptors.includes(id))
  const willingVoters = willing.filter((id) => voters.includes(id))
  for (const ids of subsets(willingVoters, majority(voters.length) - counted.length)) {
    const chosen = { ...accepting(ids), log: [...cluster.log, value], proposal: undefined }
    take(`${[leader, ...ids].join(' and ')} choose slot ${slot}`, caughtUp(chosen, [leader], slot))
  }
}

/** The earlier leader has not stored its proposal. The winner proposes it again if a promise reports it. */
function elect({ cluster, bounds, take }: Step): void {
  const electionsLeft = bounds.elections - cluster.elections.length
  const isDemanded = Object.values(cluster.members).some((member) => member.repair?.demandedRound !== undefined)
  if (electionsLeft === 0 || (electionsLeft === 1 && !isDemanded)) return

  const slot = cluster.log.length + 1
  const round = cluster.round + roundsPerElection
  const elections = [...cluster.elections, { round, slot }]
  const voters = votersAt(cluster, slot)
  const intact = voters.filter((id) => isIntact(cluster, id))

  for (const quorum of subsets(intact, majority(voters.length))) {
    const reported = quorum.flatMap((id) => memberOf(cluster, id).accepted[slot] ?? [])
    const [adopted] = reported.toSorted((a, b) => b.term - a.term)
    const proposal = adopted === undefined ? undefined : { value: adopted, acceptors: [] }
    const promised = withMembers(cluster, quorum, (member) => ({ ...member, promised: round }))

    for (const leader of quorum) {
      const elected = { ...promised, round, leader, proposal, elections }
      take(`${quorum.join(' and ')} elect ${leader}`, caughtUp(elected, [leader], slot - 1))
    }
  }
}

// Damage and repair

/** No rule reads the memberships, so it is enough to consider a member that loses everything. */
function lose({ cluster, bounds, take }: Step, id: NodeId, member: Member): void {
  if (member.wasDamaged || !bounds.damaged.includes(id) || member.promised === 0) return

  const stopped = id === cluster.leader ? { ...cluster, leader: undefined, proposal: undefined } : cluster
  const ownRepair = { report: undefined, demandedRound: undefined }
  const damaged = { promised: 0, decided: 0, accepted: {}, repair: ownRepair, wasDamaged: true }
  take(
    `${id} loses its records`,
    withMembers(stopped, [id], () => damaged),
  )
}

function repair({ cluster, take }: Step, id: NodeId, member: Member): void {
  const becomes = (action: string, next: Member): void =>
    take(
      action,
      withMembers(cluster, [id], () => next),
    )

  if (member.repair?.demandedRound === undefined) {
    for (const { round, decided, lastIndex } of leadersSoFar(cluster)) {
      const reportedRound = member.repair?.report?.round ?? 0
      const informed = { ...member, repair: { report: { round, lastIndex }, demandedRound: undefined } }
      if (round > reportedRound) becomes(`${id} gets the report of round ${round}`, informed)

      const demanding = afterHeartbeat(cluster, id, round, decided)
      if (demanding !== undefined) becomes(`${id} demands a round beyond ${round}`, demanding)
    }
    return
  }

  // The repair ends at the first slot at which it can.
  for (let slot = member.decided; slot <= cluster.log.length; slot++) {
    const repaired = afterRepair(cluster, id, slot)
    if (repaired !== undefined) return becomes(`${id} is repaired at slot ${slot}`, repaired)
  }
}

interface Leader {
  readonly round: Term
  readonly decided: Index
  readonly lastIndex: Index
}

/** The running leader, and the deposed ones, which have decided the slots before their successors' first ones. */
function leadersSoFar({ elections, leader, round, log, proposal }: Cluster): Leader[] {
  const deposed = elections.map(({ slot }, i) => {
    return { round: elections[i - 1]?.round ?? 1, decided: slot - 1, lastIndex: slot - 1 }
  })
  if (leader === undefined) return deposed

  return [...deposed, { round, decided: log.length, lastIndex: log.length + (proposal === undefined ? 0 : 1) }]
}

function isIntact(cluster: Cluster, id: NodeId): boolean {
  return memberOf(cluster, id).repair === undefined
}

/** All choices of `count` of the IDs. If none is needed, there is one choice. */
function subsets(ids: readonly NodeId[], count: number): NodeId[][] {
  if (count <= 0) return [[]]
  return ids.flatMap((id, i) => subsets(ids.slice(i + 1), count - 1).map((rest) => [id].concat(rest)))
}

// Properties

/** Looks for a quorum that could make its promises without reporting a chosen value. */
function overlookedValue(cluster: Cluster): string | undefined {
  for (let slot = 2; slot <= cluster.log.length; slot++) {
    const lacksValue = ({ repair: ownRepair, decided, accepted }: Member): boolean =>
      ownRepair === undefined && decided < slot && !isSameValue(accepted[slot], cluster.log[slot - 1])

    if (isQuorum(cluster, slot, lacksValue)) return `a quorum lacks the value of slot ${slot}`
  }
  return undefined
}

/** Looks for a quorum that would accept a value from the loser of an election, in the winner's first slot. */
function brokenPromise(cluster: Cluster): string | undefined {
  for (const { round, slot } of cluster.elections) {
    const wouldAccept = ({ repair: ownRepair, promised, decided }: Member): boolean =>
      ownRepair === undefined && promised < round && decided < slot

    if (isQuorum(cluster, slot, wouldAccept)) return `a quorum of slot ${slot} accepts rounds before ${round}`
  }
  return undefined
}

function isRepairedAfterChanges(cluster: Cluster, { memberships }: Bounds): boolean {
  const isRepaired = ({ wasDamaged, repair: ownRepair, decided }: Member): boolean =>
    wasDamaged && ownRepair === undefined && rolesAt(cluster, decided + alpha) === memberships.at(-1)

  return Object.values(cluster.members).some((member) => member.decided > 0 && isRepaired(member))
}

function isQuorum(cluster: Cluster, slot: Index, counts: (member: Member) => boolean): boolean {
  const voters = votersAt(cluster, slot)
  return voters.filter((id) => counts(memberOf(cluster, id))).length >= majority(voters.length)
}

function isSameValue(a: Value | undefined, b: Value | undefined): boolean {
  return a?.term === b?.term && a?.roles === b?.roles
}
