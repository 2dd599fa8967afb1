import {
  assert,
  crc32,
  encodeUtf8,
  type Command,
  type Decides,
  type Environment,
  type NodeId,
} from '../../core/index.ts'
import type { Protocol } from '../../core/index.ts'
import type { Bit, Choice, Decided, Durable, Exchange, Message, Missing, Vote } from './messages.ts'
import { exchanges } from './messages.ts'
import { commonCoin, thresholdsOf, type BenOrOptions, type Thresholds } from './options.ts'
import { fold, hasStopped, receivedVotes, initialState, votesOf, type BenOrState } from './state.ts'

/** The effects that `BenOr` needs from its host: messages, timers, storage and the `decide` callback. */
export type BenOrEnvironment = Environment<Message, Durable> & Decides

/**
 * How many rounds ahead votes are stored. The limit keeps a faulty node from exhausting memory. A node that is further
 * behind requests the votes again.
 */
export const roundsKeptAhead = 64

/** The host numbers decisions like the entries of a log. This protocol makes only one. */
const decisionIndex = 1

/**
 * A node that runs Ben-Or's randomized binary consensus among n nodes, of which f may be faulty.
 *
 * A round consists of "exchanges". In each, a node sends a vote to all nodes, and waits for n − f votes:
 * 1. Report: the node's current value.
 * 2. Proposal: the value that a majority has reported, or `?` if there is none.
 * 3. Confirmation, only if the coin's option `confirmed` is set: the value that a majority has proposed, or `?`.
 *
 * After the last exchange, the node decides a value, adopts one, or tosses a coin (`endRound`). The number of votes
 * that each of these needs, including the "majority" above, depends on the fault model, and is in `thresholds`. For
 * example, with n = 5, f = 2 and crash faults, a node waits for three proposals:
 *
 *     1 1 1   It decides 1.
 *     1 ? ?   It adopts 1, and reports that in the next round.
 *     ? ? ?   It tosses a coin for its next report.
 *
 * A node that decides sends an _announcement_, such as "decided 1 in round 4". The others count that as its vote for 1
 * in every round after 4, so it can normally stop voting. With Byzantine faults, they may still need its votes up to
 * round 4. It then keeps voting for a while, which is called _helping_ (`helpOrStop`).
 *
 * The node's own votes are in `state.said`, whose index is the round minus 1. The votes that it has received are in
 * `state.heard`, and the announcements in `state.deciders`. Rounds count from 1, so round 0 means that the node has no
 * input yet. `fold` applies one of the node's own votes, or its decision, to the state.
 */
export class BenOr implements Protocol<BenOrState, Message, Durable> {
  state: BenOrState = initialState()
  private readonly env: BenOrEnvironment
  private readonly nodes: readonly NodeId[]
  private readonly options: BenOrOptions
  private readonly thresholds: Thresholds

  /** `nodes` lists all nodes, including this one. Throws `AssertionFailed` if they cannot tolerate `options.f`. */
  constructor(env: BenOrEnvironment, nodes: readonly NodeId[], options: BenOrOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.thresholds = thresholdsOf(options, nodes.length)
  }

  /** Replays one stored vote or decision after a restart. */
  restore(record: Durable): void {
    fold(this.state, record)
  }

  /** Continues from the restored state. Received votes are not stored, so an active node requests them again. */
  start(): void {
    const { decided, round } = this.state
    if (decided !== undefined) {
      this.env.decide(decisionIndex, decided.round, commandOf(decided.value))
      this.helpOrStop(decided)
    }

    if (round > 0 && !hasStopped(this.state)) this.requestVotes()
  }

  /** Sets this node's input for round 1. Only the first call has an effect. */
  propose(value: Bit): void {
    if (this.state.round > 0 || this.state.decided !== undefined) return

    this.vote('report', 1, value)
    this.advance()
  }

