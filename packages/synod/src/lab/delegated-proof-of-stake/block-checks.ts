import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  DelegatedProofOfStakeOptions,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn, newBlocks, type Node } from './added-blocks.ts'

// Checks each block in a simulated run of delegated proof of stake. Two irreversible branches need a long series of
// faults, which random runs rarely reach. These checks find the first step instead. They state the rules a second time,
// from the blocks themselves, and share no code with the protocol.
//
// - Stakeholders vote (`choices`) for a `schedule` of producers, which take turns. An elected schedule waits in `next`
//   until its election is irreversible. Its `term` is the height of that election.
// - A block confirms the heights from `confirmsFrom` up to its own. A height is `proposed` once more than two thirds of
//   the producers have confirmed it, and `irreversible` once that many have shown that they know it to be proposed.
// - A producer that signs two blocks for one slot is `barred` from later schedules.
//
// Each `check…` function completes the sentence "The node has a block that …", or returns undefined if all is well.

/** No node accepts an invalid block, and each derives from a block what the rules say. */
export function blocksFollowTheRules(options: DelegatedProofOfStakeOptions): Invariant<Node> {
  return {
    name: 'turns, confirmations and elections follow the rules',
    watch: () => {
      const added = newBlocks()

      return (node) => {
        for (const entry of added(node)) {
          const parent = entryIn(node.state, entry.block.parent)
          const fault =
            checkValidity(node.state, entry, parent) ??
            checkVotes(entry, parent, options) ??
            checkFinality(node.state, entry, parent) ??
            checkElection(entry, options)
          if (fault !== undefined) return `${node.id} has a block at height ${entry.height} that ${fault}`
        }
        return undefined
      }
    },
  }
}

function checkValidity(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { slot, producer, confirmsFrom, payments, choices, equivocations } = entry.block

  if (slot <= parent.block.slot) return 'is not later than its parent'
  // Only a Byzantine producer signs a slot that lies months after the end of a run.
  if (slot >= 1_000_000) return 'is from the future'
  if (parent.schedule[slot % parent.schedule.length] !== producer) return `${producer} has made out of turn`

  const seals = [entry.block, ...payments, ...choices, ...equivocations.flatMap(({ blocks }) => blocks)]
  if (seals.some(({ signature }) => signature.length === 0)) return 'has a forged signature'

  const confirmsAgain = blocksOfSchedule(state, parent, confirmsFrom - 1).some(
    ({ block }) => block.producer === producer,
  )
  return confirmsAgain ? `confirms height ${confirmsFrom} again` : undefined
}

function checkVotes(entry: Entry, parent: Entry, options: DelegatedProofOfStakeOptions): string | undefined {
  const latest = { ...parent.choices }
  for (const choice of entry.block.choices) {
    const { holder, sequence, producers } = choice
    if (sequence !== (latest[holder]?.sequence ?? 0) + 1) return `has a vote of ${holder} out of sequence`
    if (producers.length > options.producers) return `has a vote of ${holder} for too many producers`
    latest[holder] = choice
  }

  const holders = Object.keys({ ...latest, ...entry.choices })
  const miscounted = holders.find((holder) => latest[holder]?.sequence !== entry.choices[holder]?.sequence)
  if (miscounted !== undefined) return `does not count the latest vote of ${miscounted}`

  const guilty = [...parent.barred, ...entry.block.equivocations.map(({ producer }) => producer)]
  return isSameSet(entry.barred, guilty) ? undefined : `bars [${entry.barred.join()}] instead of [${guilty.join()}]`
}

/**
 * Checks both stages, and that a schedule begins exactly when its election has passed them. Any two quorums of one
 * schedule share an honest producer, so only the blocks of the current schedule count toward a quorum.
 */
