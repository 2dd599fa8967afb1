import {
  AssertionFailed,
  choose,
  type NodeId,
  type Protocol,
  type RandomState,
  type Signs,
  type TimerName,
} from '../core/index.ts'
import type { ParticipantEnvironment, Responds } from '../participant/index.ts'
import { chance, pick, shuffled } from './plan/draws.ts'
import type { Json } from './plan/plan.ts'

/**
 * Adds Byzantine nodes to a described protocol. Each seed chooses up to `tolerates(n)` nodes, and an attack for each:
 *
 * - `silent` sends nothing;
 * - `omit` drops half of its messages;
 * - `replay` replaces half of its messages with old ones, including those of other nodes;
 * - `twins` equivocates by running two instances with different inputs, each of which talks to some of the nodes;
 * - `forge` passes half of its messages through `forge`.
 *
 * The plan's settings become `{ byzantine, protocol }`: the attack of each Byzantine node, and your own settings.
 */
export interface ByzantineFaults<Message> {
  /** Returns how many Byzantine nodes a cluster of this size tolerates. */
  readonly tolerates: (nodes: number) => number
  /**
   * Returns the message that a Byzantine node sends to one receiver in place of `message`, which it must not modify.
   * `signer` can sign only as that node. Default: the `forge` attack is not used.
   */
  readonly forge?: (message: Message, stream: RandomState, signer: Signs) => Message
}

const attacks = ['silent', 'omit', 'replay', 'twins', 'forge'] as const
type Attack = (typeof attacks)[number]

/** The settings in the plan of a protocol with Byzantine nodes. */
export interface ByzantineSettings {
  readonly byzantine: Readonly<Record<NodeId, Attack>>
  readonly protocol: Json
}

/** Returns the attacks that are possible: `forge` is one only if the user has supplied that function. */
function attacksOf<Message>({ forge }: ByzantineFaults<Message>): readonly Attack[] {
  return attacks.filter((attack) => attack !== 'forge' || forge !== undefined)
}

/**
 * Chooses the Byzantine nodes of a run, and an attack for each. Half of the runs have as many Byzantine nodes as the
 * protocol tolerates, and the others have any number up to that.
 */
export function drawByzantine<Message>(
  faults: ByzantineFaults<Message>,
  stream: RandomState,
  nodes: readonly NodeId[],
): ByzantineSettings['byzantine'] {
  const tolerated = faults.tolerates(nodes.length)
  if (!Number.isInteger(tolerated) || tolerated < 0 || tolerated >= nodes.length)
    throw new RangeError(
      `byzantine.tolerates(${nodes.length}) must return an integer from 0 to ${nodes.length - 1}, not ${tolerated}`,
    )

  const count = chance(stream, 0.5) ? tolerated : choose(stream, tolerated + 1)
  const chosen = shuffled(stream, nodes).slice(0, count).toSorted()
  return Object.fromEntries(chosen.map((id) => [id, pick(stream, attacksOf(faults))]))
}

/**
 * Validates a plan's settings, and returns them with their type. Throws `TypeError` if they were edited wrongly, or
 * were generated before the protocol had Byzantine nodes.
 */
export function byzantineSettings<Message>(faults: ByzantineFaults<Message>, settings: unknown): ByzantineSettings {
  const { byzantine, protocol = null } = (settings ?? {}) as Partial<ByzantineSettings>
  const known = attacksOf(faults)
  const isValid =
    typeof byzantine === 'object' &&
    byzantine !== null &&
    Object.values(byzantine).every((attack) => known.includes(attack))
  if (isValid) return { byzantine, protocol }

  throw new TypeError(`settings.byzantine must map node names to one of the attacks ${known.join(', ')}`)
}

/** The parts of a Byzantine node. */
export interface ByzantineParts<P, Message, Durable> {
  readonly attack: Attack
  readonly env: ParticipantEnvironment<Message, Durable> & Responds
  readonly nodes: readonly NodeId[]
  /** Creates an honest instance of the protocol. */
  readonly make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P
  readonly forge: ((message: Message) => Message) | undefined
  /** Generates an argument for each input method. */
  readonly inputs: ReadonlyMap<string, (stream: RandomState) => Json>
  readonly stream: RandomState
}

/** Returns a stand-in for a protocol instance, with the same handlers and input methods. */
export function byzantineNode<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  parts: ByzantineParts<P, Message, Durable>,
): P {
  const node = new ByzantineNode(parts)

  // The user names the input methods, so they go on a separate object, where they cannot replace a private member.
  const handlers: Protocol<unknown, Message, Durable> = {
    get state() {
      return node.state
    },
    restore: (record) => node.restore(record),
    start: () => node.start(),
    receive: (message, from) => node.receive(message, from),
    timeout: (timer) => node.timeout(timer),
  }
  for (const [method, drawArgument] of parts.inputs) {
    Object.assign(handlers, { [method]: (argument: Json) => node.input(method, argument, drawArgument) })
  }

  // The simulator calls only the handlers and the input methods.
  return handlers as P
}

/** The prefix that keeps the twin's timers apart from those of the first instance. */
const twinTimerPrefix = 'twin:'
/** How many old messages the `replay` attack keeps. */
const rememberedMax = 100

