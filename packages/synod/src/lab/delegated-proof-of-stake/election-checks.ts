import type { NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeOptions, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'

// Checks the election result that a simulated node of delegated proof of stake has derived for a block. It states the
// rules a second time, and shares no code with the protocol.
//
// An _entry_ is a block together with what the node has derived. Its `schedule` lists the current producers, `choices`
// has each stakeholder's latest vote, and `barred` lists the producers that were caught cheating. If the votes elect a
// different schedule, that schedule waits in `nominated` until its producers have shown that they run, and then in
// `next` until the electing block is irreversible.
//
// `checkElection` returns the end of the sentence "The node has a block that …", or undefined if all is well.

/** Each block holds an election, unless the result of an earlier one is still waiting. This checks the winners. */
export function checkElection(entry: Entry, { genesis, producers }: DelegatedProofOfStakeOptions): string | undefined {
  const { schedule, next, nominated, choices, barred } = entry
  const isEarlierResultWaiting = next !== undefined && next.height < entry.height
  if (isEarlierResultWaiting) return undefined

  const holders = Object.entries(genesis.stakes)
  // A holder that has not voted supports the current schedule.
  const votedFor = (holder: NodeId): readonly NodeId[] => choices[holder]?.producers ?? schedule
  const supportOf = (id: NodeId): number =>
    sum(holders.map(([holder, stake]) => (votedFor(holder).includes(id) ? stake : 0)))
  const totalStake = sum(holders.map(([, stake]) => stake))
  const hasThird = (id: NodeId): boolean => supportOf(id) > totalStake / 3

  // Whoever has a vote from a holder with stake is a candidate. A candidate is eligible if more than a third of all
  // stake supports it, so that a small holder cannot fill vacant seats alone. The current producers are eligible too,
  // unless the election is undisputed: there are candidates, and all of them have that third.
  //
  // For example, a, b and c are the producers. If all holders vote for a and b, that is undisputed, and c loses its
  // seat. If a holder of 1% votes for x instead, x is not eligible, and c stays.
  const candidates = holders
    .flatMap(([holder, stake]) => (stake > 0 ? votedFor(holder) : []))
    .filter((id) => !barred.includes(id))
  const isUndisputed = candidates.length > 0 && candidates.every(hasThird)
  const staying = isUndisputed ? [] : schedule.filter((id) => !barred.includes(id))
  const eligible = new Set([...staying, ...candidates.filter(hasThird)])

  // Rank by support. Stakes are integers, so half a unit breaks ties in favor of the current producers. The first sort
  // breaks the remaining ties by name.
  const scoreOf = (id: NodeId): number => supportOf(id) + (schedule.includes(id) ? 0.5 : 0)
  const ranked = [...eligible].toSorted().toSorted((a, b) => scoreOf(b) - scoreOf(a))

  // The first schedule may be longer than the option `producers` allows. It then keeps its length, because otherwise
  // the first holder to vote would choose which of its producers stay.
  const seats = Math.max(producers, schedule.length)
  const winners = ranked.slice(0, seats)

  // Without any winner, the schedule stays.
  const expected = winners.length > 0 ? winners : schedule
  const found = next?.schedule ?? nominated ?? schedule
  return isSameSet(found, expected) ? undefined : `elects [${found.join()}] instead of [${expected.join()}]`
}

export function isSameSet(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.toSorted().join() === other.toSorted().join()
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0)
}
