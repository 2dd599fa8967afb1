import type { Command, Milliseconds, NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'links'>

/** A member that is waiting in line, because the engine has refused its last batch. */
interface WaitingMember {
  /** How many of its attempts have failed even though another member's batch had got in since the attempt before. */
  timesOvertaken: number
  /** How many batches the engine had accepted in total when it last refused this member. */
  acceptedAtRefusal: number
  /** If the member does not try again by this time, it is assumed to have given up or failed. */
  expiresAt: Milliseconds
}

/** Once a member has been overtaken this many times, the engine's next free capacity is reserved for it. */
const timesOvertakenMax = 3

/**
 * Shares an overloaded consensus engine fairly among the members of a cluster. On the leader, every batch passes
 * through here on its way to the engine, whether it is the leader's own or was forwarded by a follower.
 *
 * The engine refuses batches while it has too many undecided ones. A refused member tries again, but can do so only
 * once per round trip. Left alone, the leader and its nearest peers would take all capacity as it becomes free, and a
 * distant member would starve. So when a member keeps being overtaken, all others are refused until it has had its
 * turn.
 *
 * That costs the others one round trip, or an election timeout more if the favored member fails in the meantime.
 */
export class Admission {
  private readonly core: Core
  /** The line of refused members. The one that has waited longest comes first. */
  private readonly line = new Map<NodeId, WaitingMember>()
  /** The number of batches that the engine has accepted so far. */
  private acceptedCount = 0

  constructor(core: Core) {
    this.core = core
  }

  /** Returns true if the engine has accepted the batch. If not, the member that it came from may try again later. */
  propose(command: Command): boolean {
    const { origin } = command
    const reservedFor = this.line.size === 0 ? undefined : this.findStarvingMember()

    if (reservedFor !== undefined && reservedFor !== origin) {
      // It is another member's turn. If the origin is already in line, it keeps its place. If not, it does not join the
      // line for this refusal, or the members would go on taking turns after the overload has ended.
      this.keepPlace(origin)
      return false
    }

    if (this.core.engine.propose(command)) {
      this.acceptedCount++
      this.line.delete(origin)
      return true
    }

    this.recordRefusal(origin)
    return false
  }

  /** Called for a batch that is refused without asking the engine. It shows that its member is still trying. */
  keepPlace(id: NodeId): void {
    const placeInLine = this.line.get(id)
    if (placeInLine !== undefined) placeInLine.expiresAt = this.retryDeadline(id)
  }

  /** Returns the first member that was overtaken too often. On the way, it drops those that have stopped retrying. */
  private findStarvingMember(): NodeId | undefined {
    const now = this.core.ports.clock.now()
    for (const [id, { timesOvertaken, expiresAt }] of this.line) {
      if (expiresAt <= now) this.line.delete(id)
      else if (timesOvertaken >= timesOvertakenMax) return id
    }
    return undefined
  }

  /** Adds a member that the engine has just refused to the line, or updates the place that it already has there. */
  private recordRefusal(id: NodeId): void {
    const placeInLine = this.line.get(id)
    let timesOvertaken = placeInLine?.timesOvertaken ?? 0
    const wasOvertaken = placeInLine !== undefined && placeInLine.acceptedAtRefusal < this.acceptedCount
    if (wasOvertaken) timesOvertaken++

    this.line.set(id, { timesOvertaken, acceptedAtRefusal: this.acceptedCount, expiresAt: this.retryDeadline(id) })
  }

  /** Returns the time by which a member that was refused just now must try again, to keep its place in line. */
  private retryDeadline(id: NodeId): Milliseconds {
    const { ports, options, links } = this.core
    return ports.clock.now() + options.electionTimeout + links.roundTrip(id)
  }
}