/** Runs the protocol honestly inside, and attacks at the boundary, so it needs no knowledge of the messages. */
class ByzantineNode<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  private readonly parts: ByzantineParts<P, Message, Durable>
  /** The instance that every attack has. */
  private readonly first: P
  /** The second instance of Twins (Bano et al. 2020). It persists nothing, so it forgets everything at a restart. */
  private readonly twin: P | undefined
  /** The nodes that the twin talks to. The first instance talks to the others. */
  private twinsPeers: readonly NodeId[] = []
  /** The twin's messages to itself. */
  private readonly twinInbox: Message[] = []
  /** Old messages for the `replay` attack. */
  private readonly remembered: Message[] = []

  constructor(parts: ByzantineParts<P, Message, Durable>) {
    this.parts = parts
    this.first = parts.make(this.createEnvironment({ isTwin: false }))
    this.twin = parts.attack === 'twins' ? parts.make(this.createEnvironment({ isTwin: true })) : undefined
  }

  /** Passes a client's argument to the first instance, and a random one to the twin. */
  input(method: string, argument: Json, drawArgument: (stream: RandomState) => Json): void {
    const call = (instance: P, value: Json): void =>
      Reflect.apply(Reflect.get(instance, method) as () => void, instance, [value])

    this.run(this.first, (first) => call(first, argument))
    this.run(this.twin, (twin) => call(twin, drawArgument(this.parts.stream)))
  }

  get state(): unknown {
    return this.first.state
  }

  restore(record: Durable): void {
    this.run(this.first, (first) => first.restore(record))
  }

  start(): void {
    const { env, nodes, stream } = this.parts
    const others = nodes.filter((id) => id !== env.self)
    if (this.twin !== undefined) this.twinsPeers = shuffled(stream, others).slice(0, Math.ceil(others.length / 2))

    this.run(this.first, (first) => first.start())
    this.run(this.twin, (twin) => twin.start())
  }

  receive(message: Message, from: NodeId): void {
    this.remember(message)

    const receiver = this.twinsPeers.includes(from) ? this.twin : this.first
    this.run(receiver, (instance) => instance.receive(message, from))
  }

  timeout(timer: TimerName): void {
    if (timer.startsWith(twinTimerPrefix))
      this.run(this.twin, (twin) => twin.timeout(timer.slice(twinTimerPrefix.length)))
    else this.run(this.first, (first) => first.timeout(timer))
  }

  /**
   * Calls a handler of the instance, if that exists, and then delivers the twin's messages to itself. A failed
   * assertion ends only this call, and not the run: the responses to an attack may contradict what the instance knows.
   */
  private run(instance: P | undefined, handler: (instance: P) => void): void {
    if (instance === undefined) return

    try {
      handler(instance)
      for (let next = this.twinInbox.shift(); next !== undefined; next = this.twinInbox.shift())
        this.twin?.receive(next, this.parts.env.self)
    } catch (error) {
      if (!(error instanceof AssertionFailed)) throw error
    }
  }

  private remember(message: Message): void {
    const { attack, stream } = this.parts
    if (attack !== 'replay') return

    this.remembered.push(message)
    if (this.remembered.length > rememberedMax) this.remembered.splice(choose(stream, rememberedMax), 1)
  }

  /** Returns the message that is sent in place of an honest one, or an empty list if nothing is sent. */
  private distort(message: Message, to: NodeId, isTwin: boolean): readonly [Message] | readonly [] {
    const { attack, stream, forge } = this.parts
    switch (attack) {
      case 'silent':
        return []
      case 'omit':
        return chance(stream, 0.5) ? [] : [message]
      case 'replay':
        // An old message replaces the new one. Sending both would cause more responses, which would multiply without
        // end.
        this.remember(message)
        return [chance(stream, 0.5) ? message : pick(stream, this.remembered)]
      case 'twins':
        return this.twinsPeers.includes(to) === isTwin ? [message] : []
      case 'forge':
        return [forge !== undefined && chance(stream, 0.5) ? forge(message) : message]
    }
  }

  /** Returns the environment of one instance. Its messages to other nodes pass through the attack. */
  private createEnvironment({ isTwin }: { isTwin: boolean }): ParticipantEnvironment<Message, Durable> & Responds {
    const { env } = this.parts
    const prefix = isTwin ? twinTimerPrefix : ''
    const send = (to: NodeId, message: Message): void => {
      if (to !== env.self) for (const distorted of this.distort(message, to, isTwin)) env.sendAhead(to, distorted)
      else if (isTwin) this.twinInbox.push(message)
      else env.send(to, message)
    }

    return {
      self: env.self,
      persist: (record) => (isTwin ? undefined : env.persist(record)),
      send,
      sendAhead: send,
      setTimer: (timer, min, max) => env.setTimer(prefix + timer, min, max),
      clearTimer: (timer) => env.clearTimer(prefix + timer),
      choose: (alternatives) => env.choose(alternatives),
      decide: (index, term, command) => env.decide(index, term, command),
      respond: () => undefined,
      now: () => env.now(),
    }
  }
}