  receive(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'missing':
        return this.resendVotes(message, from)
      case 'decided':
        return this.onDecided(message, from)
      case 'report':
      case 'proposal':
      case 'confirmation':
        return this.onVote(message, from)
    }
  }

  /** Requests this round's votes again, in case a message was lost. */
  timeout(): void {
    if (!hasStopped(this.state)) this.requestVotes()
  }

  /** Stores votes for later rounds too. Each node has one vote per exchange and round. */
  private onVote({ type, round, value }: Vote, from: NodeId): void {
    const { state } = this
    const isPastRound = round < state.round
    const isTooFarAhead = round > state.round + roundsKeptAhead
    if (hasStopped(state) || isPastRound || isTooFarAhead) return

    const votes = receivedVotes(state, round)[type]
    if (from in votes) return
    votes[from] = value
    this.advance()
  }

  /** Handles another node's announcement of its decision. */
  private onDecided(message: Decided, from: NodeId): void {
    const { state } = this
    if (hasStopped(state) || from in state.deciders) return
    state.deciders[from] = message

    if (state.decided === undefined) this.decideIfAnnounced(message.value)
    else this.helpOrStop(state.decided)

    // The announcement also counts as its sender's vote in later rounds, which may complete an exchange.
    this.advance()
  }

  /**
   * Decides a value that enough others have announced. With crash faults, one announcement is enough. With Byzantine
   * faults, f + 1 must agree, so that one of them is honest.
   */
  private decideIfAnnounced(value: Bit): void {
    const { options } = this
    const agreeing = this.announcementsOf(value)
    const needed = options.faults === 'crash' ? 1 : options.f + 1
    if (agreeing.length < needed) return

    // Our own announcement must name a round by which an honest node had really decided. If the announcements name the
    // rounds 1 and 4, either may be a faulty node's. Only 4 is right in both cases, so we take the latest.
    const latestRound = Math.max(...agreeing.map(({ round }) => round))
    this.decide(latestRound, value)
  }

  /** The announcements from other nodes that they have decided this value. */
  private announcementsOf(value: Bit): readonly Decided[] {
    return Object.values(this.state.deciders).filter((announcement) => announcement.value === value)
  }

  /** Advances as long as there are enough votes. Votes for later rounds may have arrived early. */
  private advance(): void {
    const { state, thresholds } = this
    while (state.round > 0 && !hasStopped(state)) {
      // `waitsFor` is the exchange in which this node has voted last, and `enough` is n − f.
      const votes = votesOf(state, state.waitsFor)
      if (votes.length < thresholds.enough) return

      this.endExchange(state.waitsFor, votes)

      // A helping node may just have cast the last vote that the others need from it.
      if (state.isHelping === true && state.decided !== undefined) this.helpOrStop(state.decided)
    }
  }

  /** Casts the vote of the next exchange, or ends the round after the last one. */
  private endExchange(exchange: Exchange, votes: readonly Choice[]): void {
    const next = exchanges[exchanges.indexOf(exchange) + 1]
    const wasLast = next === undefined || (next === 'confirmation' && !this.confirms)
    if (wasLast) {
      this.endRound(votes)
      return
    }

    const { value, count } = mostVoted(votes)
    this.vote(next, this.state.round, count >= this.thresholds.majority ? value : '?')
  }

  /**
   * Decides a value if it has enough votes. Otherwise begins the next round. If a value has at least `adopt` votes,
   * another node may have decided it, and none can have decided the opposite, so this node continues with that value.
   * If no value has that many, it tosses a coin.
   */
  private endRound(votes: readonly Choice[]): void {
    const { state, thresholds } = this
    const { value, count } = mostVoted(votes)
    if (count >= thresholds.decide && state.decided === undefined) {
      this.decide(state.round, value)
      return
    }

    // Toss the coin only after the votes are in. An adversary that knew it earlier could choose the votes to match.
    const next = count >= thresholds.adopt ? value : this.toss()
    this.vote('report', state.round + 1, next)
    // `vote` has advanced `state.round`, so this drops the votes of the round that has just ended.
    state.heard = state.heard.filter(({ round }) => round >= state.round)
  }

  /** A common coin shows the same side to all nodes in a round. Otherwise each node tosses its own. */
  private toss(): Bit {
    const { coin } = this.options
    if (coin.type === 'common') return commonCoin(coin.seed, this.state.round)
    return this.env.choose(2) === 0 ? 0 : 1
  }

  /**
   * Casts a vote, which also moves the node on to that round and exchange. The vote is made durable before it is sent.
   * The node receives its own vote like any other. If the exchange stalls, the timer calls `timeout`.
   */
  private vote(type: Exchange, round: number, value: Choice): void {
    const { state, env } = this
    assert(state.said[round - 1]?.[type] === undefined, 'one vote per round and exchange')

    const vote: Vote = { type, round, value }
    fold(state, vote)
    env.persist(vote)

    for (const id of this.nodes) env.send(id, vote)
    this.setRepeatTimer()
  }

  /** The delay is random, between `repeat` and twice that. */
  private setRepeatTimer(): void {
    this.env.setTimer('repeat', this.options.repeat, 2 * this.options.repeat)
  }

  /** Decides, and announces that to the others. */
  private decide(round: number, value: Bit): void {
    const { state, env } = this
    const decided: Decided = { type: 'decided', round, value }
    fold(state, decided)
    env.persist(decided)
    for (const id of this.nodes) if (id !== env.self) env.send(id, decided)
    env.decide(decisionIndex, round, commandOf(value))

    this.helpOrStop(decided)
  }

  /** A node that has decided keeps voting for as long as the others may depend on it. */
  private helpOrStop(decided: Decided): void {
    const { state, env } = this
    if (this.isNeeded(decided)) {
      state.isHelping = true
      // A node without an input takes part with the decided value.
      if (state.round === 0) this.vote('report', 1, decided.value)
      return
    }

    delete state.isHelping
    state.heard = []
    state.deciders = {}
    env.clearTimer('repeat')
  }

  /** Whether the others could wait forever if this node, which has decided, stopped voting. */
  private isNeeded({ round, value }: Decided): boolean {
    const { state, options } = this
    // With crash faults, this node's announcement of its decision is enough for every other node to decide.
    if (options.faults === 'crash') return false

    // The others need real votes only up to the end of the announced round. With Byzantine faults, a round ends with
    // the proposal.
    const hasCastAllVotes = state.said[round - 1]?.proposal !== undefined
    if (hasCastAllVotes) return false

    // The node has decided from announcements, without finishing that round. It may stop once 2f + 1 nodes, including
    // itself, have decided. At least f + 1 of those are honest, and their announcements make every other node decide.
    const deciders = this.announcementsOf(value).length + 1
    return deciders < 2 * options.f + 1
  }

  /** Asks all nodes to send their votes for the current round again. */
  private requestVotes(): void {
    const { state, env } = this
    // A request promises nothing, so it need not wait for the disk.
    for (const id of this.nodes) env.sendAhead(id, { type: 'missing', round: state.round })
    this.setRepeatTimer()
  }

  /** Responds to a request with this node's votes in that round, and with its decision. */
  private resendVotes({ round }: Missing, to: NodeId): void {
    const { said, decided } = this.state
    for (const type of exchanges) {
      const value = said[round - 1]?.[type]
      if (value !== undefined) this.env.send(to, { type, round, value })
    }

    // A node also requests its own votes, but must not count its own decision as another's.
    if (decided !== undefined && to !== this.env.self) this.env.send(to, decided)
  }

  /** Whether rounds have the third exchange, the confirmation. */
  private get confirms(): boolean {
    const { coin } = this.options
    return coin.type === 'common' && coin.confirmed
  }
}

/** The value with the most votes, and its vote count. */
function mostVoted(votes: readonly Choice[]): { readonly value: Bit; readonly count: number } {
  const ones = votes.filter((vote) => vote === 1).length
  const zeros = votes.filter((vote) => vote === 0).length
  return ones > zeros ? { value: 1, count: ones } : { value: 0, count: zeros }
}

/** Wraps the bit as the `Command` that `env.decide` expects. No client has sent it, so it has no origin or sequence. */
function commandOf(value: Bit): Command {
  const bytes = encodeUtf8(String(value))
  return { origin: '', sequence: 0, checksum: crc32(bytes), bytes }
}
