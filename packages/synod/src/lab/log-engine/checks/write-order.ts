import type { Command, FaultModel, NodeId, Term } from '../../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** A write that a member has accepted. */
export interface OpenWrite {
  readonly member: NodeId
  /** Each member's writes are numbered from 1, in the order in which they were submitted. */
  readonly number: number
  /** The member's term when the write was submitted. */
  readonly term: Term
}

/** What is known about one member's writes. The first three fields are numbers of writes. */
interface Writer {
  lastSubmitted: number
  highestApplied: number
  /** The network may have changed the order of the writes up to this one. */
  lastExcused: number
  /** The sequence numbers of the member's batches that have reached their leader. */
  readonly arrivedBatches: Set<number>
  highestArrivedBatch: number
}

/**
 * Checks that a member's writes are applied in the order in which they were submitted, however often an overloaded
 * leader refuses them. The clients' history cannot show this, because concurrent writes are linearizable in any order.
 *
 * A write may be overtaken for two reasons: the term has changed, or the network has lost or delayed a batch, so that a
 * later one reached the leader first. A Byzantine engine promises no order at all.
 */
export class WriteOrder {
  private readonly check: Check | undefined
  private readonly writers = new Map<NodeId, Writer>()

  constructor(context: CheckContext, { isByzantine }: FaultModel) {
    this.check = isByzantine ? undefined : declareCheck(context, checkNames.writeOrder)
  }

  /** Pass the result to `applied`. */
  submitted(member: NodeId, term: Term): OpenWrite {
    const writer = this.writerOf(member)
    writer.lastSubmitted++
    return { member, number: writer.lastSubmitted, term }
  }

  /** Called when a leader is about to take or refuse a forwarded batch, or a copy of one. */
  reachedLeader({ origin, sequence }: Command): void {
    const writer = this.writerOf(origin)
    const isLate = sequence < writer.highestArrivedBatch && !writer.arrivedBatches.has(sequence)
    if (isLate) writer.lastExcused = writer.lastSubmitted

    writer.arrivedBatches.add(sequence)
    writer.highestArrivedBatch = Math.max(writer.highestArrivedBatch, sequence)
  }

  /** Called when the write's own member has applied it. `currentTerm` is that member's term. */
  applied({ member, number, term }: OpenWrite, currentTerm: Term): void {
    const writer = this.writerOf(member)
    writer.highestApplied = Math.max(writer.highestApplied, number)

    const isExcused = term !== currentTerm || number <= writer.lastExcused
    const hasLaterWrites = number < writer.lastSubmitted
    if (isExcused || !hasLaterWrites) return

    this.check?.markInForce()
    if (number < writer.highestApplied) {
      this.check?.fail(
        `in term ${term}, ${member} applied its write ${number} after its write ${writer.highestApplied}`,
      )
    }
  }

  private writerOf(member: NodeId): Writer {
    const known = this.writers.get(member)
    if (known !== undefined) return known

    const writer = {
      lastSubmitted: 0,
      highestApplied: 0,
      lastExcused: 0,
      arrivedBatches: new Set<number>(),
      highestArrivedBatch: 0,
    }
    this.writers.set(member, writer)
    return writer
  }
}
