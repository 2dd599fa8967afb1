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
/** In each slot, seven honest validators from each half vote, and two of the attacker's: an eighth of the total. */
const honestOfHalf = 7

const genesis = { epoch: 0, root: 'g' }

/** The blocks and votes that one half of the honest validators has seen. */
interface View {
  readonly blocks: VotedBlock[]
  readonly votes: Record<NodeId, LatestVote>
}

/** A vote, with the validator that has cast it. */
type CastVote = readonly [validator: NodeId, vote: LatestVote]

/**
 * The balancing attack (Neu, Tas and Tse, "Ebb-and-flow protocols", 2021, appendix A). Two branches begin with the
 * attacker's blocks. Before each vote, it shows each half of the honest validators a vote for a different branch, so
 * each half believes that its branch is ahead. By the next slot everyone has all votes, and the branches are tied
 * again. Returns the number of slots until the halves agree, or undefined if they never do.
 */
export function balance({ boost, slotsMax }: Balancing): number | undefined {
  const views: readonly [View, View] = [initialView(), initialView()]
  // A validator gets its stake when it first votes.
  const stakes: Record<NodeId, number> = {}
  const votersPerSlot = 2 * (honestOfHalf + 1)

  for (let slot = 1; slot <= slotsMax; slot++) {
    const epoch = 1 + Math.floor(slot / slotsPerEpoch)

    // An honest leader builds on the head that its half sees, and its block reaches all in time.
    const leadersView = slot % 2 === 0 ? views[0] : views[1]
    const parent = heaviestHead(choiceOf(leadersView, stakes))
    const block = { id: `${branchOf(parent)}${slot}`, parent, finalized: genesis }
    for (const { blocks } of views) blocks.push(block)
    const boosted = { root: block.id, weight: boost * votersPerSlot }

    const votes: CastVote[] = []
    const chosenBranches = new Set<string>()
    for (const [side, view] of views.entries()) {
      // Each attacking validator switches sides every epoch, because repeating its vote would shift no weight.
      const attacker = `attacker ${slot % slotsPerEpoch} ${(side + epoch) % 2}`
      const attackersVote = { root: tipOf(view, side === 0 ? 'l' : 'r'), targetEpoch: epoch }
      stakes[attacker] = 1
      votes.push([attacker, attackersVote])
      receive(view, attacker, attackersVote)

      // This half votes after it has seen that vote, but not the one that the other half is shown.
      const head = heaviestHead({ ...choiceOf(view, stakes), boost: boosted })
      for (let i = 0; i < honestOfHalf; i++) {
        const validator = `honest ${slot % slotsPerEpoch} ${side} ${i}`
        stakes[validator] = 1
        votes.push([validator, { root: head, targetEpoch: epoch }])
      }
      chosenBranches.add(branchOf(head))
    }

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

function choiceOf({ blocks, votes }: View, stakes: Readonly<Record<NodeId, number>>): ForkChoice {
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

function receive({ votes }: View, validator: NodeId, vote: LatestVote): void {
  votes[validator] = laterVote(votes[validator], vote)
}
