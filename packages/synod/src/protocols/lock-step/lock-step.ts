import {
  crc32,
  encodeUtf8,
  present,
  type Clocked,
  type Command,
  type Decides,
  type Environment,
  type Milliseconds,
  type NodeId,
  type Protocol,
} from '../../core/index.ts'
import type { Joined, LockStepMessage, Said } from './messages.ts'
import { initialState, type LockStepState } from './state.ts'
import type { Synchronous, Value } from './synchronous.ts'
import { roundLength, type Timing } from './timing.ts'

/** The effects that `LockStep` needs from its host. Algorithms that sign messages also need `Signs`. */
export type LockStepEnvironment<Message> = Environment<LockStepMessage<Message>, Joined> & Decides & Clocked

/** Options for `LockStep`. */
export interface LockStepOptions extends Timing {
  /** A name that distinguishes this agreement from all others among the same nodes. */
  readonly instance: string
}

/**
 * Runs a synchronous algorithm, using timers to end its rounds. Each instance reaches one agreement.
 *
 * At the start of a round, the node sends the algorithm's messages. It buffers those that arrive in `state.heard`, and
 * passes them to the algorithm when the round's timer fires. The algorithm's own state is `state.place`.
 *
 * `state.joined` and `state.round` tell how far the node has come:
 *
 * - Not joined: the agreement has not started here, and the round is 0.
 * - A round from 1 to `algorithm.rounds`: the node is taking part.
 * - One round more: the node has decided.
 * - Joined, but in round 0: the node has dropped out, because it was restarted or its timer was late.
 */
export class LockStep<State, Message> implements Protocol<
  LockStepState<State, Message>,
  LockStepMessage<Message>,
  Joined
> {
  state: LockStepState<State, Message> = initialState()
  private readonly env: LockStepEnvironment<Message>
  private readonly nodes: readonly NodeId[]
  private readonly algorithm: Synchronous<State, Message>
  private readonly options: LockStepOptions
  private readonly roundDuration: Milliseconds

  /** `nodes` lists all nodes, including this one. */
  constructor(
    env: LockStepEnvironment<Message>,
    nodes: readonly NodeId[],
    algorithm: Synchronous<State, Message>,
    options: LockStepOptions,
  ) {
    this.env = env
    this.nodes = nodes
    this.algorithm = algorithm
    this.options = options
    this.roundDuration = roundLength(options, algorithm.rounds)
  }

  restore({ instance, decision }: Joined): void {
    const { state } = this
    if (instance !== this.options.instance) return
    state.joined = true

    // A node writes one record when it joins, and a second one with its decision.
    if (decision === undefined) return

    state.round = this.algorithm.rounds + 1
    // If the node decided on the default value, the record has null and the state has undefined.
    state.decision = decision ?? undefined
  }

  /**
   * Reports the decision again if the node had one before a restart. A node that was restarted during the rounds has
   * missed messages and forgotten what it sent, so it stays silent and never decides.
   */
  start(): void {
    if (this.state.round > this.algorithm.rounds) this.reportDecision()
  }

  /**
   * Starts the agreement on this node and, through messages, on all others. Only the designated sender's value is used,
   * but any other node may start once it has waited long enough for the sender. Returns false if the agreement has
   * already started, in which case the value is not used.
   */
  propose(value: Value): boolean {
    if (this.state.joined) return false
    this.begin(value)
    return true
  }

  receive(message: LockStepMessage<Message>, from: NodeId): void {
    if (message.instance !== this.options.instance) return
    if (!this.state.joined) this.begin(undefined)
    // `said` carries a message of the algorithm. The other type, `begin`, only makes the receiver join.
    if (message.type === 'said') this.buffer(message, from)
  }

  /** Ends the current round. */
  timeout(): void {
    const { state, algorithm, env, options } = this
    const { round } = state

    // The rounds are only long enough for messages that are at most `delayMax` late. If our timer alone is later than
    // that, we can no longer keep to them. Withdraw: the others tolerate a silent node.
    if (env.now() - this.endOf(round) > options.delayMax) {
      this.withdraw()
      return
    }

    const incoming = state.heard.filter((received) => received.round === round)
    const algorithmState = present(state.place, 'a participating node has an algorithm state')
    state.place = algorithm.receive(algorithmState, round, incoming)
    state.heard = state.heard.filter((received) => received.round > round)

    state.round = round + 1
    if (round < algorithm.rounds) {
      this.sendRound()
      return
    }

    // That was the last round.
    state.decision = algorithm.decision(state.place)
    env.persist({ type: 'joined', instance: options.instance, decision: state.decision ?? null })
    this.reportDecision()
  }

  private reportDecision(): void {
    const { decision } = this.state
    // Hosts expect a log entry. The only decision is the first entry, and the number of rounds stands in for its term.
    const index = 1
    const term = this.algorithm.rounds
    const command = decision === undefined ? undefined : commandOf(decision)
    this.env.decide(index, term, command)
  }

  /** Joins the agreement, and starts round 1. `value` is this node's proposal, or undefined if it has made none. */
  private begin(value: Value | undefined): void {
    const { state, env, options } = this
    const { instance } = options
    Object.assign(state, { joined: true, round: 1, began: env.now(), place: this.algorithm.initial(value) })
    env.persist({ type: 'joined', instance })

    for (const id of this.nodes) if (id !== env.self) env.send(id, { type: 'begin', instance })
    this.sendRound()
  }

  private sendRound(): void {
    const { state, env, algorithm, options } = this
    const { round } = state
    const outgoing = algorithm.send(present(state.place, 'a participating node has an algorithm state'), round)
    for (const { to, message } of outgoing) env.send(to, { type: 'said', instance: options.instance, round, message })

    const timeLeft = Math.max(0, this.endOf(round) - env.now())
    // A timer takes the lower and the upper bound of a random delay. Equal bounds make the delay exact.
    env.setTimer('round', timeLeft, timeLeft)
  }

  /**
   * Keeps a message until its round ends, even if that round has not begun here. A message for a round that has ended
   * is dropped, because this node could no longer forward its content in time.
   */
  private buffer({ round, message }: Said<Message>, from: NodeId): void {
    const { state, algorithm } = this
    // Round 0 means that this node is not taking part.
    if (state.round === 0 || round < state.round || round > algorithm.rounds) return

    // Keep no more messages than an honest node sends, so that a faulty one cannot fill the buffer.
    const fromSender = state.heard.filter((received) => received.round === round && received.from === from)
    if (fromSender.length < algorithm.mostMessages(round)) state.heard.push({ round, from, message })
  }

  /** Stops taking part for good. `state.joined` stays set, so no message makes the node begin again. */
  private withdraw(): void {
    Object.assign(this.state, { round: 0, place: undefined, heard: [] })
  }

  /** The end of a round on this node's clock. */
  private endOf(round: number): Milliseconds {
    return this.state.began + round * this.roundDuration
  }
}

/** Wraps a value in the form in which hosts take decisions. No client has proposed it, so it has no origin. */
function commandOf(value: Value): Command {
  const bytes = encodeUtf8(value)
  return { origin: '', sequence: 0, checksum: crc32(bytes), bytes }
}
