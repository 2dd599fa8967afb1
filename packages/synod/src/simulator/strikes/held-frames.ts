import type { Milliseconds, NodeId } from '../../core/index.ts'
import { FrameArrival } from '../node-event.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { World } from '../world.ts'

interface HeldFrame {
  readonly from: NodeId
  readonly to: NodeId
  readonly bytes: Uint8Array
  /** The number of the event in which it was sent. */
  readonly sent: number
  /** The receiver's incarnation at that time. */
  readonly life: number
}

/** One order to hold frames, and the frames that it has caught. */
interface Hold {
  /** The links, written `from>to`. */
  readonly links: ReadonlySet<string>
  /** Frames that are sent after this time pass. */
  readonly until: Milliseconds
  /** If true, the frames also arrive on time, and only copies of them are held. */
  readonly copies: boolean
  readonly frames: HeldFrame[]
}

/**
 * Takes frames (encoded messages) off their simulated links, and delivers them later. The `hold` steps of strikes use
 * it to make a member receive messages from the past.
 */
export class HeldFrames<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly holds = new Set<Hold>()

  constructor(world: World<Simulated>) {
    this.world = world
    // The world asks this about every frame, and sends it over its link only if the answer is true.
    world.onFrame = (from, to, bytes) => this.holds.size === 0 || this.passes(from, to, bytes)
  }

  /** Holds the frames that these links carry within `window`. Returns a function that releases them. */
  hold(links: readonly string[], window: Milliseconds, copies: boolean): () => void {
    const hold: Hold = { links: new Set(links), until: this.world.now + window, copies, frames: [] }
    this.holds.add(hold)

    return () => {
      this.holds.delete(hold)
      for (const frame of hold.frames.splice(0)) this.deliver(frame)
    }
  }

  /** Gives the frame to the holds that cover it. Returns whether it also travels over its link now. */
  private passes(from: NodeId, to: NodeId, bytes: Uint8Array): boolean {
    const { world } = this
    const link = `${from}>${to}`

    for (const { links, until, copies, frames } of this.holds) {
      if (world.now > until || !links.has(link) || world.link(link).isCut) continue

      world.count(copies ? 'duplication' : 'latency')
      frames.push({ from, to, bytes: bytes.slice(), sent: world.trace.count, life: world.node(to).life })
      if (!copies) return false
    }
    return true
  }

  /**
   * Delivers a held frame now. It may reach a later incarnation of its receiver, as a real message would that had
   * waited for the sender's disk. That requires a new connection, so the frame is dropped unless the restarted receiver
   * has accepted the sender's handshake (`welcomedBy`).
   */
  private deliver({ from, to, bytes, sent, life }: HeldFrame): void {
    const { world } = this
    const receiver = world.node(to)
    if (receiver.life !== life && !world.node(from).welcomedBy.has(to)) return

    world.schedule.add(world.now, new FrameArrival(world, receiver, from, bytes, sent))
  }
}
