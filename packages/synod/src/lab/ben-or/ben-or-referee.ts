import type { NodeId } from '../../core/index.ts'
import {
  commonCoin,
  roundsKeptAhead,
  type BenOrOptions,
  type Choice,
  type Decided,
  type Durable,
  type Exchange,
  type Message,
  type Vote,
} from '../../protocols/ben-or/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'
import { PaperRules } from './paper-rules.ts'
import { exchangeKey, ReceivedVotes } from './received-votes.ts'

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
 */
export class BenOrReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  private readonly options: BenOrOptions
  private readonly rules: PaperRules
  private readonly check: Check
  private readonly inbox = new ReceivedVotes()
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
    this.options = options
    this.rules = new PaperRules(n, options)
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
      this.inbox.addDecision(message, from)
      return
    }
    // The node discards votes from rounds that are too far ahead, so they must not count here either.
    if (message.round > this.round + roundsKeptAhead) return
    this.inbox.addVote(message, from)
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
    if (this.ownVotes.get(exchangeKey(type, round)) !== value)
      this.check.fail(`${this.id} sends "${type} ${value}" in round ${round}, which it has not stored`)
  }

  private remember(record: Durable): void {
    this.toss = undefined
    if (record.type === 'decided') {
      this.ownDecision = record
      return
    }

    this.ownVotes.set(exchangeKey(record.type, record.round), record.value)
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

    const votes = this.inbox.votesIn(waitsFor, round)
    if (this.rules.completeAnExchange(votes))
      this.check.fail(`${id} has ${votes.length} votes of type ${waitsFor} in round ${round}, but does not go on`)
  }

  /** Whether the node has decided, and the others no longer need its votes. */
  private mayStop(): boolean {
    const decision = this.ownDecision
    if (decision === undefined) return false

    // In later rounds, the others count the node's decision as its vote. So its work is done once it has cast its
    // proposal in the round of the decision. (With Byzantine faults, the proposal is a round's last exchange.)
    if (this.ownVotes.has(exchangeKey('proposal', decision.round))) return true

    // It may also stop once 2f other nodes announce the same decision. With this node, at least f + 1 of the announcers
    // are then honest, which makes every node decide. If there can be no liars, its own announcement is enough.
    const agreeing = this.inbox.decisionsFor(decision.value).filter(({ from }) => from !== this.id)
    return agreeing.length >= 2 * this.rules.liarsMax
  }

  /** Returns what is wrong with a vote that the node has stored, or undefined if it is right. */
  private checkVote({ type, round, value }: Vote): string | undefined {
    // The first report is the node's input, which may be any bit.
    if (type === 'report' && round === 1) return undefined

    const { rules } = this
    const votes = this.inbox.votesIn(rules.exchangeBefore(type), type === 'report' ? round - 1 : round)
    if (!rules.completeAnExchange(votes)) return `it has received only ${votes.length} votes`

    const expected = type === 'report' ? this.expectedReport(votes, round - 1) : rules.majorityOf(votes)
    return value === expected ? undefined : `the votes ${votes.join(' ')} call for ${expected}`
  }

  /** Returns what is wrong with a decision that the node has stored, or undefined if it is justified. */
  private checkDecision({ round, value }: Decided): string | undefined {
    // If more nodes announce this decision than can be lying, the node may adopt it, with the latest of their rounds.
    const announcements = this.inbox.decisionsFor(value)
    if (announcements.length > this.rules.liarsMax) {
      const latest = Math.max(...announcements.map((decision) => decision.round))
      return round === latest ? undefined : `the latest decision that it knows of is from round ${latest}`
    }

    // Otherwise it needs enough votes in the round's last exchange.
    const votes = this.inbox.votesIn(this.rules.lastExchange, round)
    const isJustified = this.rules.completeAnExchange(votes) && this.rules.decidableBits(votes).includes(value)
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
    const canDecide = this.rules.decidableBits(votes).length > 0
    if (canDecide && this.ownDecision === undefined) return 'a decision'

    const adopted = this.rules.bitToAdopt(votes)
    if (adopted !== undefined) return adopted

    const { coin } = this.options
    return coin.type === 'common' ? commonCoin(coin.seed, round) : (this.toss ?? 'a coin toss')
  }
}
