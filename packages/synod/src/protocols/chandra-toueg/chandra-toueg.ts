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

/**
 * Consensus with a ◊S failure detector, for n > 2f (Chandra and Toueg 1996, figure 6). The coordinator rotates each
 * round. It collects estimates from a majority, proposes the newest, and decides once a majority has adopted it. A node
 * that suspects the coordinator moves to the next round. Wrong suspicions cost rounds, but never violate agreement.
 *
 * A node's "estimate" is the value that it would decide, and its "timestamp" is the round in which it adopted that
 * value. A message with `again` set is a retransmission, which always gets a response. Rounds count from 1, so round 0
 * means that the node has not begun. There is only one decision, which is reported with index 1.
 */
export class ChandraToueg implements Protocol<ChandraTouegState, Message, Durable> {
  state: ChandraTouegState = initialChandraTouegState()
  private readonly env: ChandraTouegEnvironment
  private readonly nodes: readonly NodeId[]
  private readonly options: ChandraTouegOptions
  private readonly detector: FailureDetector
  private readonly broadcast: ReliableBroadcast

  /** `nodes` lists all nodes, in the same order on each of them. */
  constructor(env: ChandraTouegEnvironment, nodes: readonly NodeId[], options: ChandraTouegOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.detector = options.detector(
      subprotocolEnvironment<DetectorMessage, Message>(env, 'detector', (message) => ({ type: 'detector', message })),
      nodes,
      () => this.state.detection,
    )
    this.broadcast = new ReliableBroadcast(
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
      // The node has entered a round, or adopted an estimate.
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

    if (state.decided !== undefined) this.env.decide(1, state.round, state.decided)
    else if (state.round > 0) this.enter(this.nextRound())
  }

  /** Proposes a command. Returns false if the node already has an estimate or has decided. */
  propose(command: Command): boolean {
    const { state } = this
    if (state.decided !== undefined || state.estimate !== undefined) return false

    state.estimate = command
    if (state.round === 0) this.enter(this.nextRound())
    else this.sendEstimate(false)
    return true
  }

  receive(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'detector':
        this.detector.receive(message.message, from)
        this.checkCoordinator()
        return
      case 'broadcast':
        return this.broadcast.receive(message.message)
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
    const detectorTimer = subprotocolTimer('detector', timer)
    if (detectorTimer === undefined) {
      this.retransmit()
      return
    }

    this.detector.timeout(detectorTimer)
    this.checkCoordinator()
  }

  // Rounds

  private coordinator(round: Round): NodeId {
    return this.nodes[round % this.nodes.length] ?? ''
  }

  private get isCoordinator(): boolean {
    return this.state.round > 0 && this.coordinator(this.state.round) === this.env.self
  }

  /** The next round whose coordinator is not suspected. At the latest, that is the round that this node coordinates. */
  private nextRound(): Round {
    let round = this.state.round + 1
    while (this.detector.suspects(this.coordinator(round))) round++
    return round
  }

  /** Phase 1. The round is made durable before it is used, so the node never returns to an earlier one. */
  private enter(round: Round): void {
    Object.assign(this.state, { round, acknowledged: false, estimates: {}, proposal: undefined, answers: {} })
    this.persistRound()
    this.sendEstimate(false)
    this.env.setTimer('again', this.options.againMin, this.options.againMax)
  }

  private persistRound(): void {
    const { round, estimate, timestamp } = this.state
    this.env.persist({ type: 'stand', round, estimate, timestamp })
  }

  /** Sends our estimate to the round's coordinator. `again` is true for a retransmission. */
  private sendEstimate(again: boolean): void {
    const { round, estimate, timestamp } = this.state
    this.env.send(this.coordinator(round), { type: 'estimate', round, estimate, timestamp, again })
  }

  /** A message from a later round moves the node to that round, as if it had suspected the coordinators in between. */
  private onRoundMessage(
    message: Exclude<Message, { type: 'detector' | 'broadcast' | 'decision' }>,
    from: NodeId,
  ): void {
    const { state } = this
    const { round, again } = message
    if (state.decided !== undefined) {
      if (again) this.env.send(from, { type: 'decision', value: state.decided })
      return
    }
    if (round < state.round) {
      if (again) this.env.send(from, { type: 'round', round: state.round, again: false })
      return
    }

    const isNew = round > state.round
    if (isNew) this.enter(round)

    switch (message.type) {
      case 'estimate':
        return this.onEstimate(message, from)
      case 'proposal':
        return this.onProposal(message, from)
      case 'ack':
      case 'nack':
        return this.onResponse(message, from)
      case 'round':
        // The coordinator still lacks our estimate. If we have only just entered its round, `enter` has sent it.
        if (again && !isNew && !state.acknowledged) this.sendEstimate(false)
    }
  }

  /** Phase 2: picks the estimate with the highest timestamp among a majority, even if another is more common. */
  private onEstimate({ estimate, timestamp, again, round }: MessageOf<'estimate'>, from: NodeId): void {
    const { state } = this
    if (state.proposal !== undefined) {
      if (again) this.env.send(from, { type: 'proposal', round, value: state.proposal, again: false })
      return
    }

    state.estimates = { ...state.estimates, [from]: { estimate, timestamp } }
    if (Object.keys(state.estimates).length < this.quorum) return

    const value = newest(this.nodes.flatMap((id) => state.estimates[id] ?? []))
    // Unlike in the paper, not every node proposes, so all of these estimates may be empty.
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
  private checkCoordinator(): void {
    const { round, decided, acknowledged } = this.state
    const coordinator = this.coordinator(round)
    if (round === 0 || decided !== undefined || !this.detector.suspects(coordinator)) return

    if (!acknowledged) this.env.send(coordinator, { type: 'nack', round, again: false })
    this.enter(this.nextRound())
  }

  /** Phase 4: the coordinator waits for responses from a majority, including itself, and decides if all are acks. */
  private onResponse({ type }: MessageOf<'ack' | 'nack'>, from: NodeId): void {
    const { state } = this
    if (state.proposal === undefined) return

    state.answers = { ...state.answers, [from]: type === 'ack' }
    const answers = Object.values(state.answers)
    if (answers.length < this.quorum) return

    if (answers.every((isAck) => isAck)) this.broadcast.broadcast(state.proposal)
    else this.enter(this.nextRound())
  }

  /** ⌈(n + 1)/2⌉. */
  protected get quorum(): number {
    return majority(this.nodes.length)
  }

  /** After deciding, the node only responds to requests with the decision. */
  private decide(value: Command): void {
    const { state } = this
    if (state.decided !== undefined) return

    state.decided = value
    this.env.persist({ type: 'decided', value })
    this.env.clearTimer('again')
    this.env.decide(1, state.round, value)
  }

  /** Links may lose messages, so a waiting node resends the message that got no response. */
  private retransmit(): void {
    const { state, env } = this
    const { round, proposal } = state
    if (!this.isCoordinator) {
      if (state.acknowledged) env.send(this.coordinator(round), { type: 'ack', round, again: true })
      else this.sendEstimate(true)
    } else if (proposal === undefined) {
      for (const id of this.silentNodes(state.estimates)) env.send(id, { type: 'round', round, again: true })
    } else {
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
 * The estimate with the highest timestamp. Ties have the same value, except at timestamp 0, where any value is safe.
 */
function newest(estimates: readonly Estimate[]): Command | undefined {
  let chosen: Estimate = { estimate: undefined, timestamp: 0 }
  for (const candidate of estimates) {
    if (candidate.estimate === undefined) continue
    if (chosen.estimate === undefined || candidate.timestamp > chosen.timestamp) chosen = candidate
  }
  return chosen.estimate
}
