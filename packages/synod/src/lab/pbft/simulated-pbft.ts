import { overlay, type Command, type Milliseconds, type NodeId, type TimerName } from '../../core/index.ts'
import {
  Pbft,
  type Content,
  type Message,
  type PbftEnvironment,
  type PbftOptions,
  type PbftState,
  type Proposal,
} from '../../protocols/pbft/index.ts'
import { agreedTo, distorted, type Attack } from './attacks.ts'
import type { Attacker } from './forgery/attacker.ts'
import { Twin } from './twins.ts'

/**
 * An honest replica for simulated runs: the production class, with a callback that runs just before it starts. The
 * replica's observer uses that to see the recovered state.
 */
export class StartedPbft extends Pbft {
  private readonly onStart: (pbft: Pbft) => void

  constructor(env: PbftEnvironment, options: PbftOptions, onStart: (pbft: Pbft) => void) {
    super(env, options)
    this.onStart = onStart
  }

  override start(): void {
    this.onStart(this)
    super.start()
  }
}

/** The number of received messages that the `replay` attack keeps. */
const receivedMax = 100
/** The number of votes that the `equivocate` attack remembers having responded to. */
const answeredMax = 1000
/** The timer at which the `slow` attack sends the messages that it has held back. */
const releaseTimer = 'liar'

/**
 * Returns the function with which a Byzantine replica sends. It distorts each message to a peer. A peer that the `twin`
 * talks to gets nothing.
 */
function distortingSender(
  attacker: Attacker,
  attack: Attack,
  twin: Twin | undefined,
): (to: NodeId, message: Message) => void {
  const { env } = attacker
  const send = (to: NodeId, message: Message): void => {
    // A bundle is several messages in one. The attacks work on single messages.
    if (message.type === 'bundle') {
      for (const bundled of message.messages) send(to, bundled)
    } else if (to === env.self) {
      env.send(to, message)
    } else if (twin?.speaksTo(to) !== true) {
      for (const altered of distorted(attacker, attack, to, message)) env.sendAhead(to, altered)
    }
  }
  return send
}

/** The messages that the `slow` attack holds back. The first one starts a timer, at which all are sent. */
class HeldMessages {
  private readonly env: PbftEnvironment
  private readonly held: { readonly to: NodeId; readonly message: Message }[] = []

  constructor(env: PbftEnvironment) {
    this.env = env
  }

  hold(delay: Milliseconds, to: NodeId, message: Message): void {
    this.held.push({ to, message })
    if (this.held.length === 1) this.env.setTimer(releaseTimer, delay, delay)
  }

  release(): void {
    for (const { to, message } of this.held.splice(0)) this.env.sendAhead(to, message)
  }
}

/** Gathers what the attacks work with. `currentState` returns the replica's state, and is called only on demand. */
function attackerOf(
  env: PbftEnvironment,
  options: PbftOptions,
  held: HeldMessages,
  currentState: () => PbftState,
): Attacker {
  return {
    env,
    get replicas() {
      return currentState().replicas
    },
    get lastExecuted() {
      return currentState().lastExecuted[env.self] ?? 0
    },
    options,
    received: [],
    later: (delay, to, message) => held.hold(delay, to, message),
  }
}

/**
 * A Byzantine replica for simulated runs. It follows the protocol internally, but passes each message that it sends
 * through `distorted`, which alters it according to the attack. It has only its own key, so it cannot sign for others.
 *
 * Four attacks need more than that:
 * - `slow` holds messages back, until a timer fires.
 * - `replay` keeps received messages, in order to send them again.
 * - `equivocate` agrees with every vote that it receives.
 * - `twins` runs a second instance with the same key, which talks to half of the peers.
 */
export class LyingPbft extends StartedPbft {
  private readonly attacker: Attacker
  private readonly attack: Attack
  /** The second instance of the `twins` attack. Undefined for the other attacks. */
  private readonly twin: Twin | undefined
  /** The latest votes to which the `equivocate` attack has responded. */
  private readonly answered: string[] = []
  private readonly held: HeldMessages

  constructor(env: PbftEnvironment, options: PbftOptions, onStart: (pbft: Pbft) => void, attack: Attack) {
    // `super` needs the distorting environment, and `this` cannot be used before that call. So the parts are built as
    // local variables first.
    const held = new HeldMessages(env)
    const attacker = attackerOf(env, options, held, () => this.state)
    const twin = attack === 'twins' ? new Twin(env, options) : undefined
    const sendDistorted = distortingSender(attacker, attack, twin)

    super(overlay(env, { send: sendDistorted, sendAhead: sendDistorted }), options, onStart)
    this.twin = twin
    this.attacker = attacker
    this.attack = attack
    this.held = held
  }

  /**
   * Submits a real command of this member, and returns false to reject it. A member's commands are executed only in
   * ascending order of their numbers. An attack may have forged a request with a very high number in this member's
   * name. Once that is executed, no command with a lower number can be.
   */
  protected override request(command: Command, content: Content): boolean {
    const isInOrder = command.sequence > (this.state.lastExecuted[command.origin] ?? 0)
    return isInOrder && super.request(command, content)
  }

  override start(): void {
    super.start()
    this.twin?.start(this)
  }

  override timeout(timer: TimerName): void {
    // The twin returns true if the timer was one of its own.
    if (this.twin?.timeout(timer) === true) return

    if (timer === releaseTimer) this.held.release()
    else super.timeout(timer)
  }

  /**
   * Remembers a peer's vote, and returns whether it is new. The `equivocate` attack responds only to new votes, because
   * two equivocators that responded to every vote would never stop.
   */
  private rememberIfNew({ view, sequence, digest }: Proposal, from: NodeId): boolean {
    const vote = `${from} ${view} ${sequence} ${digest}`
    if (from === this.attacker.env.self || this.answered.includes(vote)) return false

    this.answered.push(vote)
    if (this.answered.length > answeredMax) this.answered.shift()
    return true
  }

  override receive(message: Message, from: NodeId): void {
    if (message.type === 'bundle') {
      for (const bundled of message.messages) this.receive(bundled, from)
      return
    }

    const { env, received } = this.attacker
    if (this.attack === 'replay') {
      // When the list is full, a random message is dropped, so that some old ones remain.
      received.push(message)
      if (received.length > receivedMax) received.splice(env.choose(receivedMax), 1)
    }

    const isVote = message.type === 'prePrepare' || message.type === 'prepare' || message.type === 'commit'
    if (this.attack === 'equivocate' && isVote && this.rememberIfNew(message, from))
      for (const vote of agreedTo(this.attacker, message)) env.sendAhead(from, vote)

    if (this.twin?.speaksTo(from) === true) this.twin.receive(message, from)
    else super.receive(message, from)
  }
}
