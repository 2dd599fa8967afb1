import { Copies } from './copies.ts'
import {
  AssertionFailed,
  notPromise,
  Reader,
  Writer,
  type Codec,
  type Command,
  type Index,
  type Logger,
  type NodeId,
  type Protocol,
  type Term,
} from '../core/index.ts'
import type { ParticipantEnvironment, ParticipantObserver, Responds } from '../participant/index.ts'
import { jsonOf } from './json-codec.ts'
import type { Decision, Input, ParticipantNode } from './participant-node.ts'
import type { Json } from './plan/plan.ts'

/** Receives the outputs that the run needs to know about. */
interface Listener {
  /** The node has decided an index that it had never decided before, not even before a restart. */
  decidesNewIndex(): void
  /** The node has responded to the client request with this ID. */
  responds(id: number, result: unknown): void
}

/**
 * Tracks one node of a user's protocol across restarts, and is the `ParticipantNode` that invariants see. The node's
 * process calls `begin`, `persisted`, `synced`, `decides` and `responds` to report what the protocol does.
 *
 * To offer the `durable` state, it keeps a second instance of the protocol, which handles no events and is only given
 * the synced records. A record takes three steps: `persisted` queues it, `synced` counts it as being on disk, and the
 * next read of `durable` passes it to the second instance's `restore`.
 */
export class ObservedParticipant<P extends Protocol<unknown, Message, Durable>, Message, Durable>
  implements ParticipantNode<P['state']>, ParticipantObserver<P, Durable>
{
  readonly id: NodeId
  incarnation = 0
  readonly decided: Decision[] = []
  readonly inputs: Input[] = []
  /** The current incarnation's logger. */
  log: Logger | undefined
  private readonly make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P
  private readonly codec: Codec<Message, Durable>
  private readonly listener: Listener
  private readonly decidedIndexes = new Set<Index>()
  private readonly copies = new Copies()
  /** The current incarnation's instance. Before the first start, an idle one stands in for it. */
  private protocol: P
  /** Another instance, which knows only the durable records. */
  private durableInstance: P
  /** The records of this incarnation that `durableInstance` has not restored yet. */
  private readonly unrestoredRecords: Durable[] = []
  /** How many records of this incarnation `durableInstance` has restored. */
  private restoredCount = 0
  /** How many records of this incarnation are on disk. */
  private syncedCount = 0

  constructor(
    id: NodeId,
    make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P,
    codec: Codec<Message, Durable>,
    listener: Listener,
  ) {
    this.listener = listener
    this.id = id
    this.make = make
    this.codec = codec
    this.protocol = this.createIdleInstance()
    this.durableInstance = this.protocol
  }

  get state(): P['state'] {
    return this.protocol.state
  }

  /** Brings `durableInstance` up to date on demand, with the records that have become durable since the last call. */
  get durable(): P['state'] {
    const ready = this.unrestoredRecords.splice(0, this.syncedCount - this.restoredCount)
    for (const record of ready) this.durableInstance.restore(record)
    this.restoredCount += ready.length
    return this.durableInstance.state
  }

  /** Begins an incarnation with the records that were read from disk, which are all durable by now. */
  begin(protocol: P, read: readonly Durable[]): void {
    this.protocol = protocol
    this.durableInstance = this.createIdleInstance()
    for (const record of read) this.durableInstance.restore(this.copy(record))

    this.unrestoredRecords.length = 0
    this.restoredCount = 0
    this.syncedCount = 0
    this.incarnation++
  }

  /** Notes a record that the protocol has written, and that may not be synced yet. */
  persisted(record: Durable): void {
    this.unrestoredRecords.push(this.copy(record))
  }

  /** Notes that the first `count` records of this incarnation are durable. */
  synced(count: number): void {
    this.syncedCount = count
  }

  /** Calls an input method. Returns false if the protocol rejected the argument. */
  ask(method: string, argument: Json): boolean {
    this.log?.debug('is asked', { [method]: argument })
    this.inputs.push({ method, argument })
    return callInput(this.protocol, { method, argument })
  }

  decides(index: Index, term: Term, command: Command | undefined): void {
    const value = command === undefined ? 'no-op' : (jsonOf(command) ?? `of ${command.bytes.length} bytes`)
    this.log?.debug('decides', { index, term, value })
    this.decided.push({ index, term, command, incarnation: this.incarnation })

    if (!this.decidedIndexes.has(index)) this.listener.decidesNewIndex()
    this.decidedIndexes.add(index)
  }

  responds(id: number, result: unknown): void {
    this.log?.debug('responds', { id, result })
    this.listener.responds(id, result)
  }

  /** Encodes and decodes the record, so that the live and durable instances share no objects. */
  private copy(record: Durable): Durable {
    const out = new Writer()
    this.codec.record(record, out)
    // The codec's output has two parts: `control` holds the encoded fields, and `payload` any large byte arrays.
    const control = out.control.slice(0, out.length)
    const payload = this.copies.joined(out.payload)
    return this.codec.readRecord(new Reader(control, payload))
  }

  private createIdleInstance(): P {
    return this.make(idleEnvironment(this.id))
  }
}

/** Calls an input method of the protocol. Returns false if the method rejected the input by returning false. */
export function callInput(protocol: object, { method, argument }: Input): boolean {
  const handler: unknown = Reflect.get(protocol, method)
  if (typeof handler !== 'function') {
    const rule =
      method === 'request'
        ? 'clients call it with { id, operation }'
        : 'each key of `inputs` must name one of its methods'
    throw new TypeError(`the protocol has no method "${method}": ${rule}`)
  }

  // Handlers must be synchronous, so this throws if the method returns a promise.
  const result = notPromise<unknown>(Reflect.apply(handler, protocol, [argument]), 'the input', method)
  return result !== false
}

/** Returns an environment whose every method throws, for an instance that is only built and restored. */
function idleEnvironment(self: NodeId): ParticipantEnvironment<unknown, unknown> & Responds {
  const refuse = (): never => {
    throw new AssertionFailed('a protocol must not use its environment while it is being constructed or restored')
  }
  return {
    self,
    persist: refuse,
    send: refuse,
    sendAhead: refuse,
    setTimer: refuse,
    clearTimer: refuse,
    choose: refuse,
    decide: refuse,
    respond: refuse,
    now: refuse,
  }
}
