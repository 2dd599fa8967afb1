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

const first = { epoch: 0, root: 'g' }

/** The blocks and votes that one half of the honest validators has seen. */
interface View {
  readonly blocks: VotedBlock[]
  readonly votes: Record<NodeId, LatestVote>
}

/**
 * The balancing attack (Neu, Tas and Tse, "Ebb-and-flow protocols", 2021, appendix A). Two branches begin with the
 * attacker's blocks. Before each vote, it shows each half of the honest validators a vote for a different branch, so
 * each half believes that its branch is ahead. By the next slot everyone has all votes, and the branches are tied
 * again. Returns the number of slots until the halves agree, or undefined if they never do.
 */
export function balance({ boost, slotsMax }: Balancing): number | undefined {
  const views: readonly [View, View] = [initialView(), initialView()]
  const stakes: Record<NodeId, number> = {}
  for (let slot = 1; slot <= slotsMax; slot++) {
    const epoch = 1 + Math.floor(slot / slotsPerEpoch)
    const [proposing, sides] = [slot % 2, [0, 1] as const]
    // An honest leader builds on the head that its half sees, and its block reaches all in time.
    const parent = heaviestHead(choiceOf(views[proposing === 0 ? 0 : 1], stakes))
    const block = { id: `${parent.charAt(0)}${slot}`, parent, finalized: first }
    for (const { blocks } of views) blocks.push(block)
    const boosted = { root: block.id, weight: boost * 2 * (honestOfHalf + 1) }
    const cast: [NodeId, LatestVote][] = []
    const heads = sides.map((side) => {
      // Each attacking validator switches sides every epoch, because repeating its vote would shift no weight.
      const own = `attacker ${slot % slotsPerEpoch} ${(side + epoch) % 2}`
      stakes[own] = 1
      const vote = { root: tipOf(views[side], side === 0 ? 'l' : 'r'), targetEpoch: epoch }
      cast.push([own, vote])
      receive(views[side], own, vote)
      const head = heaviestHead({ ...choiceOf(views[side], stakes), boost: boosted })
      for (let i = 0; i < honestOfHalf; i++) {
        const name = `honest ${slot % slotsPerEpoch} ${side} ${i}`
        stakes[name] = 1
        cast.push([name, { root: head, targetEpoch: epoch }])
      }
      return head
    })
    for (const view of views) for (const [validator, vote] of cast) receive(view, validator, vote)
    if (heads[0]?.charAt(0) === heads[1]?.charAt(0)) return slot
  }
  return undefined
}

function initialView(): View {
  return { blocks: ['l0', 'r0'].map((id) => ({ id, parent: first.root, finalized: first })), votes: {} }
}

function choiceOf({ blocks, votes }: View, stakes: Readonly<Record<NodeId, number>>): ForkChoice {
  return { blocks, votes, stakes, justified: first, finalized: first }
}

/** Returns a branch's newest block. Block IDs start with their branch's letter. */
function tipOf({ blocks }: View, branch: string): BlockId {
  return blocks.findLast(({ id }) => id.startsWith(branch))?.id ?? first.root
}

function receive({ votes }: View, validator: NodeId, vote: LatestVote): void {
  votes[validator] = laterVote(votes[validator], vote)
}
