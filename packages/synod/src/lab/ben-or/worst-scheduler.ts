import { assert, choose, present, seeded, type NodeId } from '../../core/index.ts'
import {
  BenOr,
  commonCoin,
  defaultBenOrOptions,
  thresholdsOf,
  type BenOrOptions,
  type Bit,
  type Choice,
  type Durable,
  type Exchange,
  type Message,
} from '../../protocols/ben-or/index.ts'
import { ManualWorld, type UnderWay } from '../../testing/manual-world.ts'

export type BenOrWorld = ManualWorld<BenOr, Message, Durable>

/** Creates participants p1 to pn, whose private coins are derived from the seed. */
export function benOrWorld(n: number, options: Partial<BenOrOptions> & Pick<BenOrOptions, 'f'>, seed = 1): BenOrWorld {
  const ids = Array.from({ length: n }, (_, i) => `p${i + 1}`)
  const stream = seeded(seed)
  return new ManualWorld<BenOr, Message, Durable>(
    ids,
    (env, all) => new BenOr(env, all, { ...defaultBenOrOptions, ...options }),
    { coin: (_, alternatives) => choose(stream, alternatives) },
  )
}

/**
 * Runs Ben-Or with private coins against the worst-case scheduler, from a tie until a participant decides. Returns the
 * number of rounds that ended in coin tosses, whose mean is `expectedRounds`.
 *
 * The scheduler sees all states, and delivers as few votes for the leading value as it can, so a round decides only if
 * too many coins agree to hide. Nobody crashes. In the Byzantine variant, the scheduler controls the last f
 * participants, which vote for the other value.
 */
export function roundsAgainstTheWorst(n: number, options: Pick<BenOrOptions, 'f' | 'faults'>, seed: number): number {
  const world = benOrWorld(n, options, seed)
  const liars = options.faults === 'byzantine' ? options.f : 0
  const honest = world.ids.slice(0, n - liars)
  const { enough } = thresholdsOf({ ...defaultBenOrOptions, ...options }, n)
  for (const [i, id] of honest.entries()) world.ask(id, (benOr) => benOr.propose(i % 2 === 0 ? 0 : 1))
  for (let round = 1; ; round++) {
    for (const exchange of ['report', 'proposal'] as const) {
      const votes = honest.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      const lie = exchange === 'report' ? other(leader(votes)) : '?'
      for (const from of world.ids.slice(n - liars)) votes.push({ from, value: lie })
      const shown = fewestFirst(votes).slice(0, enough)
      for (const to of honest) deliverVotes(world, to, exchange, round, shown)
    }
    world.underWay.splice(0, world.underWay.length, ...world.underWay.filter(({ message }) => message.round > round))
    if (world.decided.length > 0) return round - 1
  }
}

/** Returns the exact expected value of `roundsAgainstTheWorst` for `n` participants. */
export function expectedRounds(n: number, { f, faults }: Pick<BenOrOptions, 'f' | 'faults'>): number {
  if (faults === 'byzantine') return 2 ** (n - f - 1)
  let ends = 0
  for (let heads = Math.floor(n / 2 + f) + 1; heads <= n; heads++) ends += binomial(n, heads)
  return 2 ** n / (2 * ends)
}

function binomial(n: number, k: number): number {
  let ways = 1
  for (let i = 1; i <= k; i++) ways = (ways * (n - k + i)) / i
  return ways
}

interface Ballot {
  readonly from: NodeId
  readonly value: Choice
}

function voteOf(world: BenOrWorld, id: NodeId, exchange: Exchange, round: number): Choice {
  return present(
    world.node(id).state.said[round - 1]?.[exchange],
    `${id} must have sent its ${exchange} in round ${round}`,
  )
}

function leader(votes: readonly Ballot[]): Bit {
  const ones = votes.filter(({ value }) => value === 1).length
  return ones > votes.filter(({ value }) => value === 0).length ? 1 : 0
}

function other(value: Bit): Bit {
  return value === 0 ? 1 : 0
}

/** Sorts the votes for the leading value last. */
function fewestFirst(votes: readonly Ballot[]): Ballot[] {
  const leading = leader(votes)
  return votes.toSorted((a, b) => Number(a.value === leading) - Number(b.value === leading))
}

/** Delivers exactly these votes to one participant. The others stay in flight. */
function deliverVotes(world: BenOrWorld, to: NodeId, type: Exchange, round: number, votes: readonly Ballot[]): void {
  for (const { from, value } of votes) world.ask(to, (benOr) => benOr.receive({ type, round, value }, from))
}

