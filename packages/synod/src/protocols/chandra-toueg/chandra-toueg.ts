import {
  majority,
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
import type { Durable, Message, Round } from './messages.ts'
import type { ChandraTouegOptions } from './options.ts'
import { ReliableBroadcast, type BroadcastMessage } from './reliable-broadcast.ts'
import { initialChandraTouegState, type ChandraTouegState, type Estimate } from './state.ts'

/** The effects that `ChandraToueg` needs from its host. */
export type ChandraTouegEnvironment = Environment<Message, Durable> & Decides

type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>

/** The host numbers decisions like the entries of a log. This protocol makes only one. */
const decisionIndex = 1

/**
 * Consensus among n nodes of which fewer than half crash (Chandra and Toueg 1996, figure 6). It needs a failure
 * detector of class ◊S: one that eventually suspects all crashed nodes, and eventually stops suspecting some correct
 * one.
 *
 * A node's _estimate_ is the value that it would decide, and its _timestamp_ is the round in which it adopted that
 * value. The nodes take turns to coordinate a round, which has four phases:
 *
 * 1. Each node sends its estimate to the coordinator.
 * 2. The coordinator waits for a majority of them, and proposes the one with the highest timestamp.
 * 3. Each node adopts the proposal and sends an ack. If it suspects the coordinator, it sends a nack and moves on.
 * 4. Once a majority has adopted the proposal, the coordinator broadcasts it as the decision.
 *
 * Wrong suspicions cost rounds, but never violate agreement. Rounds count from 1, so round 0 means that the node has
 * not begun.
 *
 * The paper assumes reliable links, but ours may lose messages. So a waiting node periodically resends its last message
 * with the flag `again`, and the receiver responds with whatever the sender seems to have missed:
 *
 *     Sender        Waits for      Sends again   Response
 *     any node      the proposal   `estimate`    `proposal`, if there is one yet
 *     any node      the decision   `ack`         none while the round goes on
 *     coordinator   estimates      `round`       `estimate`
 *     coordinator   acks           `proposal`    `ack`
 *
 * A receiver that has already decided responds with `decision` instead, and one in a later round with `round`.
 */
export class ChandraToueg implements Protocol<ChandraTouegState, Message, Durable> {
  state: ChandraTouegState = initialChandraTouegState()
  private readonly env: ChandraTouegEnvironment
  private readonly nodes: readonly NodeId[]
  private readonly options: ChandraTouegOptions
  private readonly detector: FailureDetector
  private readonly reliableBroadcast: ReliableBroadcast

  /** `nodes` lists all nodes, in the same order on each of them. */
  constructor(env: ChandraTouegEnvironment, nodes: readonly NodeId[], options: ChandraTouegOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options

    // The detector and the broadcast run inside this protocol. Their messages travel wrapped in ours, their timers get
    // a prefix, and their state is part of ours.
    this.detector = options.detector(
      subprotocolEnvironment<DetectorMessage, Message>(env, 'detector', (message) => ({ type: 'detector', message })),
      nodes,
      () => this.state.detection,
    )
    this.reliableBroadcast = new ReliableBroadcast(
      subprotocolEnvironment<BroadcastMessage, Message>(env, 'broadcast', (message) => ({
        type: 'broadcast',
        message,
      })),
      nodes,
      (value) => this.decide(value),
      () => this.state.broadcast,
    )
  }

  // Events

  restore(record: Durable): void {
    const { state } = this
    switch (record.type) {
      // The node has started. Its incarnation counts its starts, for the failure detector.
      case 'life':
        state.incarnation = record.incarnation
        return
      // Where the node stands. This is written whenever it enters a round or adopts a proposal.
      case 'stand':
        Object.assign(state, { round: record.round, estimate: record.estimate, timestamp: record.timestamp })
        return
      case 'decided':
        state.decided = record.value
    }
  }

  /** Starts the node. After a restart it has forgotten what it sent in its last round, so it joins the next one. */
  start(): void {
    const { state } = this
    state.incarnation++
    this.env.persist({ type: 'life', incarnation: state.incarnation })
    this.detector.start(state.incarnation)

    if (state.decided !== undefined) this.env.decide(decisionIndex, state.round, state.decided)
    else if (state.round > 0) this.enterRound(this.nextRound())
  }

  /** Proposes a command. Returns false if the node already has an estimate or has decided. */
  propose(command: Command): boolean {
    const { state } = this
    if (state.decided !== undefined || state.estimate !== undefined) return false

    // Another node's message may already have drawn us into a round, where we could only send an empty estimate. In
    // that case we stay in the round, and send the real one.
    state.estimate = command
    if (state.round === 0) this.enterRound(this.nextRound())
    else this.sendEstimate()
    return true
  }

  receive(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'detector':
        this.detector.receive(message.message, from)
        this.leaveRoundIfSuspected()
        return
      case 'broadcast':
        return this.reliableBroadcast.receive(message.message)
      case 'decision':
        return this.decide(message.value)
      case 'estimate':
      case 'proposal':
      case 'ack':
      case 'nack':
      case 'round':
        return this.onRoundMessage(message, from)
    }
  }

  timeout(timer: TimerName): void {
    // The only timer that is not the detector's is `again`, for retransmissions.
    const detectorTimer = subprotocolTimer('detector', timer)
    if (detectorTimer === undefined) {
      this.retransmit()
      return
    }

    this.detector.timeout(detectorTimer)
    this.leaveRoundIfSuspected()
  }

  // Rounds

  private coordinator(round: Round): NodeId {
    return this.nodes[round % this.nodes.length] ?? ''
  }

  private get isCoordinator(): boolean {
    return this.state.round > 0 && this.coordinator(this.state.round) === this.env.self
  }

  /** The next round whose coordinator is not suspected. A node never suspects itself, so the search ends. */
  private nextRound(): Round {
    let round = this.state.round + 1
    while (this.detector.suspects(this.coordinator(round))) round++
    return round
  }

  /** Phase 1. The round is made durable before it is used, so the node never returns to an earlier one. */
  private enterRound(round: Round): void {
    Object.assign(this.state, { round, acknowledged: false, estimates: {}, proposal: undefined, answers: {} })
    this.persistRound()
    this.sendEstimate()
    this.env.setTimer('again', this.options.againMin, this.options.againMax)
  }

  private persistRound(): void {
    const { round, estimate, timestamp } = this.state
    this.env.persist({ type: 'stand', round, estimate, timestamp })
  }

  /** Sends our estimate to the round's coordinator. `again` is true for a retransmission. */
  private sendEstimate(again = false): void {
    const { round, estimate, timestamp } = this.state
    this.env.send(this.coordinator(round), { type: 'estimate', round, estimate, timestamp, again })
  }

  /** Handles a message that belongs to a round. */
  private onRoundMessage(
    message: Exclude<Message, { type: 'detector' | 'broadcast' | 'decision' }>,
    from: NodeId,
  ): void {
    const { state } = this
    const { round, again } = message

    // The sender is behind if we have decided, or are in a later round. Once it retransmits, we tell it so.
    if (state.decided !== undefined) {
      if (again) this.env.send(from, { type: 'decision', value: state.decided })
      return
    }
    if (round < state.round) {
      if (again) this.env.send(from, { type: 'round', round: state.round, again: false })
      return
    }

    // If we are the one behind, skip to the sender's round, as if we had suspected the coordinators in between.
    const isNewRound = round > state.round
    if (isNewRound) this.enterRound(round)

    switch (message.type) {
      case 'estimate':
        return this.onEstimate(message, from)
      case 'proposal':
        return this.onProposal(message, from)
      case 'ack':
      case 'nack':
        return this.onAnswer(message, from)
      case 'round':
        // This message tells us the sender's round, which we have joined by now. If `again` is set, the sender is the
        // coordinator, and has not heard from us. We send our estimate, unless `enterRound` has just done so, or we are
        // past that phase.
        if (again && !isNewRound && !state.acknowledged) this.sendEstimate()
    }
  }

  /** Phase 2: picks the estimate with the highest timestamp among a majority, even if another is more common. */
  private onEstimate({ estimate, timestamp, again, round }: MessageOf<'estimate'>, from: NodeId): void {
    const { state } = this
    if (state.proposal !== undefined) {
      // We have already proposed. A node that repeats its estimate has missed the proposal.
      if (again) this.env.send(from, { type: 'proposal', round, value: state.proposal, again: false })
      return
    }

    state.estimates = { ...state.estimates, [from]: { estimate, timestamp } }
    if (Object.keys(state.estimates).length < this.quorum) return

    const received = this.nodes.flatMap((id) => state.estimates[id] ?? [])
    const value = newest(received)
    // Unlike in the paper, a node may take part without a value of its own. If all estimates are empty, wait for more.
    if (value === undefined) return

    state.proposal = value
    for (const id of this.nodes) this.env.send(id, { type: 'proposal', round, value, again: false })
  }

  /** Phase 3: adopts the value durably before acknowledging it. */
  private onProposal({ round, value }: MessageOf<'proposal'>, from: NodeId): void {
    const { state } = this
    if (!state.acknowledged) {
      Object.assign(state, { estimate: value, timestamp: round, acknowledged: true })
      this.persistRound()
    }
    this.env.send(from, { type: 'ack', round, again: false })
  }

  /**
   * Moves on if the coordinator is suspected, with a nack unless we have already acknowledged its proposal (phase 3).
   */
  private leaveRoundIfSuspected(): void {
    const { round, decided, acknowledged } = this.state
    const coordinator = this.coordinator(round)
    const isInRound = round > 0 && decided === undefined
    if (!isInRound || !this.detector.suspects(coordinator)) return

    if (!acknowledged) this.env.send(coordinator, { type: 'nack', round, again: false })
    this.enterRound(this.nextRound())
  }

  /**
   * Phase 4: the coordinator waits for answers (acks or nacks) from a majority, including itself. If all are acks, it
   * broadcasts the decision, and decides when the broadcast delivers the value to it. Otherwise the round has failed.
   */
  private onAnswer({ type }: MessageOf<'ack' | 'nack'>, from: NodeId): void {
    const { state } = this
    // A nack can arrive before we have proposed anything. Only answers to our proposal count.
    if (state.proposal === undefined) return

    state.answers = { ...state.answers, [from]: type === 'ack' }
    const answers = Object.values(state.answers)
    if (answers.length < this.quorum) return

    if (answers.every((isAck) => isAck)) this.reliableBroadcast.broadcast(state.proposal)
    else this.enterRound(this.nextRound())
  }

  /** The number of estimates or answers that the coordinator waits for. */
  protected get quorum(): number {
    return majority(this.nodes.length)
  }

  /** Stores and reports the decision. From then on, the node only responds to retransmissions, with that decision. */
  private decide(value: Command): void {
    const { state } = this
    if (state.decided !== undefined) return

    state.decided = value
    this.env.persist({ type: 'decided', value })
    this.env.clearTimer('again')
    this.env.decide(decisionIndex, state.round, value)
  }

  /** Links may lose messages, so a waiting node resends the message that got no response. */
  private retransmit(): void {
    const { state, env } = this
    const { round, proposal } = state
    if (!this.isCoordinator) {
      // We are waiting for the coordinator's decision if we have acknowledged, and otherwise for its proposal.
      const again = true
      if (state.acknowledged) env.send(this.coordinator(round), { type: 'ack', round, again })
      else this.sendEstimate(again)
    } else if (proposal === undefined) {
      // We are the coordinator, and are waiting for estimates.
      for (const id of this.silentNodes(state.estimates)) env.send(id, { type: 'round', round, again: true })
    } else {
      // We are the coordinator, and are waiting for acks.
      for (const id of this.silentNodes(state.answers))
        env.send(id, { type: 'proposal', round, value: proposal, again: true })
    }
    env.setTimer('again', this.options.againMin, this.options.againMax)
  }

  /** The other nodes that have no entry in `received`. */
  private silentNodes(received: Readonly<Record<NodeId, unknown>>): readonly NodeId[] {
    return this.nodes.filter((id) => id !== this.env.self && !(id in received))
  }
}

/**
 * The value of the estimate with the highest timestamp, or undefined if all are empty. Ties do not matter: estimates
 * that were adopted in the same round have the same value, and if the highest timestamp is 0, any value is safe.
 */
function newest(estimates: readonly Estimate[]): Command | undefined {
  let chosen: Estimate = { estimate: undefined, timestamp: 0 }
  for (const candidate of estimates) {
    if (candidate.estimate === undefined) continue
    if (chosen.estimate === undefined || candidate.timestamp > chosen.timestamp) chosen = candidate
  }
  return chosen.estimate
}
