import { Reader, Writer, type Codec, type Protocol } from '../../core/index.ts'
import { Copies } from '../copies.ts'

/**
 * Tracks the state that a simulated node would recover if it lost power now. That is the state of a second instance of
 * its protocol, which handles no events and is only given the synced records.
 *
 * A record takes three steps: `persisted` queues it, `synced` counts it as being on disk, and the next read of `state`
 * passes it to the instance's `restore`.
 */
export class DurableState<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  private readonly codec: Codec<Message, Durable>
  private readonly copies = new Copies()
  private instance: P
  /** The records that `instance` has not restored yet, oldest first. */
  private readonly unrestoredRecords: Durable[] = []
  /** How many of the records that were persisted since the node's last start `instance` has restored. */
  private restoredCount = 0
  /** How many of the records that were persisted since the node's last start are on disk. */
  private syncedCount = 0

  constructor(instance: P, codec: Codec<Message, Durable>) {
    this.instance = instance
    this.codec = codec
  }

  get state(): P['state'] {
    const ready = this.unrestoredRecords.splice(0, this.syncedCount - this.restoredCount)
    for (const record of ready) this.instance.restore(record)
    this.restoredCount += ready.length
    return this.instance.state
  }

  /** Begins again when the node starts, with a new instance and the records that the node has read from its disk. */
  restart(instance: P, recovered: readonly Durable[]): void {
    this.instance = instance
    for (const record of recovered) instance.restore(this.copy(record))

    this.unrestoredRecords.length = 0
    this.restoredCount = 0
    this.syncedCount = 0
  }

  /** Notes a record that the node has written, and that may not be synced yet. */
  persisted(record: Durable): void {
    this.unrestoredRecords.push(this.copy(record))
  }

  /** Notes that the first `count` records since the node's last start are durable. */
  synced(count: number): void {
    this.syncedCount = count
  }

  /** Encodes and decodes the record, so that the node and the second instance share no objects. */
  private copy(record: Durable): Durable {
    const out = new Writer()
    this.codec.record(record, out)
    const control = out.written.slice()
    const payload = this.copies.joined(out.payload)
    return this.codec.readRecord(new Reader(control, payload))
  }
}
