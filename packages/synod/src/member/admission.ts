import type { Command, Milliseconds, NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'links'>

/** A member whose last command the engine has refused. */
interface Waiting {
  /** How many times other members' commands were accepted between two of its attempts. */
  overtaken: number
  /** The value of `Admission.accepted` at its last refusal. If that has grown since, the member was overtaken. */
  accepted: number
  /** If it makes no further attempt by this time, it is assumed to have given up or failed. */
  until: Milliseconds
}

/** A member that was overtaken this many times gets the next free capacity. */
const overtakenMax = 3

/**
 * Shares an overloaded engine fairly among the members. On the leader, `Proposals` passes every command through here,
 * whether it is the leader's own or was forwarded.
 *
 * An engine refuses commands while it has too many undecided ones. A refused member retries once per round trip, so
 * the leader and its nearest peers would take all capacity as it becomes free. A member that they keep overtaking
 * therefore goes next.
 *
 * The others wait for its next attempt: one round trip, or an election timeout longer if it fails in the meantime.
 */
export class Admission {
  private readonly core: Core
  /** The member that has waited longest comes first. */
  private readonly waiting = new Map<NodeId, Waiting>()
  /** The number of commands that the engine has accepted so far. */
  private accepted = 0

  constructor(core: Core) {
    this.core = core
  }

  /** Returns true if the engine has accepted the command. After false, the command's origin may try again later. */
  propose(command: Command): boolean {
    const { origin } = command
    const reservedFor = this.waiting.size === 0 ? undefined : this.nextInLine()
    const earlier = this.waiting.get(origin)

    if (reservedFor !== undefined && reservedFor !== origin) {
      // The capacity is reserved for another member. This refusal does not put the origin in line, or members would
      // keep taking turns after the overload has ended. If it is in line already, it keeps its place.
      if (earlier !== undefined) earlier.until = this.deadlineFor(origin)
      return false
    }

    if (this.core.engine.propose(command)) {
      this.accepted++
      this.waiting.delete(origin)
      return true
    }

    // The engine is overloaded. The origin waits in line, and was overtaken if a command got in since its last attempt.
    let overtaken = earlier?.overtaken ?? 0
    if (earlier !== undefined && earlier.accepted < this.accepted) overtaken++
    this.waiting.set(origin, { overtaken, accepted: this.accepted, until: this.deadlineFor(origin) })
    return false
  }

  /** Returns the member for which the next capacity is reserved, if any. Forgets those that have stopped retrying. */
  private nextInLine(): NodeId | undefined {
    const now = this.core.ports.clock.now()
    for (const [id, { overtaken, until }] of this.waiting) {
      if (until <= now) this.waiting.delete(id)
      else if (overtaken >= overtakenMax) return id
    }
    return undefined
  }

  /** Returns the time by which a member that was refused just now must try again, to keep its place in line. */
  private deadlineFor(id: NodeId): Milliseconds {
    const { ports, options, links } = this.core
    return ports.clock.now() + options.electionTimeout + links.roundTrip(id)
  }
}
