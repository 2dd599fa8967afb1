import type { Command, Milliseconds, NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'links'>

/** A member whose last command the engine has refused. */
interface Waiting {
  /** How often other members' commands were accepted between two of its attempts. */
  overtaken: number
  /** The total number of accepted commands at its last refusal. */
  accepted: number
  /** Without another attempt by this time, it has given up or failed. */
  until: Milliseconds
}

const overtakenMax = 3

/**
 * Shares a full engine among the members. A refused member retries once per round trip, so the leader and its nearest
 * peers would take all capacity as it becomes free. A member that they keep overtaking therefore goes next.
 *
 * The others wait for its next attempt: one round trip, or an election timeout longer if it fails in the meantime.
 */
export class Admission {
  private readonly core: Core
  /** The member that has waited longest comes first. */
  private readonly waiting = new Map<NodeId, Waiting>()
  private accepted = 0

  constructor(core: Core) {
    this.core = core
  }

  /** Returns false if the command was not proposed. */
  propose(command: Command): boolean {
    const { origin } = command
    const next = this.waiting.size === 0 ? undefined : this.next()
    const own = this.waiting.get(origin)
    if (next !== undefined && next !== origin) {
      // This refusal earns no turn. Otherwise members would keep taking turns after the overload has ended.
      if (own !== undefined) own.until = this.deadlineFor(origin)
      return false
    }
    if (this.core.engine.propose(command)) {
      this.accepted++
      this.waiting.delete(origin)
      return true
    }
    const overtaken = own === undefined ? 0 : own.overtaken + (own.accepted < this.accepted ? 1 : 0)
    this.waiting.set(origin, { overtaken, accepted: this.accepted, until: this.deadlineFor(origin) })
    return false
  }

  /** The member for which the next capacity is reserved, if any. */
  private next(): NodeId | undefined {
    const now = this.core.ports.clock.now()
    for (const [id, { overtaken, until }] of this.waiting) {
      if (until <= now) this.waiting.delete(id)
      else if (overtaken >= overtakenMax) return id
    }
    return undefined
  }

  private deadlineFor(id: NodeId): Milliseconds {
    const { ports, options, links } = this.core
    return ports.clock.now() + options.electionTimeout + links.roundTrip(id)
  }
}
