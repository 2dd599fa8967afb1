import {
  AssertionFailed,
  choose,
  type Milliseconds,
  type NodeId,
  type Protocol,
  type RandomState,
  type TimerName,
} from '../../core/index.ts'
import type { ParticipantEnvironment, Responds } from '../../participant/index.ts'
import type { Attack } from './byzantine.ts'
import { LateRevelation } from './late-revelation.ts'
import { chance, pick, shuffled } from '../plan/draws.ts'
import type { Json } from '../plan/plan.ts'

// Carries out the attack of one Byzantine node in a simulated run. `ByzantineFaults` describes the attacks.

/**
 * What a Byzantine node is built from. `P` is the user's protocol class, and `Durable` is a record that it persists.
 */
export interface ByzantineParts<P, Message, Durable> {
  readonly attack: Attack
  /** The node's real environment: its network, disk and timers. */
  readonly env: ParticipantEnvironment<Message, Durable> & Responds
  readonly nodes: readonly NodeId[]
  /** The protocol's time scale. */
  readonly pace: Milliseconds
  /** Creates an honest instance of the protocol. */
  readonly make: (env: ParticipantEnvironment<Message, Durable> & Responds) => P
  readonly forge: ((message: Message) => Message) | undefined
  /** The protocol's methods that clients call, each with a function that generates a random argument. */
  readonly inputs: ReadonlyMap<string, (stream: RandomState) => Json>
  /** The source of the attack's random choices. */
  readonly stream: RandomState
}

/** Returns a stand-in for a protocol instance, with the same handlers and input methods. */
export function byzantineNode<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  parts: ByzantineParts<P, Message, Durable>,
): P {
  const node = new ByzantineNode(parts)

  // The user chooses the names of the input methods. On `node` itself, such a name could overwrite a private member,
  // so the stand-in is a separate object that forwards each call.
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
const oldMessagesMax = 100

/**
 * A node that runs an honest instance of the protocol, and tampers with the messages that the instance sends. It
 * therefore needs no knowledge of what the messages mean.
 *
 * The `twins` attack (Bano et al. 2020) runs a second honest instance under the same name. The two get different inputs
 * and talk to different peers, so the cluster sees one node that contradicts itself. The `late` attack has such
 * a twin too. There, both instances receive all messages, and those of the twin are revealed late.
 */
class ByzantineNode<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  private readonly parts: ByzantineParts<P, Message, Durable>
  /** The instance that every attack has. */
  private readonly first: P
  /** The second instance, for `twins` and `late`. It persists nothing, so it forgets everything at a restart. */
  private readonly twin: P | undefined
  /** The nodes that the twin talks to. The first instance talks to the others. */
  private twinsPeers: readonly NodeId[] = []
  /** Takes the twin's messages in the `late` attack. */
  private revelation: LateRevelation<Message> | undefined
  /** The twin's messages to itself. The real environment would deliver them to the first instance. */
  private readonly twinInbox: Message[] = []
  /** Messages that this node has sent or received, for the `replay` attack. */
  private readonly oldMessages: Message[] = []

  constructor(parts: ByzantineParts<P, Message, Durable>) {
    this.parts = parts
    this.first = parts.make(this.createEnvironment({ isTwin: false }))
    const hasTwin = parts.attack === 'twins' || parts.attack === 'late'
    this.twin = hasTwin ? parts.make(this.createEnvironment({ isTwin: true })) : undefined
  }

  /** Passes a client's argument to the first instance, and a random one to the twin. */
  input(method: string, argument: Json, drawArgument: (stream: RandomState) => Json): void {
    const callMethod = (instance: P, value: Json): void =>
      Reflect.apply(Reflect.get(instance, method) as () => void, instance, [value])

    this.callHandler(this.first, (first) => callMethod(first, argument))
    this.callHandler(this.twin, (twin) => callMethod(twin, drawArgument(this.parts.stream)))
  }

  get state(): unknown {
    return this.first.state
  }

  restore(record: Durable): void {
    this.callHandler(this.first, (first) => first.restore(record))
  }

  start(): void {
    const { attack, env, nodes, pace, stream } = this.parts
    const others = nodes.filter((id) => id !== env.self)
    if (attack === 'twins') this.twinsPeers = shuffled(stream, others).slice(0, Math.ceil(others.length / 2))
    if (attack === 'late') this.revelation = new LateRevelation(env, others, pace, stream)

    this.callHandler(this.first, (first) => first.start())
    this.callHandler(this.twin, (twin) => twin.start())
  }

  receive(message: Message, from: NodeId): void {
    this.remember(message)

    const receiver = this.twinsPeers.includes(from) ? this.twin : this.first
    this.callHandler(receiver, (instance) => instance.receive(message, from))

    const isForBoth = this.parts.attack === 'late' && from !== this.parts.env.self
    if (isForBoth) this.callHandler(this.twin, (twin) => twin.receive(message, from))
  }

  timeout(timer: TimerName): void {
    if (this.revelation?.timeout(timer) === true) return

    if (timer.startsWith(twinTimerPrefix))
      this.callHandler(this.twin, (twin) => twin.timeout(timer.slice(twinTimerPrefix.length)))
    else this.callHandler(this.first, (first) => first.timeout(timer))
  }

  /**
   * Calls a handler of the instance, if the instance exists, and then delivers the twin's messages to itself.
   *
   * The instance does not know that its messages were tampered with, so its peers' responses can seem impossible to it
   * and fail an assertion. That is no bug of the protocol, and so it ends only this call, not the run.
   */
  private callHandler(instance: P | undefined, handler: (instance: P) => void): void {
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

    this.oldMessages.push(message)
    if (this.oldMessages.length > oldMessagesMax) this.oldMessages.splice(choose(stream, oldMessagesMax), 1)
  }

  /** Returns what the attack sends in place of an honest message: a list with one message, or with none. */
  private distort(message: Message, to: NodeId, isTwin: boolean): readonly [Message] | readonly [] {
    const { attack, stream, forge } = this.parts
    switch (attack) {
      case 'silent':
        return []
      case 'omit':
        return chance(stream, 0.5) ? [] : [message]
      case 'replay':
        // An old message is sent instead of the new one, not in addition. Each extra message would cause responses,
        // and the traffic would multiply without end.
        this.remember(message)
        return [chance(stream, 0.5) ? message : pick(stream, this.oldMessages)]
      case 'twins': {
        const isOwnPeer = this.twinsPeers.includes(to) === isTwin
        return isOwnPeer ? [message] : []
      }
      case 'late':
        if (!isTwin) return [message]
        this.revelation?.send(to, message)
        return []
      case 'forge':
        return [forge !== undefined && chance(stream, 0.5) ? forge(message) : message]
    }
  }

  /** Returns the environment of one instance. Its messages to other nodes pass through the attack. */
  private createEnvironment({ isTwin }: { isTwin: boolean }): ParticipantEnvironment<Message, Durable> & Responds {
    const { env } = this.parts
    const prefix = isTwin ? twinTimerPrefix : ''
    const send = (to: NodeId, message: Message): void => {
      if (to !== env.self) {
        for (const distorted of this.distort(message, to, isTwin)) env.sendAhead(to, distorted)
      } else if (isTwin) {
        this.twinInbox.push(message)
      } else {
        env.send(to, message)
      }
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
      // Clients get no response from a Byzantine node.
      respond: () => undefined,
      now: () => env.now(),
    }
  }
}
