import type { NodeId } from '../core/index.ts'
import type { SimulatedNode } from './simulated-node.ts'
import { traced } from './trace.ts'
import { NodeEvent, type NodeEventTarget, type VirtualNode } from './virtual/virtual-node.ts'

/**
 * An event that runs a function on a simulated node: an alarm, a completed disk operation, a handshake, or a client
 * operation. The world delivers it when the node is free, and drops it if the incarnation `life` has ended. `kind` and
 * `detail` identify it in the trace.
 */
export class LocalEvent<Simulated extends SimulatedNode> extends NodeEvent<Simulated> {
  private readonly run: () => void

  constructor(
    target: NodeEventTarget<Simulated>,
    node: VirtualNode<Simulated>,
    life: number,
    kind: number,
    detail: number,
    run: () => void,
  ) {
    super(target, node, life, kind, detail)
    this.run = run
  }

  override call(): void {
    this.run()
  }
}

/** The arrival of a frame, which is an encoded message, at the node's current incarnation. */
export class FrameArrival<Simulated extends SimulatedNode> extends NodeEvent<Simulated> {
  private readonly from: NodeId
  private readonly frame: Uint8Array
  /** The number of the event in which the frame was sent. */
  private readonly sent: number

  constructor(
    target: NodeEventTarget<Simulated>,
    node: VirtualNode<Simulated>,
    from: NodeId,
    frame: Uint8Array,
    sent: number,
  ) {
    super(target, node, node.life, traced.frame, checksumOf(frame))
    this.from = from
    this.frame = frame
    this.sent = sent
  }

  override call(): void {
    const { received } = this.node
    received.set(this.from, (received.get(this.from) ?? 0) + 1)
    this.node.lastFrameSent = this.sent
    this.node.member?.arrived(this.from, this.frame)
  }
}

/** Reads a frame's first four bytes, which hold its checksum (little-endian). It stands for the frame in the trace. */
function checksumOf(frame: Uint8Array): number {
  return (frame[0] ?? 0) | ((frame[1] ?? 0) << 8) | ((frame[2] ?? 0) << 16) | ((frame[3] ?? 0) << 24)
}
