import { assert, AssertionFailed, messageOf, notPromise, overlay } from '../../../core/index.ts'
import type { NodeId, Protocol, TimerName } from '../../../core/index.ts'
import { copy } from '../../../explorer/index.ts'
import { callInput, checkRequestId } from '../../../simulator/index.ts'
import type { Input, ParticipantEnvironment, Responds } from '../../../simulator/index.ts'
import type { Guard } from './guard.ts'
import { checkPlain, NotExplorable, otherFields } from './plain-state.ts'

type UserProtocol = Protocol<unknown, unknown, unknown>
type UserEnvironment = ParticipantEnvironment<unknown, unknown> & Responds

/** A node's environment, with the extra methods through which the wrapper adds to the history of the run. */
export interface HostEnvironment extends UserEnvironment {
  /** Records that the node has started or restarted. */
  started(): void
  /** Records that a client has given the node an input, and whether the node accepted it. */
  asked(input: Input, isAccepted: boolean): void
}

/**
 * A protocol draws a random integer below n with `env.choose(n)`. Up to this n, the search tries every result. A larger
 * n is usually a random delay, and trying each of its values would multiply the states.
 */
export const choicesMax = 8

/** A node that sends itself more messages than this in one event is taken to be in an endless loop. */
const ownMessagesMax = 10_000

interface HostParts {
  /** Creates the user's protocol. */
  readonly make: (env: UserEnvironment) => UserProtocol
  /** The number of client inputs in the search, which limits the request IDs that a response may have. */
  readonly inputCount: number
  /**
   * Whether each disk sync is a separate event. If not, a node receives its own messages at once, as it does in
   * production.
   */
  readonly lateDisk: boolean
  /**
   * Called when a `choose` has more than `choicesMax` alternatives, of which only the first and the last are explored.
   */
  readonly onLargeChoice: () => void
  readonly guard: Guard
}

/**
 * Wraps one node of a user's protocol for `synod explore FILE`. It reports starts, inputs and responses to the run's
 * history. The model checker saves and restores only `state`, as plain data, so this class throws `NotExplorable` if
 * the protocol keeps anything elsewhere or in another form.
 */
export class HostedProtocol implements UserProtocol {
  private readonly env: HostEnvironment
  private readonly protocol: UserProtocol
  private readonly guard: Guard
  /**
   * The current handler's responses to clients. They are held back until the handler has finished. A handler may
   * respond to the very request that it is handling, and the history must show that request first.
   */
  private responses: (readonly [id: number, result: unknown])[] = []
  /** The messages that the current handler has sent to its own node. */
  private messagesToSelf: unknown[] = []
  /** Whether the current handler has sent any message. */
  private hasSent = false

  constructor(env: HostEnvironment, parts: HostParts) {
    this.env = env
    this.guard = parts.guard
    this.protocol = this.guard('`make`', () => parts.make(this.userEnvironment(parts)))
    checkPlain(this.state, 'state')
  }

  /** The protocol gets an environment in which some methods are replaced, to check or to intercept what it does. */
  private userEnvironment({ inputCount, lateDisk, onLargeChoice }: HostParts): UserEnvironment {
    const { env } = this
    // Here and below, `checkPlain` throws `NotExplorable` for a Map or other data that is not plain.
    const interceptSend = (method: 'send' | 'sendAhead', to: NodeId, message: unknown, deferrable = false): void => {
      checkPlain(message, 'message')
      this.hasSent = true
      if (to === env.self && !lateDisk) this.messagesToSelf.push(copy(message))
      else env[method](to, copy(message), deferrable)
    }

    const replacedMethods: Pick<UserEnvironment, 'send' | 'sendAhead' | 'persist' | 'respond' | 'choose' | 'now'> = {
      send: (to, message, deferrable?: boolean) => interceptSend('send', to, message, deferrable),
      sendAhead: (to, message, deferrable?: boolean) => interceptSend('sendAhead', to, message, deferrable),
      persist: (record) => {
        checkPlain(record, 'record')
        env.persist(record)
      },
      respond: (id, result) => {
        checkRequestId(id, inputCount)
        const resultAsJson: unknown = JSON.parse(JSON.stringify(result ?? null))
        this.responses.push([id, resultAsJson])
      },
      choose: (alternatives) => {
        if (alternatives <= choicesMax) return env.choose(alternatives)
        onLargeChoice()
        // Either the first or the last alternative.
        return env.choose(2) * (alternatives - 1)
      },
      now: () => {
        throw new NotExplorable('it calls env.now(), but the model checker has no clock. Use a timer instead')
      },
    }

    return overlay(env, replacedMethods)
  }

  get state(): unknown {
    return this.protocol.state
  }

  set state(state: unknown) {
    this.protocol.state = state
  }

  restore(record: unknown): void {
    this.handle('restore', () => this.protocol.restore(record))
  }

  start(): void {
    this.env.started()
    this.handle('start', () => this.protocol.start())
  }

  receive(message: unknown, from: NodeId): void {
    this.handle('receive', () => this.protocol.receive(copy(message), from))
  }

  timeout(timer: TimerName): void {
    this.handle('timeout', () => this.protocol.timeout(timer))
  }

  /**
   * Gives the node a client's input. The search uses each input only once, and reporting the input uses it up. So if
   * the node rejects the input without any effect, nothing is reported, and another node can still get that input.
   */
  ask(input: Input): void {
    this.handle(input.method, () => {
      const before = JSON.stringify(this.state)
      const isAccepted = callInput(this.protocol, copy(input))
      const hasEffect = isAccepted || this.hasSent || JSON.stringify(this.state) !== before
      if (hasEffect) this.env.asked(input, isAccepted)
    })
  }

  /** Runs a handler, delivers the node's messages to itself, and checks that all changes are in `state`. */
  private handle(name: string, handler: () => void): void {
    this.responses = []
    this.messagesToSelf = []
    this.hasSent = false

    // The protocol's fields other than `state`, with each object or collection reduced to its number of items.
    const fieldsBefore = otherFields(this.protocol)
    try {
      // `notPromise` throws if the user has made the handler async.
      notPromise(this.guardHandler(name, handler), 'the handler', name)
      this.deliverMessagesToSelf()
    } catch (error) {
      if (error instanceof NotExplorable || error instanceof AssertionFailed) throw error
      // As in the simulator, any exception in a handler is a violation.
      throw new AssertionFailed(messageOf(error))
    }

    for (const [field, value] of otherFields(this.protocol)) {
      if (!Object.is(fieldsBefore.get(field), value))
        throw new NotExplorable(`${name} changes the field \`${field}\`. Keep all mutable data in \`state\``)
    }
    checkPlain(this.state, 'state')

    for (const response of this.responses) this.env.respond(...response)
  }

  private deliverMessagesToSelf(): void {
    // A message that is handled here may append further ones, which this loop then also visits.
    for (const [count, message] of this.messagesToSelf.entries()) {
      assert(count < ownMessagesMax, 'it sends messages to itself without end')
      this.guardHandler('receive', () => this.protocol.receive(message, this.env.self))
    }
  }

  private guardHandler(name: string, handler: () => void): unknown {
    return this.guard(`the handler \`${name}\` of node ${this.env.self}`, handler)
  }
}
