import {
  assert,
  subprotocolEnvironment,
  subprotocolTimer,
  type Command,
  type Decides,
  type Environment,
  type NodeId,
  type Protocol,
  type TimerName,
} from '../../core/index.ts'
import type { DetectorMessage, FailureDetector } from '../failure-detectors/index.ts'
import type { Round, StrongMessage, Values } from './messages.ts'
import type { ChandraTouegOptions } from './options.ts'
import { initialStrongState, type StrongState } from './state.ts'

/** The effects that `StrongConsensus` needs from its host. */
export type StrongEnvironment = Environment<StrongMessage, never> & Decides

/** The host numbers decisions like the entries of a log. This protocol makes only one. */
const decisionIndex = 1

/**
 * Consensus among n nodes of which all but one may crash (Chandra and Toueg 1996, figure 5). It needs a strong (S) or
 * perfect (P) failure detector: one that eventually suspects all crashed nodes, and never suspects some correct one.
 *
 * It has three phases:
 *
 * 1. For n − 1 rounds, each node relays the proposals that it has newly learned. After that, every node knows all
 *    proposals that the never-suspected node knows.
 * 2. In round n, each node sends all proposals that it knows, and keeps only those that are in every message.
 * 3. That leaves the same proposals on every node, and each decides the first of them.
 *
 * For example, a, b and c each propose a value, and a crashes after sending its own only to b. In round 2, b relays it
 * to c. In round 3, b and c both send all three proposals, so both decide a's.
 *
 * `Values` is a set of proposals, keyed by the node that made each. A node's state has:
 *
 * - `round`: the current round, or 0 before the node has begun.
 * - `known`: all proposals that the node knows.
 * - `said[round]`: the `Values` that it has sent in that round.
 * - `heard[round][sender]`: the `Values` that it has received in that round, including its own.
 *
 * Messages may be lost. When the timer `again` fires, a node resends its message with the flag `again`, which asks the
 * receiver to resend its own.
 *
 * Crashed nodes must not restart. Agreement can be violated if the detector suspects every node at some point.
 */
export class StrongConsensus implements Protocol<StrongState, StrongMessage, never> {
  state: StrongState = initialStrongState()
  private readonly env: StrongEnvironment
  private readonly nodes: readonly NodeId[]
  private readonly others: readonly NodeId[]
  private readonly options: ChandraTouegOptions
  private readonly detector: FailureDetector

  constructor(env: StrongEnvironment, nodes: readonly NodeId[], options: ChandraTouegOptions) {
    this.env = env
    this.nodes = nodes
    this.others = nodes.filter((id) => id !== env.self)
    this.options = options

    // The detector runs inside this protocol. Its messages travel wrapped in ours, and its state is part of ours.
    this.detector = options.detector(
      subprotocolEnvironment<DetectorMessage, StrongMessage>(env, 'detector', (message) => ({
        type: 'detector',
        message,
      })),
      nodes,
      () => this.state.detection,
    )
  }

  /** Does nothing. The algorithm writes no records, because crashed nodes do not restart. */
  restore(): void {
    return undefined
  }

  start(): void {
    // The detector's incarnation is always 1, because nodes do not restart.
    this.detector.start(1)
  }

  /** Proposes a command. Returns false if the node has already started its first round. */
  propose(command: Command): boolean {
    if (this.state.round > 0) return false

    this.state.known = { [this.env.self]: command }
    this.beginRound(1, this.state.known)
    this.finishCompleteRounds()
    return true
  }

  receive(message: StrongMessage, from: NodeId): void {
    if (message.type === 'detector') this.detector.receive(message.message, from)
    else this.onValues(message, from)
    this.finishCompleteRounds()
  }

  timeout(timer: TimerName): void {
    // The only timer that is not the detector's is `again`, for retransmissions.
    const detectorTimer = subprotocolTimer('detector', timer)
    if (detectorTimer === undefined) {
      this.retransmit()
      return
    }

    this.detector.timeout(detectorTimer)
    this.finishCompleteRounds()
  }

  private onValues({ round, values, again }: Extract<StrongMessage, { type: 'values' }>, from: NodeId): void {
    this.recordValues(round, from, values)

    // In the paper every node proposes. Here a node that has not proposed yet adopts the first proposal in the message
    // as its own. If it has already begun, `propose` does nothing.
    const firstProposal = this.nodes.map((id) => values[id]).find((value) => value !== undefined)
    if (firstProposal !== undefined) this.propose(firstProposal)

    // A sender that retransmits is missing our message for that round.
    const sent = this.state.said[round]
    if (again && sent !== undefined) this.env.send(from, { type: 'values', round, values: sent, again: false })
  }

  private beginRound(round: Round, values: Values): void {
    const { state } = this
    state.round = round
    state.said = { ...state.said, [round]: values }
    this.recordValues(round, this.env.self, values)
    for (const id of this.others) this.env.send(id, { type: 'values', round, values, again: false })
    this.env.setTimer('again', this.options.againMin, this.options.againMax)
  }

  private recordValues(round: Round, from: NodeId, values: Values): void {
    const { state } = this
    const before = state.heard[round] ?? {}
    if (!(from in before)) state.heard = { ...state.heard, [round]: { ...before, [from]: values } }
  }

  /** Ends the round once every other node has either sent its values or is suspected. The next may be complete too. */
  private finishCompleteRounds(): void {
    while (this.state.round > 0 && this.state.decided === undefined && this.awaitedNodes().length === 0) this.endRound()
  }

  /** The nodes that have sent nothing in this round, and are not suspected. */
  private awaitedNodes(): readonly NodeId[] {
    const heard = this.state.heard[this.state.round] ?? {}
    return this.others.filter((id) => !(id in heard) && !this.detector.suspects(id))
  }

  private endRound(): void {
    const { state, nodes } = this
    const messages = Object.values(state.heard[state.round] ?? {})
    if (state.round === nodes.length) {
      this.decide(messages)
      return
    }

    // Collect the proposals that are new to us in this round.
    const learned: Record<NodeId, Command> = {}
    for (const id of nodes) {
      const proposal = messages.find((values) => values[id] !== undefined)?.[id]
      if (proposal !== undefined && state.known[id] === undefined) learned[id] = proposal
    }

    state.known = { ...state.known, ...learned }

    // Phase 1 relays only the new proposals. Phase 2, which is the last round, sends all known ones.
    const next = state.round + 1
    this.beginRound(next, next === nodes.length ? state.known : learned)
  }

  /** Phase 3: decides the first proposal, in node order, that all messages of the last round contain. */
  private decide(messages: readonly Values[]): void {
    const { state } = this
    const proposer = this.nodes.find((id) => messages.every((values) => values[id] !== undefined))
    const value = proposer === undefined ? undefined : state.known[proposer]
    // Such a proposal exists as long as the detector keeps its promise never to suspect some node ("weak accuracy").
    assert(value !== undefined, 'weak accuracy: all processes know the values of a process that is never suspected')

    state.decided = value
    this.env.clearTimer('again')
    this.env.decide(decisionIndex, state.round, value)
  }

  /** Sends this round's values again to the nodes that we are waiting for, and asks for theirs. */
  private retransmit(): void {
    const { round, said } = this.state
    for (const id of this.awaitedNodes())
      this.env.send(id, { type: 'values', round, values: said[round] ?? {}, again: true })
    this.env.setTimer('again', this.options.againMin, this.options.againMax)
  }
}
