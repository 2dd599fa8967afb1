import { choose, type NodeId } from '../../../core/index.ts'
import type { SingleMessage } from '../../../protocols/pbft/index.ts'
import { chance, pick, within } from '../../../simulator/index.ts'
import { stranger } from '../forgery/forger.ts'
import type { Arena, Packet } from './arena.ts'
import type { MessageType } from './conditions.ts'
import type { Replica } from './replica.ts'

/** The faults of the network and the disks during one round. */
export interface Weather {
  /** Whether a packet gets through in this round. */
  passes(packet: Packet): boolean
  /** The replicas whose disks complete no sync. */
  readonly stalled: readonly NodeId[]
  /** Whether packets overtake each other. */
  readonly isShuffled: boolean
  /** The probability that the forger acts, for each packet that is delivered. */
  readonly forging: number
}

/** Messages with proofs are rare, and have many parts. So the forger tries several variations of each, more often. */
const variationsOf: Partial<Record<MessageType, number>> = {
  newView: 8,
  entries: 4,
  stabilized: 3,
  viewChange: 2,
  offer: 2,
}

/** Delivers the packets of a contest and completes its syncs, in a random order. The forger interferes on the way. */
export class Network {
  /** The packets that did not get through. Some arrive in a later round. */
  private delayed: Packet[] = []
  private readonly arena: Arena

  constructor(arena: Arena) {
    this.arena = arena
  }

  /** Delivers one packet or completes one sync. Returns false if there is nothing to do. */
  step(weather: Weather): boolean {
    const { arena } = this
    const { random, packets } = arena

    if (packets.length === 0 || chance(random, 0.15)) {
      const syncing = arena.running().filter(({ id, disk }) => disk.queued.length > 0 && !weather.stalled.includes(id))
      if (syncing.length > 0) {
        this.sync(pick(random, syncing))
        return true
      }
    }

    const [packet] = packets.splice(weather.isShuffled ? choose(random, packets.length) : 0, 1)
    if (packet === undefined) return false

    if (!weather.passes(packet)) this.delayed.push(packet)
    else if (!this.isSuppressed(packet)) this.deliver(packet, weather.forging)
    return true
  }

  /** Sends this share of the delayed packets on, and loses the others. */
  release(share: number): void {
    const { arena } = this
    arena.packets.push(...this.delayed.filter(() => chance(arena.random, share)))
    this.delayed = []
  }

  /** Lets the forger send something of its own choice to the victim, whatever the weather. */
  attack(victim: Replica): void {
    this.forge(victim, undefined, (from) => this.arena.forger.invent(from, victim.state))
  }

  private sync(replica: Replica): void {
    const { random } = this.arena
    const queued = replica.disk.queued.length
    this.arena.sync(replica, chance(random, 0.8) ? queued : within(random, 1, queued))
  }

  /** Whether a faulty replica keeps this message from leaving its engine, or from reaching it. */
  private isSuppressed({ from, to, message }: Packet): boolean {
    const { faulty, withheld, neglected, isCensoring } = this.arena.conditions
    if (faulty.includes(to)) return isCensoring && message.type === 'request'
    return faulty.includes(from) && neglected.includes(to) && withheld.includes(message.type)
  }

  private deliver(packet: Packet, forging: number): void {
    const { arena } = this
    const { random, forger } = arena
    const { from, to, message } = packet
    const victim = arena.replicas.get(to)

    if (victim !== undefined) {
      // A variation of a message is most convincing just before the real one arrives.
      const variations = variationsOf[message.type] ?? 1
      for (let count = 0; count < variations; count++)
        if (chance(random, forging * variations)) this.forge(victim, from, (sender) => [forger.vary(sender, message)])

      if (chance(random, forging)) this.attack(victim)
    }

    const appliedBefore = victim?.applied
    arena.deliver(victim?.isFaulty === true ? withoutPredecessor(packet) : packet, false)

    // The state just after a decision is brief, because a checkpoint soon covers it.
    if (victim !== undefined && victim.applied !== appliedBefore && chance(random, 5 * forging)) this.attack(victim)
  }

  /** Delivers forged messages at once. They come from `preferred` if that is a faulty replica. */
  private forge(victim: Replica, preferred: NodeId | undefined, create: (from: NodeId) => SingleMessage[]): void {
    const { arena } = this
    const { random, conditions } = arena
    if (victim.isFaulty || conditions.faulty.length === 0) return

    const insider = conditions.faulty.find((id) => id === preferred) ?? pick(random, conditions.faulty)
    const from = chance(random, 0.05) ? stranger : insider

    for (const message of create(from)) arena.deliver({ from, to: victim.id, message }, true)
  }
}

/** Hides from a faulty replica's engine that a request is pipelined. As primary, it then skips those that come late. */
function withoutPredecessor(packet: Packet): Packet {
  if (packet.message.type !== 'request') return packet
  const { after: _after, ...message } = packet.message
  return { ...packet, message }
}
