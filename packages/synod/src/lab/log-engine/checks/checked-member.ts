import { MemberWithLeases } from '../../../assembly/index.ts'
import type { NodeId } from '../../../core/index.ts'
import type { MemberParts, PeerMessage } from '../../../member/index.ts'
import type { StoreContext } from '../../../store/index.ts'
import type { ReadChecks } from './read-checks.ts'
import type { WriteOrder } from './write-order.ts'

/**
 * The production member, extended for simulated runs. It reports its reads, and the frames (network messages) that it
 * receives, to `ReadChecks`, which checks that a quorum confirmed each read before it was served. It also reports its
 * writes to `WriteOrder`. The member's behavior is unchanged.
 */
export class CheckedMember<Message, Durable> extends MemberWithLeases<Message, Durable, StoreContext> {
  private readonly checks: ReadChecks
  private readonly writeOrder: WriteOrder
  /** Returns when the frame that is being handled was sent, as the number of a simulator event. */
  private readonly frameSent: () => number

  constructor(
    parts: MemberParts<Message, Durable, StoreContext>,
    checks: ReadChecks,
    writeOrder: WriteOrder,
    frameSent: () => number,
  ) {
    super(parts)
    this.checks = checks
    this.writeOrder = writeOrder
    this.frameSent = frameSent
    checks.started(parts.options.self)
  }

  /**
   * Starts a linearizable read. The client's callbacks are wrapped, so that the checks learn first how the read ends.
   */
  override read(context: StoreContext): void {
    const read = this.checks.arrived(this.options.self)

    super.read({
      // Only writes use this callback.
      applied: (result) => context.applied(result),
      // The member calls this when the read may be served. By then it has a read index: the log index that it had to
      // apply first. `reads.confirmations.index` is the highest read index that it has been given.
      readable: () => {
        this.checks.served(read, { readIndex: this.reads.confirmations.index, applied: this.applied })
        context.readable()
      },
      failed: (error) => {
        this.checks.failed(read)
        context.failed(error)
      },
    })
  }

  override submit(operation: Uint8Array, context: StoreContext): void {
    const write = this.writeOrder.submitted(this.options.self, this.status.term)

    super.submit(operation, {
      ...context,
      applied: (result) => {
        this.writeOrder.applied(write, this.status.term)
        context.applied(result)
      },
    })
  }

  protected override dispatch(from: NodeId, message: PeerMessage<Message>): void {
    if (message.type === 'forward') {
      // Any other receiver ignores the batch, which is the same as if the network had lost it.
      const isHandled = this.status.leading && this.status.term === message.term && !this.leadership.isLeaving
      if (isHandled) this.writeOrder.reachedLeader(message.command)
    }

    super.dispatch(from, message)
  }

  /** Handles a frame from a peer. */
  override arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    this.checks.delivered(from, this.options.self, this.frameSent())
    super.arrived(from, frame, version)
  }
}
