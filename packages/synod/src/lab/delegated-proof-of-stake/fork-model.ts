// A model of finality in delegated proof of stake, for the model checker (`synod explore`). It checks that two branches
// of a fork never both become irreversible.
//
// - The _schedule_ is the list of elected producers. A branch's _term_ tells which election it follows.
// - With each block, its producer confirms a range of heights. It must never confirm a height twice.
// - A block is _proposed_ once more than two thirds of the schedule have confirmed it, and _irreversible_ once that
//   many know it to be proposed.
// - By signing a block, a producer takes a _lock_: it will build on no branch with a lower term, or with the same term
//   and a lower proposed height.
//
// The model keeps no blocks. A `Branch` is what the production code derives from all blocks up to a branch's tip. The
// model's state has these parts:
//
//     processes         the two branches, of which the second is null until the chain forks
//     shared.fork       the height of the last block that they have in common
//     shared.promised   each producer's _commitment_: its lock, and the greatest height that it has confirmed
//
// A run might be: a makes block 1, the chain forks after block 1, b makes block 2 of branch 1, and c makes block 2 of
// branch 2. If b now makes block 3 of branch 2, it confirms only height 3, because it has confirmed height 2 elsewhere.

import { compareLocks, confirmableFrom } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Model, Take } from '../../explorer/index.ts'
import {
  branchAfter,
  defaultDelegatedProofOfStakeOptions,
  firstBranch,
  genesisOf,
  type Block,
  type Branch,
  type DelegatedProofOfStakeOptions,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { forkProperties } from './fork-properties.ts'
import type { Commitment, ForkBounds, Shared, State } from './fork-state.ts'

const noCommitment: Commitment = { height: 0, term: 0, proposed: 0 }

/**
 * Builds the model. Honest producers extend two branches in any order, which covers any pattern of missed turns. The
 * first block of the chain or of a branch may elect a new schedule. A producer may build on every branch that its lock
 * allows, so the result holds for any rule by which nodes choose between branches.
 */
export function forkModel(bounds: ForkBounds): Model<Branch | null, Shared, never> {
  const steps = new Steps(bounds)

  return {
    initial: [{ processes: [firstBranch(steps.options), null], shared: { promised: {} }, messages: [] }],
    names: ['branch 1', 'branch 2'],
    actions: (state, take) => steps.offer(state, take),
    properties: forkProperties(bounds),
  }
}

/** Enumerates the steps that are possible in a state: the chain forks, or a producer extends one of the branches. */
class Steps {
  readonly options: DelegatedProofOfStakeOptions
  private readonly bounds: ForkBounds
  private readonly genesis: Block
  /** The model has a single stakeholder, `holder`, whose vote decides the election. It may vote for this schedule. */
  private readonly elected: readonly NodeId[]
  /** Three groups of producers: those that the election removes, keeps and adds. Within a group, all behave alike. */
  private readonly groups: readonly (readonly NodeId[])[]

  constructor(bounds: ForkBounds) {
    // `bounds.replaced` is the number of producers that the election replaces. With 0, there is no election.
    const { producers, earlierRules } = bounds
    const replaced = Math.min(bounds.replaced, producers)

    // With 3 producers of which 1 is replaced, the first schedule is a, b, c, and the elected one is b, c, d.
    const names = 'abcdefghij'.split('').slice(0, producers + replaced)
    const schedule = names.slice(0, producers)
    this.bounds = bounds
    this.elected = names.slice(replaced)
    this.groups = [names.slice(0, replaced), names.slice(replaced, producers), names.slice(producers)]

    const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { holder: 1 }, schedule }
    // Releases before 0.2.0 had unsafe election rules, which `earlierRules` selects. The safe ones apply from this time
    // slot on, so Infinity turns them off.
    const safeElectionsFrom = earlierRules ? Infinity : 0
    this.options = { ...defaultDelegatedProofOfStakeOptions, genesis, producers, safeElectionsFrom }
    this.genesis = genesisOf(this.options)
  }

  /** Calls `take` for each step, with its description and the parts of the state that it changes. */
  offer(state: State, take: Take<Branch | null, Shared, never>): void {
    const { processes, shared } = state
    // `present` recognizes only undefined as missing, so null is converted.
    const first = present(processes[0] ?? undefined, 'the first branch exists')
    const second = processes[1] ?? null

    // The search is limited to this many blocks on both branches together, and to this many before the fork.
    const { turns: blocksMax, common: commonBlocksMax } = this.bounds
    const blocksOnlyInSecond = second === null ? 0 : second.height - (shared.fork ?? 0)
    if (first.height + blocksOnlyInSecond === blocksMax) return

    if (second === null) {
      // The chain may fork here: the second branch starts as a copy of the first. A run without a fork needs no case of
      // its own, because it equals a run in which the second branch gets no blocks.
      const forked = { ...shared, fork: first.height }
      take(`the chain forks after block ${first.height}`, { process: [1, first], shared: forked })

      // Once the common part has its greatest length, forking is the only step.
      if (first.height === commonBlocksMax) return
    }

    for (const [branchIndex, tip] of processes.entries()) {
      if (tip === null) continue
      // Until the first branch has grown past the fork, the two are equal, so it is enough to extend the first one.
      if (branchIndex === 1 && first.height === shared.fork) continue

      for (const producer of tip.schedule) {
        if (this.mayBuild(producer, tip, shared)) this.offerBlocks(producer, branchIndex, tip, shared, take)
      }
    }
  }

  private mayBuild(producer: NodeId, tip: Branch, { promised: commitments }: Shared): boolean {
    // A producer that has made a block must keep to its lock: the branch must rank at least as high as that lock.
    const commitment = commitments[producer]
    if (commitment !== undefined) return compareLocks(tip, commitment) >= 0

    // A producer that has made no block may build anywhere. But within a group, such producers are interchangeable, so
    // only the first of them is tried.
    const group = this.groups.find((names) => names.includes(producer)) ?? []
    return producer === group.find((id) => commitments[id] === undefined)
  }

  /** Offers the producer's next block on a branch: without a vote, and also with one if an election is possible. */
  private offerBlocks(
    producer: NodeId,
    branchIndex: number,
    tip: Branch,
    shared: Shared,
    take: Take<Branch | null, Shared, never>,
  ): void {
    const commitment = shared.promised[producer] ?? noCommitment
    // The block confirms only heights above those that the producer has confirmed on any branch. `confirmsAgain` turns
    // that safeguard off: the producer then considers only its own last block on this branch, which `tip.last` has.
    const confirmedOnThisBranch = tip.last[producer]?.height ?? 0
    const confirmsFrom = confirmableFrom(this.bounds.confirmsAgain === true ? confirmedOnThisBranch : commitment.height)

    // The stakeholder's vote can be in the first block of the chain, or in the first block after the fork.
    // `tip.choices` has the votes that the branch already contains.
    const isFirstOfBranch = tip.height === (shared.fork ?? 0)
    const hasHolderVoted = tip.choices['holder'] !== undefined
    const mayElect = this.bounds.replaced > 0 && isFirstOfBranch && !hasHolderVoted

    for (const elects of mayElect ? [false, true] : [false]) {
      const after = this.extend(tip, producer, confirmsFrom, elects)
      const newCommitment = {
        height: Math.max(commitment.height, after.height),
        term: after.term ?? 0,
        proposed: after.proposed,
      }

      const vote = elects ? `, with a vote for ${this.elected.join(', ')}` : ''
      take(`${producer} makes block ${after.height} of branch ${branchIndex + 1}${vote}`, {
        process: [branchIndex, after],
        shared: { ...shared, promised: { ...shared.promised, [producer]: newCommitment } },
      })
    }
  }

  /** Returns the branch after one more block, as the production code derives it. */
  private extend(tip: Branch, producer: NodeId, confirmsFrom: number, elects: boolean): Branch {
    const { genesis, options } = this

    // The production code needs a parent block and a time slot, which the model does not keep. It asks only that the
    // slot belongs to the producer, and is later than the parent's. So we pass the genesis block, whose slot is 0, as
    // the parent, and use the producer's slot in the second round. For a, b and c, those are the slots 3, 4 and 5.
    const slot = tip.schedule.length + tip.schedule.indexOf(producer)
    const vote = { holder: 'holder', producers: this.elected, sequence: 1, signature: new Uint8Array() }

    // Every block proves that the newcomers run, so the winners are elected as soon as enough of the producers that
    // keep their seats have made blocks on this branch. The two branches may get there at different heights.
    const readiness = this.elected.map((id) => ({ producer: id, head: genesis.id, signature: new Uint8Array() }))

    // A block's `choices` are the stakeholders' votes in it. `arrival` is the order in which a node has received a
    // block, which the model does not track.
    const block = { ...genesis, producer, slot, confirmsFrom, choices: elects ? [vote] : [], readiness }
    const after = branchAfter({ ...tip, block: genesis, arrival: 0 }, block, options)
    return present(after, 'an honest producer makes valid blocks')
  }
}
