import { isJoint, type Index, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { Handover } from './handover.ts'
import { isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'
import { readContact } from '../membership/contact.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status' | 'sequences' | 'faultModel'>

// `Leadership` runs two checks per election timeout.

/** A new leader stays for this many checks, so that it first serves the requests that have waited for it. */
const tenureChecks = 6
/** A leader that an operator has chosen stays for 300 election timeouts. */
const chosenTenureChecks = 600
/** A transfer has failed if this member still leads after this many checks. */
const transferChecks = 6
/** How many election timeouts a voter waits for a better one, so that leadership moves once and not in steps. */
const waitForBetter = 10

/** How far the leader has come in passing on leadership. `since` is the value of `tenure` when a step began. */
type Move =
  | { readonly type: 'none' }
  /** The successor must sync its disk and report `index` as applied, by the deadline. `survey` is the query's ID. */
  | Readonly<{ type: 'surveying'; to: NodeId; survey: number; index: Index; deadline: Milliseconds }>
  | Readonly<{ type: 'transferring'; to: NodeId; since: number }>
  /** An operator has asked for a transfer. If it succeeds, this lasts until the member leads again. */
  | Readonly<{ type: 'requested'; since: number }>

const none: Move = { type: 'none' }

/**
 * Moves leadership to the healthy voter with the highest priority. Elections ignore priorities, so no setting can delay
 * or prevent one. Only the leader acts, and only in favor of a higher priority than its own, so moves form no cycle.
 *
 * After a minimum tenure, `check` picks a successor and sends it a survey, which proves that its disk works. When the
 * response arrives, `watchSurvey` begins the transfer. A successor that does not take over, or soon loses leadership,
 * gets a longer probation (see `Candidate`).
 */
export class Placement {
  private readonly core: Core
  private readonly health: Health
  private readonly handover: Handover
  private move: Move = none
  /** The latest known leader, and the one before it. */
  private leader: NodeId | undefined
  private predecessor: NodeId | undefined
  /** The number of checks since this member became the leader. */
  private tenure = 0
  /** The number of checks that must pass before this leader makes way. */
  private tenureMin = tenureChecks

  constructor(core: Core, health: Health, handover: Handover) {
    if (core.faultModel.isByzantine && (core.options.leaderPriority ?? 0) > 0)
      throw new TypeError('leaderPriority: a Byzantine engine rotates leadership, so it cannot prefer a member')

    this.core = core
    this.health = health
    this.handover = handover
  }

  get wasAskedToTransfer(): boolean {
    return this.move.type === 'requested'
  }

  /** Called for an operator's transfer. The peers must know, or they would count it as a failure and undo it. */
  transferRequested(): void {
    this.move = { type: 'requested', since: this.tenure }
    this.notifyPeers()
  }

  /** Ends the move. If an operator requested it, the peers are told, or they would mistake a later crash for it. */
  private endMove(): void {
    const { wasAskedToTransfer } = this
    this.move = none
    if (wasAskedToTransfer) this.notifyPeers()
  }

  private notifyPeers(): void {
    if (this.ownPriority > 0 || this.health.candidates.havePriorities) this.health.reportToAll()
  }

  /** Called when the leader may have changed. */
  followLeader(): void {
    const { leader, leading } = this.core.status
    if (leader === undefined || leader === this.leader) return

    const { move, leader: predecessor } = this
    if (move.type === 'transferring' && move.to !== leader) this.transferFailed(move.to)
    if (move.type !== 'requested' || leading) this.endMove()

    // A leader that has lost its place to one of a lower priority has failed, unless an operator asked for that.
    if (predecessor !== undefined && predecessor !== this.core.options.self) {
      const record = this.health.candidates.of(predecessor)
      if (record.priority > this.health.priorityOf(leader) && !record.candidacy.wasAskedToTransfer) record.failed()
    }

    this.predecessor = predecessor
    this.leader = leader
    this.tenure = 0
    this.tenureMin = tenureChecks
  }

  /** Runs every half election timeout while this member leads. */
  check(): void {
    const { move, predecessor, health, handover } = this
    const now = this.core.ports.clock.now()
    this.tenure++
    // The predecessor left at an operator's request, so this leader is the operator's choice.
    if (predecessor !== undefined && health.candidates.of(predecessor).candidacy.wasAskedToTransfer)
      this.tenureMin = chosenTenureChecks

    // Wait while a move is in progress. After that, it has failed.
    if (move.type === 'surveying' && now < move.deadline) return
    if ('since' in move && (this.tenure < move.since + transferChecks || handover.isInProgress)) return
    if (move.type === 'transferring') this.transferFailed(move.to)
    this.endMove()

    const to = this.preferred()
    if (to === undefined) return
    // Writes pause during a transfer, and the successor may have failed since its last report.
    const survey = this.core.sequences.take()
    this.move = { type: 'surveying', to, survey, index: handover.recentCommit, deadline: now + handover.timeout }
    health.ask(to, survey)
  }

  /** Called at the end of each tick, so that the transfer begins while the successor's report is fresh. */
  watchSurvey(): void {
    const { move, health } = this
    if (move.type !== 'surveying' || health.awaits(move.to, move.survey)) return

    const { to, index, deadline } = move
    const { clock, log } = this.core.ports
    this.move = none

    const applied = health.peers.reportOf(to)?.applied ?? 0
    const isReady = clock.now() <= deadline && applied >= index
    if (!isReady || this.preferred() !== to || !this.handover.begin(to)) return

    this.move = { type: 'transferring', to, since: this.tenure }
    log.info(`member ${this.nameOf(to)} has a higher leader priority: transferring leadership`)
  }

  /** The voter that should take over now, if any. */
  private preferred(): NodeId | undefined {
    const { health, handover } = this
    const { leading, membership } = this.core.status
    if (!health.candidates.havePriorities || !leading || this.tenure < this.tenureMin) return undefined
    if (health.condition !== 'healthy' || handover.isInProgress || isJoint(membership)) return undefined

    const better = handover.preferred.filter((id) => health.priorityOf(id) > this.ownPriority && this.reachesAll(id))
    const highest = Math.max(...better.map((id) => health.priorityOf(id)))
    return better.find((id) => {
      const extraChecks = health.priorityOf(id) < highest ? waitForBetter : 0
      return health.candidates.of(id).hasPassedProbation(extraChecks)
    })
  }

  /** Whether a peer reaches every healthy voter, so that none loses its leader through the move. */
  private reachesAll(id: NodeId): boolean {
    const { voters } = this.core.status.membership
    const silent = this.health.peers.reportOf(id)?.silent ?? []
    return !silent.some((other) => voters.includes(other) && isHealthy(this.health.conditionOf(other)))
  }

  private transferFailed(to: NodeId): void {
    this.health.candidates.of(to).failed()
    this.core.ports.log.warn(`member ${this.nameOf(to)} has a higher leader priority, but did not take over`)
  }

  private get ownPriority(): number {
    return this.health.priorityOf(this.core.options.self)
  }

  private nameOf(id: NodeId): string {
    return readContact(this.core.status.membership.contacts[id]).name || id
  }
}
