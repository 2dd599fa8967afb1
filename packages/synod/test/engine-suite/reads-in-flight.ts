import { assert, present, type Index, type NodeId, type ReadId } from '../../src/core/index.ts'

/**
 * The reads that are in flight in an `EngineWorld`. It checks that each read ends only once, and is linearizable: if
 * index 7 was decided when a read began, the engine must complete it with a read index of at least 7.
 */
export class ReadsInFlight {
  private readonly reads = new Map<ReadId, { readonly member: NodeId; readonly decidedAtStart: Index }>()

  began(read: ReadId, member: NodeId, decidedAtStart: Index): void {
    this.reads.set(read, { member, decidedAtStart })
  }

  /** The engine did not accept the read. */
  rejected(read: ReadId): void {
    this.reads.delete(read)
  }

  /** The engine of `member` has completed the read with this read index. Throws if the index is too low. */
  completed(read: ReadId, member: NodeId, index: Index): void {
    const { decidedAtStart } = present(this.reads.get(read), `read ${read} was not requested, or completed twice`)
    this.reads.delete(read)
    assert(
      index >= decidedAtStart,
      `linearizable reads: ${member} returned read index ${index}, but ${decidedAtStart} was already decided`,
    )
  }

  /** The engine has given up on a read that it had accepted. */
  failed(read: ReadId): void {
    const wasInFlight = this.reads.delete(read)
    assert(wasInFlight, `read ${read} was not requested, or completed twice`)
  }

  /** A crash ends all of a member's reads. */
  crashed(id: NodeId): void {
    for (const [read, { member }] of this.reads) if (member === id) this.reads.delete(read)
  }
}
