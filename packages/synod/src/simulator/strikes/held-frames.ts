import type { Milliseconds, NodeId } from '../../core/index.ts'
import { FrameArrival } from '../node-event.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { World } from '../world.ts'
import type { StrikeTarget } from './strike-target.ts'

interface HeldFrame {
  readonly from: NodeId
  readonly to: NodeId
  readonly bytes: Uint8Array
  /** The number of the simulation event in which the frame was sent. */
  readonly sentInEvent: number
  /** The receiver's incarnation number when the frame was sent. The number changes when the receiver restarts. */
  readonly receiverLife: number
}

/** One order to hold frames, and the frames that it has caught. */
interface Hold {
  /** The links, written `from>to`. */
  readonly links: ReadonlySet<string>
  /** The hold catches no frame that is sent after this time. */
  readonly until: Milliseconds
  /** If true, the frames also arrive on time, and only copies of them are held. */
  readonly copies: boolean
  readonly frames: HeldFrame[]
}

/**
 * Takes frames (encoded messages) off their simulated links, and delivers them later. Scripted faults use this class to
 * make a member receive messages from the past.
 */
export class HeldFrames<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly system: StrikeTarget
  private readonly holds = new Set<Hold>()

  constructor(world: World<Simulated>, system: StrikeTarget) {
    this.world = world
    this.system = system
    // The world calls `onFrame` for every frame, and sends the frame over its link only if the result is true.
    world.onFrame = (from, to, bytes) => this.intercept(from, to, bytes)
  }

  /**
   * Holds the frames that are sent over these links during the next `window` milliseconds. Returns a function that ends
   * the hold and delivers its frames.
   */
  hold(links: readonly string[], window: Milliseconds, copies: boolean): () => void {
    const hold: Hold = { links: new Set(links), until: this.world.now + window, copies, frames: [] }
    this.holds.add(hold)

    return () => {
      this.holds.delete(hold)
      for (const frame of hold.frames.splice(0)) this.deliver(frame)
    }
  }

  /** Adds a frame to the holds that apply to it. Returns true if the frame should still travel over its link now. */
  private intercept(from: NodeId, to: NodeId, bytes: Uint8Array): boolean {
    if (this.holds.size === 0) return true

    const { world } = this
    const link = `${from}>${to}`

    for (const { links, until, copies, frames } of this.holds) {
      if (world.now > until || !links.has(link) || world.link(link).isCut) continue

      // In the run's statistics of faults, a held copy counts as a duplicate, and a held original as a delay.
      world.count(copies ? 'duplication' : 'latency')
      frames.push({ from, to, bytes: bytes.slice(), sentInEvent: world.trace.count, receiverLife: world.node(to).life })
      if (!copies) return false
    }
    return true
  }

  /** Delivers a held frame now. */
  private deliver({ from, to, bytes, sentInEvent, receiverLife }: HeldFrame): void {
    const { world } = this
    const receiver = world.node(to)

    // The receiver may have restarted while the frame was held. Members must tolerate that it reaches the new process.
    // But it needs a new connection, so it is dropped unless the new process has accepted the sender's handshake.
    const hasRestarted = receiver.life !== receiverLife
    if (hasRestarted && !world.node(from).welcomedBy.has(to)) return
    // A real sender drops such messages, and for a few kinds of message, that is the only protection.
    if (hasRestarted && this.system.isBoundToProcess(bytes)) return

    world.schedule.add(world.now, new FrameArrival(world, receiver, from, bytes, sentInEvent))
  }
}
