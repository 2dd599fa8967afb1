import type { NodeId } from '../core/index.ts'
import type { SimulatedNode } from './simulated-node.ts'
import { traced } from './trace.ts'
import { NodeEvent, type NodeEventTarget, type VirtualNode } from './virtual/virtual-node.ts'

/**
 * An event that runs a function on a simulated node: an alarm, a completed disk operation, a handshake, or a client
 * operation.
 *
 * The constructor's arguments before `run` are those of every `NodeEvent`. `target` is the simulated world, which
 * invokes `call` when the node is free. `life` says for which start of the node the event is meant: after a crash or
 * restart, the event is dropped. `kind` and `detail` identify the event in the run's trace.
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

/** The arrival of a frame, which is an encoded message. It is meant for the node's current `life`. */
export class FrameArrival<Simulated extends SimulatedNode> extends NodeEvent<Simulated> {
  private readonly from: NodeId
  private readonly frame: Uint8Array
  /** The position in the trace of the event that sent the frame. */
  private readonly sentInEvent: number

  constructor(
    target: NodeEventTarget<Simulated>,
    node: VirtualNode<Simulated>,
    from: NodeId,
    frame: Uint8Array,
    sentInEvent: number,
  ) {
    super(target, node, node.life, traced.frame, checksumOf(frame))
    this.from = from
    this.frame = frame
    this.sentInEvent = sentInEvent
  }

  override call(): void {
    // The node keeps statistics of what it has received, for checks to read.
    const { received } = this.node
    received.set(this.from, (received.get(this.from) ?? 0) + 1)
    this.node.lastFrameSent = this.sentInEvent

    // `member` is the node's process.
    this.node.member?.arrived(this.from, this.frame)
  }
}

/** Reads a frame's first four bytes, which hold its checksum (little-endian). It stands for the frame in the trace. */
function checksumOf(frame: Uint8Array): number {
  return (frame[0] ?? 0) | ((frame[1] ?? 0) << 8) | ((frame[2] ?? 0) << 16) | ((frame[3] ?? 0) << 24)
}
