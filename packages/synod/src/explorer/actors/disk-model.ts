import { notPromise, present, type NodeId } from '../../core/index.ts'
import { copy, encode } from '../encoding.ts'
import type { Disk, LostRecords } from './image.ts'
import type { DurableOf, Participant, StateOf, System } from './system.ts'

/** The disk of a node that runs the protocol `P`. */
export type DiskOf<P extends Participant> = Disk<StateOf<P>, DurableOf<P>>

/** The options of a system that concern disks. */
type DiskOptions<P extends Participant> = Pick<System<P, never>, 'bootstrap' | 'bounds'>

/**
 * Computes what a node's disk holds in the model checker after a write, a crash or damage.
 *
 * A disk is represented by `durable`: the state that the protocol's `restore` builds from the synced records. Two disks
 * whose records restore the same state therefore count as one.
 *
 * A search may let one node's disk be _damaged_ once, so that it loses even synced records. Until then, that disk also
 * lists its records in `journal`. Afterwards it has `beforeDamage` instead, which is the previous value of `durable`.
 */
export class DiskModel<P extends Participant> {
  /** The instance whose `restore` is called. The methods here overwrite its state. */
  private readonly protocol: P
  private readonly options: DiskOptions<P>
  /** The protocol's state before any record is restored. */
  private readonly blank: StateOf<P>

  constructor(protocol: P, options: DiskOptions<P>) {
    this.protocol = protocol
    this.options = options
    this.blank = copy(protocol.state)
  }

  /** The disk before the node's first start. */
  initial(self: NodeId): DiskOf<P> {
    const durable = this.bootstrapped()
    const mayBeDamaged = this.options.bounds?.damage?.node === self
    return mayBeDamaged ? { durable, journal: [] } : { durable }
  }

  /** The disk after these records have become durable. */
  written(disk: DiskOf<P>, records: readonly DurableOf<P>[]): DiskOf<P> {
    const after = { ...diskOf(disk), durable: this.restoreRecords(disk.durable, records) }
    return disk.journal === undefined ? after : { ...after, journal: [...disk.journal, ...records] }
  }

  /** The distinct disks that a crash can leave. A disk writes in order, so any prefix of `unsynced` may survive. */
  afterCrash(disk: DiskOf<P>, unsynced: readonly DurableOf<P>[]): DiskOf<P>[] {
    const distinct = new Map<string, DiskOf<P>>()
    for (let count = 0; count <= unsynced.length; count++) {
      const survivor = this.written(disk, unsynced.slice(0, count))
      distinct.set(encode(survivor), survivor)
    }
    return [...distinct.values()]
  }

  /**
   * Returns the disk after it has lost records. The journal is split into three parts:
   *
   * ```text
   * records before the gap | `count` lost records | `later` surviving records
   * ```
   *
   * The state is rebuilt from the first and the last part. In between, `report` tells the protocol about the gap.
   */
  damaged(disk: DiskOf<P>, { count, later }: LostRecords): DiskOf<P> {
    const { protocol } = this
    const { report } = present(this.options.bounds?.damage, 'only `bounds.damage` allows a loss of records')
    const journal = present(disk.journal, 'a node that may lose records keeps its journal')
    const gapEnd = journal.length - later

    const beforeGap = this.restoreRecords(this.bootstrapped(), journal.slice(0, gapEnd - count))
    protocol.state = copy(beforeGap)
    // Here and below, `notPromise` throws if the protocol's code returns a promise, because it must be synchronous.
    notPromise(report(protocol), 'the bound', 'damage.report')
    const durable = this.restoreRecords(protocol.state, journal.slice(gapEnd))

    return { durable, beforeDamage: disk.durable }
  }

  /** The state after the records, if any, that are on the disk from the beginning. */
  private bootstrapped(): StateOf<P> {
    return this.restoreRecords(this.blank, this.options.bootstrap?.(this.protocol) ?? [])
  }

  /** Returns the state that a restart would read after these records are added to the disk. */
  private restoreRecords(durable: StateOf<P>, records: readonly DurableOf<P>[]): StateOf<P> {
    if (records.length === 0) return durable

    const { protocol } = this
    protocol.state = copy(durable)
    for (const record of records) notPromise(protocol.restore(copy(record)), 'the handler', 'restore')
    return copy(protocol.state)
  }
}

/** Picks the fields of the disk, which survive a crash, out of everything that is known about a node. */
export function diskOf<State, Durable>({ durable, journal, beforeDamage }: Disk<State, Durable>): Disk<State, Durable> {
  return { durable, journal, beforeDamage }
}
