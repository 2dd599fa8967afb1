import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  DelegatedProofOfStakeOptions,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn, trackNewBlocks, type Node } from './added-blocks.ts'

// Checks each block in a simulated run of delegated proof of stake. The failure that matters, two conflicting branches
// that are both irreversible, takes a long series of faults, which random runs rarely reach. So these checks find the
// first wrong step instead. They state the rules a second time, and share no code with the protocol.
//
// An _entry_ is a block together with what a node has derived from the block and its ancestors. The rules follow, with
// the names of the fields that they concern.
//
// Turns. Time is divided into slots. The producers in the `schedule` take turns, one slot each.
//
// Finality. With each block, its producer confirms the heights from `confirmsFrom` up to the block's own. A quorum is
// more than two thirds of the schedule. A height is `proposed` once a quorum has confirmed it. It is `irreversible`
// once a quorum has shown that it knows the height to be proposed.
//
// Elections. Stakeholders vote for producers. A block's `choices` are the new votes, and an entry's `choices` are each
// holder's latest vote. If the votes elect a different schedule, that schedule waits in `next` until the electing block
// is irreversible, and then takes over. The `term` identifies a schedule by the height of the block that elected it.
//
// Misconduct. A block's `equivocations` are evidence that a producer has signed two blocks for one slot. Such a
// producer is `barred` from later schedules.
//
// Each `check…` function returns the end of the sentence "The node has a block that …", or undefined if all is well.

/** The invariant that no node accepts an invalid block, and that each derives from a block what the rules say. */
export function blocksFollowTheRules(options: DelegatedProofOfStakeOptions): Invariant<Node> {
  return {
    name: 'turns, confirmations and elections follow the rules',
    watch: () => {
      const newBlocksOf = trackNewBlocks()

      return (node) => {
        for (const entry of newBlocksOf(node)) {
          const parent = entryIn(node.state, entry.block.parent)
          const violation =
            checkValidity(node.state, entry, parent) ??
            checkVotes(entry, parent, options) ??
            checkFinality(node.state, entry, parent) ??
            checkElection(entry, options)
          if (violation !== undefined) return `${node.id} has a block at height ${entry.height} that ${violation}`
        }
        return undefined
      }
    },
  }
}

/** Checks the block's slot, its signatures, and its range of confirmations. */
function checkValidity(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { slot, producer, confirmsFrom, payments, choices, equivocations } = entry.block

  if (slot <= parent.block.slot) return 'is not later than its parent'
  // Only a Byzantine producer signs a slot that lies months after the end of a run.
  if (slot >= 1_000_000) return 'is from the future'
  if (parent.schedule[slot % parent.schedule.length] !== producer) return `${producer} has made out of turn`

  // In a simulation, a forged signature is an empty one.
  const signedItems = [entry.block, ...payments, ...choices, ...equivocations.flatMap(({ blocks }) => blocks)]
  if (signedItems.some(({ signature }) => signature.length === 0)) return 'has a forged signature'

  // A producer must not confirm a height twice. Each of its earlier blocks has confirmed its own height. So if it has a
  // block at height 7, say, then its next block on this branch may confirm only from height 8 on.
  const earlierBlocksInRange = blocksOfSchedule(state, parent, confirmsFrom - 1)
  const confirmsAgain = earlierBlocksInRange.some(({ block }) => block.producer === producer)
  return confirmsAgain ? `confirms height ${confirmsFrom} again` : undefined
}

/** Checks the block's votes, and that the node has updated the latest votes and the barred producers accordingly. */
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

/** Checks how far the block's branch is proposed and irreversible, and that a waiting schedule takes over on time. */
function checkFinality(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { schedule, next } = parent
  const { proposed, irreversible } = computeFinality(state, entry, parent)

  // A waiting schedule takes over as soon as its election is irreversible. Both stages then restart from that height.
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

  // `electedAt` is the height of the block that elected the current schedule.
  if ((entry.electedAt ?? 0) > entry.irreversible) return 'begins a schedule whose election is not irreversible'
  if (!handsOver && next !== undefined && entry.next?.height !== next.height) return 'drops the waiting schedule'
  if (JSON.stringify(found) === JSON.stringify(expected)) return undefined
  return `shows ${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`
}

