import type { NodeId } from '../../core/index.ts'
import {
  commonCoin,
  roundsKeptAhead,
  type BenOrOptions,
  type Bit,
  type Choice,
  type Decided,
  type Durable,
  type Exchange,
  type Message,
  type Vote,
} from '../../protocols/ben-or/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

const bits: readonly Bit[] = [0, 1]

/**
 * Checks each vote and decision of an honest node against the votes that it has received. The thresholds are written
 * as the paper's inequalities, so that they do not depend on `thresholdsOf`.
 *
 * The simulator calls it for each of the node's inputs and outputs. A round consists of exchanges of votes: reports,
 * proposals and, with a confirmed common coin, confirmations. There are n nodes, of which f may be faulty. Each
 * `check…` method that returns a string describes the violation, and returns undefined if there is none.
 */
export class BenOrReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  private readonly n: number
  private readonly options: BenOrOptions
  private readonly check: Check
  /** Each sender's first vote, by exchange and round. */
  private readonly votes = new Map<string, Map<NodeId, Choice>>()
  /** The first decision that each sender has reported. */
  private readonly decisions = new Map<NodeId, Decided>()
  /** The node's stored votes, by exchange and round. */
  private readonly ownVotes = new Map<string, Choice>()
  /** The round and exchange of the node's last vote, whose other votes it is waiting for. Round 0 means no vote yet. */
  private round = 0
  private waitsFor: Exchange = 'report'
  private decision: Decided | undefined
  /** The local coin, if the node has tossed it since its last vote. */
  private toss: number | undefined

  constructor(id: NodeId, n: number, options: BenOrOptions, check: Check) {
    this.id = id
    this.n = n
    this.options = options
    this.check = check
  }

  restored(record: Durable): void {
    this.remember(record)
  }

  received(message: Message, from: NodeId): void {
    this.checkNotIdle()

    // A `missing` message only asks for votes to be repeated.
    if (message.type === 'missing') return
    if (message.type === 'decided') {
      if (!this.decisions.has(from)) this.decisions.set(from, message)
      return
    }
    // The node keeps no votes from rounds that are too far ahead.
    if (message.round > this.round + roundsKeptAhead) return

    const key = keyOf(message.type, message.round)
    const votes = this.votes.get(key) ?? new Map<NodeId, Choice>()
    this.votes.set(key, votes)
    if (!votes.has(from)) votes.set(from, message.value)
  }

  chose(result: number): void {
    this.toss = result
  }

  persisted(record: Durable): void {
    this.check.markInForce()
    const broken = record.type === 'decided' ? this.checkDecision(record) : this.checkVote(record)
    if (broken !== undefined)
      this.check.fail(`${this.id} stores "${record.type} ${record.value}" in round ${record.round}, but ${broken}`)

    this.remember(record)
  }

  sent(message: Message): void {
    if (message.type === 'missing' || message.type === 'decided') return

    const { type, round, value } = message
    if (this.ownVotes.get(keyOf(type, round)) !== value)
      this.check.fail(`${this.id} sends "${type} ${value}" in round ${round}, which it has not stored`)
  }

  private remember(record: Durable): void {
    this.toss = undefined
    if (record.type === 'decided') {
      this.decision = record
      return
    }

    this.ownVotes.set(keyOf(record.type, record.round), record.value)
    this.round = record.round
    this.waitsFor = record.type
  }

  /** Between two events, a node that must still vote cannot be holding enough votes for its next step. */
  private checkNotIdle(): void {
    const { id, round, waitsFor } = this
    if (round === 0 || this.mayStop()) return

    const votes = this.votesIn(waitsFor, round)
    if (votes.length >= this.n - this.options.f)
      this.check.fail(`${id} has ${votes.length} votes of type ${waitsFor} in round ${round}, but does not go on`)
  }

  /** Whether the node has decided, and the others no longer need its votes. */
  private mayStop(): boolean {
    const { decision } = this
    if (decision === undefined) return false
    if (this.ownVotes.has(keyOf('proposal', decision.round))) return true

    const others = [...this.decisions].filter(([id, { value }]) => id !== this.id && value === decision.value)
    return others.length >= 2 * this.liars
  }

  private checkVote({ type, round, value }: Vote): string | undefined {
    const isInput = type === 'report' && round === 1
    if (isInput) return undefined

    const votes = this.votesIn(this.exchangeBefore(type), type === 'report' ? round - 1 : round)
    if (votes.length < this.n - this.options.f) return `it has received only ${votes.length} votes`

    const expected = type === 'report' ? this.nextValue(votes, round - 1) : this.majorityOf(votes)
    return value === expected ? undefined : `the votes ${votes.join(' ')} call for ${expected}`
  }

  private checkDecision({ round, value }: Decided): string | undefined {
    // A node may adopt a decision that more nodes report than can be Byzantine. Otherwise it needs enough votes.
    const reports = [...this.decisions.values()].filter((report) => report.value === value)
    if (reports.length > this.liars) {
      const latest = Math.max(...reports.map((report) => report.round))
      return round === latest ? undefined : `the latest decision that it knows of is from round ${latest}`
    }

    const votes = this.votesIn(this.exchangeBefore('report'), round)
    const isJustified = votes.length >= this.n - this.options.f && this.decides(countOf(value, votes))
    return isJustified ? undefined : `it has only the votes ${votes.join(' ')}, and ${reports.length} such decisions`
  }

  /**
   * Returns the bit that a node must report after a round's last exchange. If it must first decide or toss a coin, and
   * has not, the result is a text that says so, which equals no vote.
   */
  private nextValue(votes: readonly Choice[], round: number): number | string {
    const canDecide = bits.some((bit) => this.decides(countOf(bit, votes)))
    if (canDecide && this.decision === undefined) return 'a decision'

    const adopted = bits.find((bit) => countOf(bit, votes) > this.liars)
    if (adopted !== undefined) return adopted

    const { coin } = this.options
    return coin.type === 'common' ? commonCoin(coin.seed, round) : (this.toss ?? 'a coin toss')
  }

  /** The bit that has a majority even without the Byzantine votes, or '?' if neither has. */
  private majorityOf(votes: readonly Choice[]): Choice {
    return bits.find((bit) => 2 * countOf(bit, votes) > this.n + this.liars) ?? '?'
  }

  /** Whether this many votes for one bit, in a round's last exchange, are enough to decide it. */
  private decides(count: number): boolean {
    const { faults, f } = this.options
    return faults === 'crash' ? count > f : 2 * count > this.n + f
  }

  /** How many of the votes may be false. */
  private get liars(): number {
    return this.options.faults === 'crash' ? 0 : this.options.f
  }

  /** The exchange whose votes determine a vote in this one. For a report, it is the last of the previous round. */
  private exchangeBefore(exchange: Exchange): Exchange {
    if (exchange === 'proposal') return 'report'
    if (exchange === 'confirmation') return 'proposal'

    const { coin } = this.options
    return coin.type === 'common' && coin.confirmed ? 'confirmation' : 'proposal'
  }

  /** A decision from an earlier round counts as its sender's vote. */
  private votesIn(exchange: Exchange, round: number): Choice[] {
    const votes = new Map(this.votes.get(keyOf(exchange, round)))
    for (const [from, decision] of this.decisions) {
      if (decision.round < round && !votes.has(from)) votes.set(from, decision.value)
    }
    return [...votes.values()]
  }
}

function keyOf(exchange: Exchange, round: number): string {
  return `${exchange} ${round}`
}

function countOf(value: Bit, votes: readonly Choice[]): number {
  return votes.filter((vote) => vote === value).length
}
