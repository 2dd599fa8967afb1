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
 * Watches one honest node of Ben-Or's randomized consensus in a simulation, and checks that each of its votes and
 * decisions follows from the votes that it has received. The simulator tells it of each of the node's inputs and
 * outputs.
 *
 * There are n nodes, of which f may be faulty. Depending on `options.faults`, those nodes either only crash, or are
 * Byzantine and may lie (the _liars_). A round consists of _exchanges_, in each of which a node sends its vote to all
 * and waits for n − f votes:
 *
 * 1. `report`: each node votes for its current bit.
 * 2. `proposal`: each node votes for the bit that had a majority of the reports, or for '?' if neither had.
 * 3. `confirmation`: each node votes for the bit that had a majority of the proposals, or for '?'. This exchange exists
 *    only if the nodes share a common coin, and its option `confirmed` is set.
 *
 * After the last exchange, a node decides a bit, adopts a bit, or tosses a coin, and begins the next round.
 *
 * The thresholds are written here as the paper's inequalities, so that they share no code with the protocol.
 */
export class BenOrReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  private readonly n: number
  private readonly options: BenOrOptions
  private readonly check: Check
  /** The first vote that the node has received from each sender, by exchange and round. */
  private readonly receivedVotes = new Map<string, Map<NodeId, Choice>>()
  /** The first decision that each sender has announced. */
  private readonly announcedDecisions = new Map<NodeId, Decided>()
  /** The node's stored votes, by exchange and round. */
  private readonly ownVotes = new Map<string, Choice>()
  /** The round of the node's last vote, or 0 before its first. */
  private round = 0
  /** The exchange of the node's last vote. The node is waiting for the others' votes in that exchange. */
  private waitsFor: Exchange = 'report'
  private ownDecision: Decided | undefined
  /** The local coin, if the node has tossed it since its last vote. */
  private toss: number | undefined

  constructor(id: NodeId, n: number, options: BenOrOptions, check: Check) {
    this.id = id
    this.n = n
    this.options = options
    this.check = check
  }

  /** Called for each record that the node reads from its disk at a restart. */
  restored(record: Durable): void {
    this.remember(record)
  }

  received(message: Message, from: NodeId): void {
    this.checkNotIdle()

    // A `missing` message only asks for votes to be repeated.
    if (message.type === 'missing') return
    if (message.type === 'decided') {
      if (!this.announcedDecisions.has(from)) this.announcedDecisions.set(from, message)
      return
    }
    // The node discards votes from rounds that are too far ahead, so they must not count here either.
    if (message.round > this.round + roundsKeptAhead) return

    const key = keyOf(message.type, message.round)
    const votes = this.receivedVotes.get(key) ?? new Map<NodeId, Choice>()
    this.receivedVotes.set(key, votes)
    if (!votes.has(from)) votes.set(from, message.value)
  }

  /** Called when the node draws a random number, which it does only to toss its coin. */
  chose(result: number): void {
    this.toss = result
  }

  persisted(record: Durable): void {
    // Record that this run has put the check to the test.
    this.check.markInForce()

    const violation = record.type === 'decided' ? this.checkDecision(record) : this.checkVote(record)
    if (violation !== undefined)
      this.check.fail(`${this.id} stores "${record.type} ${record.value}" in round ${record.round}, but ${violation}`)

    this.remember(record)
  }

  /** A node may send only a vote that it has stored. */
  sent(message: Message): void {
    if (message.type === 'missing' || message.type === 'decided') return

    const { type, round, value } = message
    if (this.ownVotes.get(keyOf(type, round)) !== value)
      this.check.fail(`${this.id} sends "${type} ${value}" in round ${round}, which it has not stored`)
  }

  private remember(record: Durable): void {
    this.toss = undefined
    if (record.type === 'decided') {
      this.ownDecision = record
      return
    }

    this.ownVotes.set(keyOf(record.type, record.round), record.value)
    this.round = record.round
    this.waitsFor = record.type
  }

  /**
   * Called before each new message is counted. The node has finished handling the earlier messages by then, so it must
   * not still be waiting in an exchange for which it has enough votes.
   */
  private checkNotIdle(): void {
    const { id, round, waitsFor } = this
    if (round === 0 || this.mayStop()) return

    const votes = this.votesIn(waitsFor, round)
    if (votes.length >= this.n - this.options.f)
      this.check.fail(`${id} has ${votes.length} votes of type ${waitsFor} in round ${round}, but does not go on`)
  }

  /** Whether the node has decided, and the others no longer need its votes. */
  private mayStop(): boolean {
    const decision = this.ownDecision
    if (decision === undefined) return false

    // In later rounds, the others count the node's decision as its vote. So its work is done once it has cast its
    // proposal in the round of the decision. (With Byzantine faults, the proposal is a round's last exchange.)
    if (this.ownVotes.has(keyOf('proposal', decision.round))) return true

    // It may also stop once 2f other nodes announce the same decision. With this node, at least f + 1 of the announcers
    // are then honest, which makes every node decide. If there can be no liars, its own announcement is enough.
    const agreeing = [...this.announcedDecisions].filter(
      ([id, { value }]) => id !== this.id && value === decision.value,
    )
    return agreeing.length >= 2 * this.liarsMax
  }

  /** Returns what is wrong with a vote that the node has stored, or undefined if it is right. */
  private checkVote({ type, round, value }: Vote): string | undefined {
    // The first report is the node's input, which may be any bit.
    if (type === 'report' && round === 1) return undefined

    const votes = this.votesIn(this.exchangeBefore(type), type === 'report' ? round - 1 : round)
    if (votes.length < this.n - this.options.f) return `it has received only ${votes.length} votes`

    const expected = type === 'report' ? this.expectedReport(votes, round - 1) : this.majorityOf(votes)
    return value === expected ? undefined : `the votes ${votes.join(' ')} call for ${expected}`
  }

  /** Returns what is wrong with a decision that the node has stored, or undefined if it is justified. */
  private checkDecision({ round, value }: Decided): string | undefined {
    // If more nodes announce this decision than can be lying, the node may adopt it, with the latest of their rounds.
    const announcements = [...this.announcedDecisions.values()].filter((decision) => decision.value === value)
    if (announcements.length > this.liarsMax) {
      const latest = Math.max(...announcements.map((decision) => decision.round))
      return round === latest ? undefined : `the latest decision that it knows of is from round ${latest}`
    }

    // Otherwise it needs enough votes in the round's last exchange.
    const votes = this.votesIn(this.lastExchange, round)
    const isJustified = votes.length >= this.n - this.options.f && this.isEnoughToDecide(countOf(value, votes))
    return isJustified
      ? undefined
      : `it has only the votes ${votes.join(' ')}, and ${announcements.length} such decisions`
  }

  /**
   * Returns the bit that the node must report next, given the votes of the last exchange of `round`.
   *
   * The node may have skipped a step that must come first. The result then names that step: 'a decision' or 'a coin
   * toss'. Such a text equals no vote, so the caller fails with a message like "the votes 1 1 1 call for a decision".
   */
  private expectedReport(votes: readonly Choice[], round: number): number | string {
    const canDecide = bits.some((bit) => this.isEnoughToDecide(countOf(bit, votes)))
    if (canDecide && this.ownDecision === undefined) return 'a decision'

    // If a bit has more votes than there are liars, one of them is honest, and the node must adopt that bit.
    const adopted = bits.find((bit) => countOf(bit, votes) > this.liarsMax)
    if (adopted !== undefined) return adopted

    const { coin } = this.options
    return coin.type === 'common' ? commonCoin(coin.seed, round) : (this.toss ?? 'a coin toss')
  }

  /** The bit that has more than n / 2 votes, or more than (n + f) / 2 if f nodes may lie. '?' if neither has. */
  private majorityOf(votes: readonly Choice[]): Choice {
    return bits.find((bit) => 2 * countOf(bit, votes) > this.n + this.liarsMax) ?? '?'
  }

  /** Whether this many votes for one bit, in a round's last exchange, are enough to decide it. */
  private isEnoughToDecide(count: number): boolean {
    const { faults, f } = this.options
    return faults === 'crash' ? count > f : 2 * count > this.n + f
  }

  /** How many nodes may be lying. */
  private get liarsMax(): number {
    return this.options.faults === 'crash' ? 0 : this.options.f
  }

  /** The exchange whose votes determine a vote in this one. For a report, it is the last of the previous round. */
  private exchangeBefore(exchange: Exchange): Exchange {
    if (exchange === 'proposal') return 'report'
    if (exchange === 'confirmation') return 'proposal'
    return this.lastExchange
  }

  private get lastExchange(): Exchange {
    const { coin } = this.options
    return coin.type === 'common' && coin.confirmed ? 'confirmation' : 'proposal'
  }

  /**
   * Returns the votes that the node has for an exchange. A decision from an earlier round counts as its sender's vote.
   */
  private votesIn(exchange: Exchange, round: number): Choice[] {
    const votes = new Map(this.receivedVotes.get(keyOf(exchange, round)))
    for (const [from, decision] of this.announcedDecisions) {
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
