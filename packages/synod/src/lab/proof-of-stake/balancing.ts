import {
  heaviestHead,
  laterVote,
  type BlockId,
  type ForkChoice,
  type LatestVote,
  type VotedBlock,
} from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'

// In proof of stake, time is divided into _slots_ of one block each, and slots are grouped into _epochs_. A validator
// votes once per epoch, for the block that it sees as the _head_ of the chain. A vote's `root` is that block's ID.
// `heaviestHead` finds the head: at each fork, it takes the branch that has more of the validators' latest votes.

export interface Balancing {
  /** The proposer boost: extra weight for a slot's first block, as a fraction of one slot's votes. */
  readonly boost: number
  /** The maximum number of slots to run. */
  readonly slotsMax: number
}

const slotsPerEpoch = 8
/**
 * The number of honest validators from each half that vote in a slot. One validator of the attacker votes along with
 * each such group, so the attacker has an eighth of the votes.
 */
const honestVotersPerHalf = 7

/** The checkpoint at which the search for the head starts. No later block becomes justified or final here. */
const genesis = { epoch: 0, root: 'g' }

/** The blocks and votes that one half of the honest validators has seen. */
interface View {
  readonly blocks: VotedBlock[]
  readonly votes: Record<NodeId, LatestVote>
}

/** A vote, with the validator that has cast it. */
type CastVote = readonly [validator: NodeId, vote: LatestVote]

/**
 * The balancing attack (Neu, Tas and Tse, "Ebb-and-flow protocols", 2021, appendix A), which keeps the honest
 * validators from agreeing on a branch.
 *
 * A left and a right branch begin with blocks of the attacker, and have equal weight. Just before the honest validators
 * vote, the attacker shows one half of them a vote for the left branch, and the other half a vote for the right. Each
 * half believes that its branch is ahead, and votes for it. By the next slot everyone has all votes, and the branches
 * are tied again.
 *
 * The defense is the proposer boost. The attacker's vote has a weight of 1, while a boost of 0.4 gives the slot's new
 * block 0.4 × 16 = 6.4. Both halves then vote for that block's branch.
 *
 * Returns the number of slots until the halves agree, or undefined if they do not within `slotsMax`.
 */
export function balance({ boost, slotsMax }: Balancing): number | undefined {
  const views: readonly [View, View] = [initialView(), initialView()]
  // Every validator has a stake of 1, which is entered here when it first votes.
  const stakes: Record<NodeId, number> = {}
  const votersPerSlot = 2 * (honestVotersPerHalf + 1)

  for (let slot = 1; slot <= slotsMax; slot++) {
    const epoch = epochOf(slot)

    // The proposers come from the two halves in turn. A proposer builds on the head that its half sees, and its block
    // reaches everyone in time.
    const proposersView = slot % 2 === 0 ? views[0] : views[1]
    const parent = heaviestHead(forkChoiceInput(proposersView, stakes))
    const block = { id: `${branchOf(parent)}${slot}`, parent, finalized: genesis }
    for (const { blocks } of views) blocks.push(block)
    const boosted = { root: block.id, weight: boost * votersPerSlot }

    const votes: CastVote[] = []
    const chosenBranches = new Set<string>()
    for (const [side, view] of views.entries()) {
      const [attacker, attackersVote] = attackersVoteFor(view, side, slot)
      stakes[attacker] = 1
      votes.push([attacker, attackersVote])
      receive(view, attacker, attackersVote)

      // This half votes after it has seen that vote, but not the one that the other half is shown.
      const head = heaviestHead({ ...forkChoiceInput(view, stakes), boost: boosted })
      for (let i = 0; i < honestVotersPerHalf; i++) {
        // The same validators vote in the same slot of every epoch, so they are named after that slot.
        const validator = `honest ${slot % slotsPerEpoch} ${side} ${i}`
        stakes[validator] = 1
        votes.push([validator, { root: head, targetEpoch: epoch }])
      }
      chosenBranches.add(branchOf(head))
    }

    // Before the next slot, both halves receive all votes.
    for (const view of views) {
      for (const [validator, vote] of votes) receive(view, validator, vote)
    }
    if (chosenBranches.size === 1) return slot
  }
  return undefined
}

function epochOf(slot: number): number {
  return 1 + Math.floor(slot / slotsPerEpoch)
}

/**
 * The vote that the attacker shows to one half: for the left branch on side 0, and for the right one on side 1.
 *
 * The attacker has two validators for each slot of an epoch. Only a validator's latest vote counts, so voting for the
 * same branch again would shift no weight. The two therefore swap sides every epoch.
 */
function attackersVoteFor(view: View, side: number, slot: number): CastVote {
  const epoch = epochOf(slot)
  const validator = `attacker ${slot % slotsPerEpoch} ${(side + epoch) % 2}`
  return [validator, { root: tipOf(view, side === 0 ? 'l' : 'r'), targetEpoch: epoch }]
}

function initialView(): View {
  return { blocks: ['l0', 'r0'].map((id) => ({ id, parent: genesis.root, finalized: genesis })), votes: {} }
}

function forkChoiceInput({ blocks, votes }: View, stakes: Readonly<Record<NodeId, number>>): ForkChoice {
  return { blocks, votes, stakes, justified: genesis, finalized: genesis }
}

/** A block's ID starts with its branch's letter: `l` for left, or `r` for right. */
function branchOf(id: BlockId): string {
  return id.charAt(0)
}

/** Returns a branch's newest block. */
function tipOf({ blocks }: View, branch: string): BlockId {
  return blocks.findLast(({ id }) => id.startsWith(branch))?.id ?? genesis.root
}

/** Adds a vote to a view, which keeps only the latest vote of each validator. */
function receive({ votes }: View, validator: NodeId, vote: LatestVote): void {
  votes[validator] = laterVote(votes[validator], vote)
}
