import {
  AssertionFailed,
  isPlainObject,
  notPromise,
  type Codec,
  type Command,
  type Index,
  type Logger,
  type NodeId,
  type Protocol,
  type Term,
} from '../../core/index.ts'
import type { ParticipantEnvironment, ParticipantObserver, Responds } from '../../participant/index.ts'
import { DurableState } from './durable-state.ts'
import { jsonOf, textOf } from './json-codec.ts'
import type { Decision, Input, ParticipantNode } from './participant-node.ts'
import type { Json } from '../plan/plan.ts'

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
  private readonly listener: Listener
  private readonly decidedIndexes = new Set<Index>()
  /** The current incarnation's instance. Before the first start, an idle one stands in for it. */
  private protocol: P
  private readonly durableState: DurableState<P, Message, Durable>

  constructor(
    id: NodeId,
    make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P,
    codec: Codec<Message, Durable>,
    listener: Listener,
  ) {
    this.listener = listener
    this.id = id
    this.make = make
    this.protocol = this.createIdleInstance()
    this.durableState = new DurableState(this.protocol, codec)
  }

  get state(): P['state'] {
    return this.protocol.state
  }

  /** The state that the node would recover from its synced records. */
  get durable(): P['state'] {
    return this.durableState.state
  }

  /** Begins an incarnation with the records that were read from disk, which are all durable by now. */
  begin(protocol: P, read: readonly Durable[]): void {
    this.protocol = protocol
    this.durableState.restart(this.createIdleInstance(), read)
    this.incarnation++
  }

  /** Notes a record that the protocol has written, and that may not be synced yet. */
  persisted(record: Durable): void {
    this.durableState.persisted(record)
  }

  /** Notes that the first `count` records of this incarnation are durable. */
  synced(count: number): void {
    this.durableState.synced(count)
  }

  /** Calls an input method. Returns false if the protocol rejected the argument. */
  ask(method: string, argument: Json): boolean {
    this.log?.debug('is asked', { [method]: argument })
    this.inputs.push({ method, argument })

    // The argument is a part of the plan, which must stay the same for shrinking and for the replay file.
    return callInput(this.protocol, { method, argument: copyOf(argument) })
  }

  decides(index: Index, term: Term, command: Command | undefined): void {
    const value =
      command === undefined ? 'no-op' : (jsonOf(command) ?? textOf(command) ?? `of ${command.bytes.length} bytes`)
    this.log?.debug('decides', { index, term, value })
    this.decided.push({ index, term, command, incarnation: this.incarnation })

    if (!this.decidedIndexes.has(index)) this.listener.decidesNewIndex()
    this.decidedIndexes.add(index)
  }

  responds(id: number, result: unknown): void {
    this.log?.debug('responds', { id, result })
    this.listener.responds(id, result)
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

/** Returns a deep copy. */
function copyOf(value: Json): Json {
  if (Array.isArray(value)) return value.map(copyOf)
  if (!isPlainObject(value)) return value

  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field)]))
}