/** Computes the greatest heights that are proposed and irreversible after this block, under the parent's schedule. */
function computeFinality(
  state: DelegatedProofOfStakeState,
  entry: Entry,
  parent: Entry,
): { proposed: number; irreversible: number } {
  // The blocks that count toward a quorum, newest first. Two quorums are sure to share an honest producer only if they
  // come from the same schedule, so blocks of earlier schedules are left out. So are the blocks up to the irreversible
  // height, which cannot confirm anything above it.
  const countedBlocks = [entry, ...blocksOfSchedule(state, parent, parent.irreversible)]
  const isQuorum = (producers: ReadonlySet<NodeId>): boolean => 3 * producers.size > 2 * parent.schedule.length

  // The first stage. The proposed height can rise only to that of a block which the new block confirms. `ancestry`
  // lists the blocks above a height, newest first, so the first one with a quorum is the highest.
  const newlyConfirmed = ancestry(state, entry, Math.max(parent.proposed, entry.block.confirmsFrom - 1))
  const highestWithQuorum = newlyConfirmed.find(({ height }) => isQuorum(producersConfirming(height, countedBlocks)))
  const proposed = highestWithQuorum?.height ?? parent.proposed

  // The second stage needs the proposed height as of each block. For the new block, the node's value is under test, so
  // the value that was just computed takes its place.
  const proposedAt = (counted: Entry): number => (counted === entry ? proposed : counted.proposed)
  const isLocked = (height: number): boolean => isQuorum(producersLockedOn(height, countedBlocks, proposedAt))

  // Search downward from the proposed height for one on which a quorum is locked.
  let irreversible = proposed
  while (irreversible > parent.irreversible && !isLocked(irreversible)) irreversible--

  return { proposed, irreversible }
}

/** Returns the producers that have confirmed this height with one of the blocks. */
function producersConfirming(height: number, countedBlocks: readonly Entry[]): Set<NodeId> {
  const confirming = countedBlocks.filter((entry) => entry.block.confirmsFrom <= height && height <= entry.height)
  return new Set(confirming.map(({ block }) => block.producer))
}

/**
 * Returns the producers that are _locked_ on this branch's block at `height`, so that they cannot help a rival block
 * on another branch. Two conditions must hold:
 *
 * - The producer has made a block at which `height` was already proposed. An honest producer then builds on no branch
 *   with a lower proposed height, so it will not help a rival in the future.
 * - It has not helped a rival in the past. Such help would have left a _gap_ in its confirmations on this branch, at
 *   `height` or above. Suppose that it confirms up to height 8 here, and then 9 to 11 on another branch. It never
 *   confirms a height twice, so its next block here confirms from 12 on, and 9 to 11 are a gap.
 */
function producersLockedOn(
  height: number,
  countedBlocks: readonly Entry[],
  proposedAt: (entry: Entry) => number,
): Set<NodeId> {
  const informed = new Set<NodeId>()
  const withGap = new Set<NodeId>()
  const confirmedUpTo = new Map<NodeId, number>()

  // Go through the blocks from the oldest to the newest.
  for (const entry of countedBlocks.toReversed()) {
    const { producer, confirmsFrom } = entry.block
    const gapStart = (confirmedUpTo.get(producer) ?? 0) + 1
    const gapEnd = confirmsFrom - 1
    if (gapEnd >= Math.max(height, gapStart)) withGap.add(producer)
    if (proposedAt(entry) >= height) informed.add(producer)
    confirmedUpTo.set(producer, entry.height)
  }
  return new Set([...informed].filter((producer) => !withGap.has(producer)))
}

/** Each block holds an election, unless the result of an earlier one is still waiting. This checks the winners. */
function checkElection(entry: Entry, { genesis, producers }: DelegatedProofOfStakeOptions): string | undefined {
  const { schedule, next, choices, barred } = entry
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
  // stake supports it. The election is undisputed if there are candidates and all of them are eligible. Otherwise the
  // current producers are eligible too.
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
  const found = next?.schedule ?? schedule
  return isSameSet(found, expected) ? undefined : `elects [${found.join()}] instead of [${expected.join()}]`
}

/** Returns `tip` and its ancestors above the height `floor`, newest first, if they were made under `tip`'s schedule. */
function blocksOfSchedule(state: DelegatedProofOfStakeState, tip: Entry, floor: number): Entry[] {
  const term = tip.term ?? 0
  // A block is made under its parent's schedule.
  return ancestry(state, tip, floor).filter(({ block }) => (entryIn(state, block.parent).term ?? 0) === term)
}

function isSameSet(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.toSorted().join() === other.toSorted().join()
}

function sum(amounts: readonly number[]): number {
  return amounts.reduce((total, amount) => total + amount, 0)
}