function checkFinality(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { schedule, next } = parent
  const isQuorum = (producers: ReadonlySet<NodeId>): boolean => 3 * producers.size > 2 * schedule.length

  // The blocks that act as votes. Those up to the irreversible height cannot confirm anything above it.
  const votingBlocks = [entry, ...blocksOfSchedule(state, parent, parent.irreversible)]
  const isConfirmed = ({ height }: Entry): boolean => {
    const confirming = votingBlocks.filter(
      (candidate) => candidate.block.confirmsFrom <= height && height <= candidate.height,
    )
    return isQuorum(new Set(confirming.map(({ block }) => block.producer)))
  }

  // The first stage. Only the heights that this block confirms can have gained a quorum, and only those above the
  // parent's proposed height can raise it. They are listed newest first, so the first with a quorum is the greatest.
  const newlyConfirmed = ancestry(state, entry, Math.max(parent.proposed, entry.block.confirmsFrom - 1))
  const proposed = newlyConfirmed.find(isConfirmed)?.height ?? parent.proposed

  // The second stage. This block's own proposed height is the one that was just computed.
  const proposedAt = (candidate: Entry): number => (candidate === entry ? proposed : candidate.proposed)
  let irreversible = proposed
  while (irreversible > parent.irreversible && !isQuorum(lockedOn(irreversible, votingBlocks, proposedAt)))
    irreversible--

  const handsOver = next !== undefined && irreversible >= next.height
  const expected = handsOver
    ? { schedule: next.schedule, term: next.height, proposed: next.height, irreversible: next.height }
    : { schedule, term: parent.term ?? 0, proposed, irreversible }
  const found = {
    schedule: entry.schedule,
    term: entry.term,
    proposed: entry.proposed,
    irreversible: entry.irreversible,
  }

  if ((entry.electedAt ?? 0) > entry.irreversible) return 'begins a schedule whose election is not irreversible'
  if (!handsOver && next !== undefined && entry.next?.height !== next.height) return 'drops the waiting schedule'
  if (JSON.stringify(found) === JSON.stringify(expected)) return undefined
  return `shows ${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`
}

/**
 * The producers that know this height to be proposed, and have left no block from there on unconfirmed.
 *
 * An honest producer that has shown a proposed height builds on no branch with a lower one, so it will not help a rival
 * branch from then on. But it may have done so before. It never confirms a height twice, so that would have left a
 * _gap_ in its confirmations on this branch, at this height or above. A producer with such a gap therefore does not
 * count.
 */
function lockedOn(height: number, votingBlocks: readonly Entry[], proposedAt: (entry: Entry) => number): Set<NodeId> {
  const informed = new Set<NodeId>()
  const withGap = new Set<NodeId>()
  const confirmedUpTo = new Map<NodeId, number>()

  for (const entry of votingBlocks.toReversed()) {
    const { producer, confirmsFrom } = entry.block
    const firstNeeded = Math.max(height, (confirmedUpTo.get(producer) ?? 0) + 1)
    if (confirmsFrom > firstNeeded) withGap.add(producer)
    if (proposedAt(entry) >= height) informed.add(producer)
    confirmedUpTo.set(producer, entry.height)
  }
  return new Set([...informed].filter((producer) => !withGap.has(producer)))
}

/** Checks the result of the election, unless an earlier result is still waiting. */
function checkElection(entry: Entry, { genesis, producers }: DelegatedProofOfStakeOptions): string | undefined {
  const { schedule, next, choices, barred } = entry
  if (next !== undefined && next.height < entry.height) return undefined

  const holders = Object.entries(genesis.stakes)
  // A holder that has not voted supports the current schedule.
  const votedFor = (holder: NodeId): readonly NodeId[] => choices[holder]?.producers ?? schedule
  const supportOf = (id: NodeId): number =>
    sum(holders.map(([holder, stake]) => (votedFor(holder).includes(id) ? stake : 0)))
  const totalStake = sum(holders.map(([, stake]) => stake))
  const hasThird = (id: NodeId): boolean => supportOf(id) > totalStake / 3

  // A candidate needs over a third of the stake. The current producers stay eligible unless all candidates have that.
  const candidates = holders
    .flatMap(([holder, stake]) => (stake > 0 ? votedFor(holder) : []))
    .filter((id) => !barred.includes(id))
  const isUndisputed = candidates.length > 0 && candidates.every(hasThird)
  const staying = isUndisputed ? [] : schedule.filter((id) => !barred.includes(id))
  const eligible = new Set([...staying, ...candidates.filter(hasThird)])

  // Stakes are integers, so half a unit breaks ties in favor of the current producers.
  const scoreOf = (id: NodeId): number => supportOf(id) + (schedule.includes(id) ? 0.5 : 0)
  const ranked = [...eligible].toSorted().toSorted((a, b) => scoreOf(b) - scoreOf(a))
  // The genesis may have more producers than the option `producers` has seats. They keep their seats, because the first
  // voter must not choose among them.
  const seats = Math.max(producers, schedule.length)
  const winners = ranked.slice(0, seats)

  const expected = winners.length > 0 ? winners : schedule
  const found = next?.schedule ?? schedule
  return isSameSet(found, expected) ? undefined : `elects [${found.join()}] instead of [${expected.join()}]`
}

/** The blocks above `floor` that the producers of `tip`'s branch have made since they took over, newest first. */
function blocksOfSchedule(state: DelegatedProofOfStakeState, tip: Entry, floor: number): Entry[] {
  const term = tip.term ?? 0
  return ancestry(state, tip, floor).filter(({ block }) => (entryIn(state, block.parent).term ?? 0) === term)
}

function isSameSet(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.toSorted().join() === other.toSorted().join()
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0)
}