/** The state after one round of `keepApart`. */
export interface KeptApart {
  readonly round: number
  /** The round's common coin. */
  readonly coin: Bit
  /** Each participant's value for the next round, or undefined if it is not fixed yet. */
  readonly next: Readonly<Record<NodeId, Bit | undefined>>
}

/**
 * Runs a strong adversary that keeps Ben-Or from deciding with an unconfirmed common coin (Aguilera and Toueg 2012),
 * for n = 3 and f = 1. Returns the state after each round.
 *
 * p1 and p2 disagree and propose nothing, and p1 tosses the coin. Only then does the lagging p3 enter the round, with
 * the value that the adversary needs. p2 adopts the opposite of the coin, so p1 and p2 disagree again. Delayed messages
 * are delivered one round later, so every message arrives.
 */
export function keepApart(seed: number, rounds: number): readonly KeptApart[] {
  const world = benOrWorld(3, { f: 1, coin: { type: 'common', seed, confirmed: false } })
  const [p1 = '', p2 = '', p3 = ''] = world.ids
  const results: KeptApart[] = []
  world.ask(p1, (benOr) => benOr.propose(0))
  world.ask(p2, (benOr) => benOr.propose(1))
  for (let round = 1; round <= rounds; round++) {
    const give = (type: Exchange, from: NodeId, to: NodeId): void => deliver(world, type, round, from, to)
    for (const to of [p1, p2]) for (const from of [p1, p2]) give('report', from, to)
    for (const from of [p1, p2]) give('proposal', from, p1)
    // p1 has tossed: from now on the adversary knows the coin of this round.
    const coin = commonCoin(seed, round)
    const against = other(coin)
    enter(world, p3, round, against)
    const ally = voteOf(world, p1, 'report', round) === against ? p1 : p2
    give('report', p3, p3)
    give('report', ally, p3)
    give('proposal', p3, p2)
    give('proposal', p2, p2)
    // p3 needs one more vote, which makes it either adopt `against` or toss. The adversary chooses once it knows the
    // next coin.
    const next = Object.fromEntries(world.ids.map((id) => [id, nextOf(world, id, round)]))
    results.push({ round, coin, next })
    assert(world.decided.length === 0, 'no process may have decided')
  }
  return results
}

/**
 * p3 enters a round with the value that the adversary needs. In round 1 it is asked to propose that; later it receives
 * the votes that lead to it.
 */
function enter(world: BenOrWorld, p3: NodeId, round: number, value: Bit): void {
  if (round === 1) return world.ask(p3, (benOr) => benOr.propose(value))
  const [p1 = '', p2 = ''] = world.ids
  const before = round - 1
  const matchesCoin = present(voteOf(world, p1, 'report', round), 'p1 has tossed') === value
  deliver(world, 'proposal', before, p1, p3)
  deliver(world, 'proposal', before, matchesCoin ? p2 : p3, p3)
  // The late messages arrive now.
  world.deliverAll((one) => one.message.round < round)
}

function nextOf(world: BenOrWorld, id: NodeId, round: number): Bit | undefined {
  const report = world.node(id).state.said[round]?.report
  return report === '?' ? undefined : report
}

function deliver(world: BenOrWorld, type: Exchange, round: number, from: NodeId, to: NodeId): void {
  const fits = (one: UnderWay<Message>): boolean =>
    one.from === from && one.to === to && one.message.type === type && one.message.round === round
  world.deliver(
    present(world.underWay.find(fits), `a ${type} from ${from} to ${to} in round ${round} must be in flight`),
  )
}

/**
 * Runs a strong adversary against a confirmed common coin, and returns the round in which a participant decides. Its
 * mean is 3 for any `n`.
 *
 * The adversary shows a majority to as few participants as it can, so that some adopt the value and the others toss.
 * But the value is fixed before the coin is tossed, and the coin matches it with probability ½.
 */
export function roundsWithConfirmation(n: number, f: number, seed: number): number {
  const world = benOrWorld(n, { f, coin: { type: 'common', seed, confirmed: true } })
  const majority = Math.floor(n / 2) + 1
  for (const [i, id] of world.ids.entries()) world.ask(id, (benOr) => benOr.propose(i < majority ? 1 : 0))
  for (let round = 1; ; round++) {
    for (const [exchange, seeing] of [
      ['report', majority],
      ['proposal', 1],
      ['confirmation', majority],
    ] as const) {
      const votes = world.ids.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      const shown = fewestFirst(votes)
      for (const [i, to] of world.ids.entries())
        deliverVotes(world, to, exchange, round, i < seeing ? shown.slice(f) : shown.slice(0, n - f))
    }
    world.underWay.length = 0
    if (world.decided.length > 0) return round
  }
}
