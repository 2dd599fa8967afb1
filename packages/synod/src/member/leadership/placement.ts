import { isJoint, type Index, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { Handover } from './handover.ts'
import { isHealthy } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../base/member-core.ts'
import { readContact } from '../membership/contact.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status' | 'sequences' | 'faultModel'>

// The next three limits count the calls of `Placement.check`, of which there are two per election timeout. With a
// timeout of one second, 6 checks are three seconds, and 600 are five minutes.

/** A new leader stays for at least this many checks, so that it first serves the requests that have waited for it. */
const tenureChecks = 6
/** A leader that an operator has chosen stays for at least this many checks. */
const chosenTenureChecks = 600
/** A transfer has failed if this member still leads after this many checks. */
const transferChecks = 6

/**
 * The extra probation, in election timeouts, for a voter that is not the best one. Suppose that b with priority 1 and c
 * with priority 2 start at about the same time. Because b has to wait longer, leadership moves straight to c.
 */
const waitForBetter = 10

/** How far this leader has got in passing on its leadership. `startedAtCheck` counts checks since its election. */
type Move =
  | { readonly type: 'none' }
  /**
   * The successor (`to`) was asked to prove its health. By the deadline, it must respond to the query with the number
   * `survey`, and have applied the log up to `index`.
   */
  | Readonly<{ type: 'surveying'; to: NodeId; survey: number; index: Index; deadline: Milliseconds }>
  /** The successor has passed the survey, and was asked to take over. */
  | Readonly<{ type: 'transferring'; to: NodeId; startedAtCheck: number }>
  /** An operator has asked for a transfer. If it succeeds, this state lasts until the member leads again. */
  | Readonly<{ type: 'requested'; startedAtCheck: number }>

const none: Move = { type: 'none' }

/**
 * Moves leadership to the healthy voter with the highest priority. Elections ignore priorities, so that no setting can
 * delay or prevent one. Instead, the elected leader hands over afterwards. It does so only to a voter with a higher
 * priority than its own, so leadership cannot go round in a circle.
 *
 * 1. Once the leader has served a minimum tenure, `check` picks a successor that has passed its probation.
 * 2. The successor gets a survey: a health query for which it must sync its disk, to prove that the disk works.
 * 3. When the response arrives, `watchSurvey` begins the transfer.
 *
 * A successor that does not take over, or loses leadership again, has failed. Repeated failures lengthen its probation.
 * Any member may be the next leader, so followers watch for such failures too, in `followLeader`.
 *
 * An operator can overrule the priorities by requesting a transfer. The old leader then sets `wasAskedToTransfer` in
 * its health reports. Seeing that, the peers count no failure, and the new leader stays for `chosenTenureChecks`.
 */
export class Placement {
  private readonly core: Core
  /** Has the peers' health reports. */
  private readonly health: Health
  /** Carries out a transfer of leadership. */
  private readonly handover: Handover
  private move: Move = none
  /** The latest leader that this member knows of. */
  private leader: NodeId | undefined
  /** The leader before that one. */
  private predecessor: NodeId | undefined
  /** The number of checks since this member became the leader. */
  private tenure = 0
  /** The tenure that this leader must reach before it hands over. */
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

  /**
   * Called when an operator has begun a transfer. The peers are told. Otherwise they would count the change of leader
   * as a failure of this member, or hand leadership straight back to it.
   */
  transferRequested(): void {
    this.move = { type: 'requested', startedAtCheck: this.tenure }
    this.notifyPeers()
  }

  /**
   * Ends the move. If an operator had requested it, the peers are told that it is over. Otherwise, if this member later
   * crashed as the leader, they would take that for the requested transfer, and not count it as a failure.
   */
  private endMove(): void {
    const { wasAskedToTransfer } = this
    this.move = none
    if (wasAskedToTransfer) this.notifyPeers()
  }

  /**
   * Sends the peers a health report, which includes `wasAskedToTransfer`. That matters only if priorities are in use.
   */
  private notifyPeers(): void {
    if (this.ownPriority > 0 || this.health.candidates.havePriorities) this.health.reportToAll()
  }

  /** Called on every member when the leader may have changed. Records who has failed, and restarts the tenure. */
  followLeader(): void {
    const { leader, leading } = this.core.status
    if (leader === undefined || leader === this.leader) return

    const { move } = this
    const predecessor = this.leader
    if (move.type === 'transferring' && move.to !== leader) this.transferFailed(move.to)
    // An operator's request is remembered for as long as another member leads. Any other move is over.
    if (move.type !== 'requested' || leading) this.endMove()
    if (predecessor !== undefined && predecessor !== this.core.options.self) this.judgePredecessor(predecessor, leader)

    this.predecessor = predecessor
    this.leader = leader
    this.tenure = 0
    this.tenureMin = tenureChecks
  }

  /**
   * Records a failure of the predecessor if the new leader has a lower priority. A working leader would not have handed
   * over to such a member, unless an operator had asked it to.
   */
  private judgePredecessor(predecessor: NodeId, leader: NodeId): void {
    const record = this.health.candidates.of(predecessor)
    if (record.priority > this.health.priorityOf(leader) && !record.candidacy.wasAskedToTransfer) record.failed()
  }

  /** Runs every half election timeout while this member leads. */
  check(): void {
    const { move, predecessor, health, handover } = this
    const now = this.core.ports.clock.now()
    this.tenure++

    // If the predecessor left at an operator's request, this leader is the operator's choice, and stays for longer.
    if (predecessor !== undefined && health.candidates.of(predecessor).candidacy.wasAskedToTransfer) {
      this.tenureMin = chosenTenureChecks
    }

    // Wait for the current move. If it has run out of time, end it, and see whether a new one should begin.
    if (this.mayMoveStillSucceed(now)) return
    if (move.type === 'transferring') this.transferFailed(move.to)
    this.endMove()

    const to = this.chooseSuccessor()
    if (to === undefined) return

    // Writes pause during a transfer, so first make sure that the successor has not failed since its last report. It
    // need only reach the commit index of a moment ago (`recentCommit`), because under load it always lags a little.
    const survey = this.core.sequences.take()
    this.move = { type: 'surveying', to, survey, index: handover.recentCommit, deadline: now + handover.timeout }
    health.ask(to, survey)
  }

  /** Whether a move is in progress, and has not run out of time. */
  private mayMoveStillSucceed(now: Milliseconds): boolean {
    const { move } = this
    switch (move.type) {
      case 'none':
        return false
      case 'surveying':
        return now < move.deadline
      case 'transferring':
      case 'requested':
        return this.tenure < move.startedAtCheck + transferChecks || this.handover.isInProgress
    }
  }

  /** Begins the transfer as soon as the successor has answered its survey. Called after each turn of the event loop. */
  watchSurvey(): void {
    const { move, health } = this
    if (move.type !== 'surveying' || health.awaits(move.to, move.survey)) return

    // The successor has responded, or no response can be expected. The move ends here, unless the successor is ready
    // and is still the best choice.
    const { to, index, deadline } = move
    const { clock, log } = this.core.ports
    this.move = none

    const applied = health.peers.reportOf(to)?.applied ?? 0
    const isReady = clock.now() <= deadline && applied >= index
    if (!isReady || this.chooseSuccessor() !== to) return

    const hasBegun = this.handover.begin(to)
    if (!hasBegun) return

    this.move = { type: 'transferring', to, startedAtCheck: this.tenure }
    log.info(`member ${this.nameOf(to)} has a higher leader priority: transferring leadership`)
  }

  /** Returns the voter that should take over now, if any. */
  private chooseSuccessor(): NodeId | undefined {
    const { health, handover } = this
    const { leading, membership } = this.core.status
    if (!health.candidates.havePriorities || !leading || this.tenure < this.tenureMin) return undefined
    // A priority is no reason to move while this member has a problem, or while leadership or the membership is
    // changing.
    if (health.condition !== 'healthy' || handover.isInProgress || isJoint(membership)) return undefined

    const better = handover.preferred.filter((id) => health.priorityOf(id) > this.ownPriority && this.reachesAll(id))
    const highest = Math.max(...better.map((id) => health.priorityOf(id)))
    return better.find((id) => {
      // The best voter may still be on probation. The others wait a little for it, so that leadership moves only once.
      const extraProbation = health.priorityOf(id) < highest ? waitForBetter : 0
      return health.candidates.of(id).hasPassedProbation(extraProbation)
    })
  }

  /** Whether a peer can reach every healthy voter, so that none of them would be cut off if that peer led. */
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
