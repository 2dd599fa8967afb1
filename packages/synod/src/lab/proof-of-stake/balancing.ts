import {
  heaviestHead,
  laterVote,
  type BlockId,
  type ForkChoice,
  type LatestVote,
  type VotedBlock,
} from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'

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
 * Returns the number of slots until the halves agree, or undefined if they do not within `slotsMax`.
 */
export function balance({ boost, slotsMax }: Balancing): number | undefined {
  const views: readonly [View, View] = [initialView(), initialView()]
  // Every validator has a stake of 1, which is entered here when it first votes.
  const stakes: Record<NodeId, number> = {}
  const votersPerSlot = 2 * (honestVotersPerHalf + 1)

  for (let slot = 1; slot <= slotsMax; slot++) {
    const epoch = 1 + Math.floor(slot / slotsPerEpoch)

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
      // The same validators vote in the same slot of every epoch, so they are named after that slot. Only a validator's
      // latest vote counts, and voting for the same branch again would shift no weight. The attacker's two validators
      // therefore swap sides every epoch.
      const attacker = `attacker ${slot % slotsPerEpoch} ${(side + epoch) % 2}`
      const attackersVote = { root: tipOf(view, side === 0 ? 'l' : 'r'), targetEpoch: epoch }
      stakes[attacker] = 1
      votes.push([attacker, attackersVote])
      receive(view, attacker, attackersVote)

      // This half votes after it has seen that vote, but not the one that the other half is shown.
      const head = heaviestHead({ ...forkChoiceInput(view, stakes), boost: boosted })
      for (let i = 0; i < honestVotersPerHalf; i++) {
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
