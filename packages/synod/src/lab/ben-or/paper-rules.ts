import type { BenOrOptions, Bit, Choice, Exchange } from '../../protocols/ben-or/index.ts'

const bits: readonly Bit[] = [0, 1]

/**
 * The thresholds of Ben-Or's randomized consensus, for the simulator's checks. They are written as the paper's
 * inequalities, so that they share no code with the protocol.
 *
 * A round consists of _exchanges_ of votes: the `report`, the `proposal` and, in one variant, the `confirmation`. A
 * report is 0 or 1, and the other votes may also be '?' (neither). A node that can then adopt no bit tosses a coin.
 *
 * There are n nodes, of which f may be faulty:
 *
 * | Votes needed                | Crash faults    | Byzantine faults      |
 * | --------------------------- | --------------- | --------------------- |
 * | To complete an exchange     | n − f           | n − f                 |
 * | For a bit to be a majority  | more than n / 2 | more than (n + f) / 2 |
 * | To adopt a bit              | at least 1      | more than f           |
 * | To decide a bit             | more than f     | more than (n + f) / 2 |
 */
export class PaperRules {
  /** How many nodes may be Byzantine. */
  readonly liarsMax: number
  /** The last exchange of votes in each round. */
  readonly lastExchange: Exchange
  private readonly n: number
  private readonly options: BenOrOptions

  constructor(n: number, options: BenOrOptions) {
    const { faults, f, coin } = options
    this.n = n
    this.options = options
    this.liarsMax = faults === 'crash' ? 0 : f
    // A `common` coin shows all nodes the same result. Only such a coin can have the option of a third exchange.
    this.lastExchange = coin.type === 'common' && coin.confirmed ? 'confirmation' : 'proposal'
  }

  /** The exchange whose votes determine a vote in this one. For a report, it is the last of the previous round. */
  exchangeBefore(exchange: Exchange): Exchange {
    if (exchange === 'proposal') return 'report'
    if (exchange === 'confirmation') return 'proposal'
    return this.lastExchange
  }

  completeAnExchange(votes: readonly Choice[]): boolean {
    return votes.length >= this.n - this.options.f
  }

  /** The bit that has a majority, or '?' if neither has. */
  majorityOf(votes: readonly Choice[]): Choice {
    return bits.find((bit) => 2 * countOf(bit, votes) > this.n + this.liarsMax) ?? '?'
  }

  /** The bit that a node must adopt after a round's last exchange, because an honest node has voted for it. */
  bitToAdopt(votes: readonly Choice[]): Bit | undefined {
    return bits.find((bit) => countOf(bit, votes) > this.liarsMax)
  }

  /** The bits that have enough votes in a round's last exchange to be decided. */
  decidableBits(votes: readonly Choice[]): Bit[] {
    const { faults, f } = this.options
    return bits.filter((bit) => (faults === 'crash' ? countOf(bit, votes) > f : 2 * countOf(bit, votes) > this.n + f))
  }
}

function countOf(value: Bit, votes: readonly Choice[]): number {
  return votes.filter((vote) => vote === value).length
}
