import { assert, crashFaults, present, type Index, type NodeId, type ReadId } from '../../../core/index.ts'
import type { CheckContext } from '../../../simulator/index.ts'
import { ReadChecks, type OpenRead, type ReadChecksContext } from '../checks/read-checks.ts'

/** Follows the reads of a contest by their IDs, and has each one checked that an engine completes. */
export class ContestReads {
  /** The reads that an engine has completed. */
  readonly served: Set<ReadId> = new Set()
  private readonly open = new Map<ReadId, OpenRead>()
  private readonly checks: ReadChecks
  private lastId: ReadId = 0

  constructor(context: CheckContext, members: Pick<ReadChecksContext, 'event' | 'status' | 'electorate'>) {
    this.checks = new ReadChecks({ ...context, ...members, faultModel: crashFaults, liars: new Set() })
  }

  /** Returns the ID of a new read at this member. */
  arrived(id: NodeId): ReadId {
    this.lastId++
    this.open.set(this.lastId, this.checks.arrived(id))
    return this.lastId
  }

  completed(id: NodeId, read: ReadId, index: Index): void {
    const open = this.take(read)
    assert(open.member === id, 'a read ends at the member at which it began')

    this.served.add(read)
    this.checks.served(open, { readIndex: index, applied: index })
  }

  failed(read: ReadId): void {
    this.checks.failed(this.take(read))
  }

  private take(read: ReadId): OpenRead {
    const open = present(this.open.get(read), 'a read ends only once')
    this.open.delete(read)
    return open
  }

  starting(id: NodeId): void {
    this.checks.started(id)
  }

  delivering(from: NodeId, to: NodeId, sentIn: number): void {
    this.checks.delivered(from, to, sentIn)
  }

  handled(id: NodeId): void {
    this.checks.observe(id)
  }
}
