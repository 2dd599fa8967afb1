import { MemberWithLeases } from '../../../assembly/index.ts'
import type { NodeId } from '../../../core/index.ts'
import type { MemberParts } from '../../../member/index.ts'
import type { StoreContext } from '../../../store/index.ts'
import type { ReadChecks } from './read-checks.ts'

/**
 * The production member, extended for simulated runs. It reports its reads, and the frames (network messages) that it
 * receives, to `ReadChecks`, which checks that a quorum confirmed each read before it was served. The member's behavior
 * is unchanged.
 */
export class ReadCheckedMember<Message, Durable> extends MemberWithLeases<Message, Durable, StoreContext> {
  private readonly checks: ReadChecks
  /** Returns when the frame that is being handled was sent, as the number of a simulator event. */
  private readonly frameSent: () => number

  constructor(parts: MemberParts<Message, Durable, StoreContext>, checks: ReadChecks, frameSent: () => number) {
    super(parts)
    this.checks = checks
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

  /** Handles a frame from a peer. */
  override arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    this.checks.delivered(from, this.options.self, this.frameSent())
    super.arrived(from, frame, version)
  }
}
