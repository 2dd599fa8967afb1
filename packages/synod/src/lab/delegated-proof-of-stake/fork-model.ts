// A model of finality in delegated proof of stake, for `synod explore`. A block is "proposed" once more than two thirds
// of the schedule (the elected producers) have confirmed it, and "irreversible" once that many know it to be proposed.
// By signing a block, a producer takes a lock: it builds on no branch with a lower term or proposed height afterwards.
// The model checks that two branches never both become irreversible.

import { compareLocks, confirmableFrom, type Lock } from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Model, ModelProperty, ModelState, Take } from '../../explorer/index.ts'
import {
  branchAfter,
  defaultDelegatedProofOfStakeOptions,
  firstBranch,
  genesisOf,
  type Block,
  type Branch,
  type DelegatedProofOfStakeOptions,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import type { SplitFlaws } from './split.ts'

export interface ForkBounds extends SplitFlaws {
  readonly producers: number
  /** The number of blocks on both branches together. */
  readonly turns: number
  /** The number of blocks before the fork, at most. */
  readonly common: number
  /** The number of producers that the election replaces. With 0 there is no election. */
  readonly replaced: number
  /** Uses the election rules of releases before 0.2.0. */
  readonly earlierRules: boolean
}

/** What a producer has promised with its blocks so far. */
interface Promised extends Required<Lock> {
  readonly height: number
}

interface Shared {
  /** The height of the last block that the branches have in common, once there are two. */
  readonly fork?: number
  readonly promised: Readonly<Record<NodeId, Promised>>
}

/** The processes are the tips of the two branches. The second is null until the chain forks. */
type State = ModelState<Branch | null, Shared, never>

const nothingPromised: Promised = { height: 0, term: 0, proposed: 0 }

/**
 * Two branches that honest producers extend in any order, so any turn may be missed. The first block of the chain or
 * of a branch may elect a new schedule. A producer may build on every branch that its lock allows, which includes
 * whatever a fork choice could pick.
 */
export function forkModel(bounds: ForkBounds): Model<Branch | null, Shared, never> {
  const steps = new Steps(bounds)

  return {
    initial: [{ processes: [firstBranch(steps.options), null], shared: { promised: {} }, messages: [] }],
    names: ['branch 1', 'branch 2'],
    actions: (state, take) => steps.offer(state, take),
    properties: properties(bounds),
  }
}

/** Enumerates the steps that are possible in a state: the chain forks, or a producer extends one of the branches. */
class Steps {
  readonly options: DelegatedProofOfStakeOptions
  private readonly bounds: ForkBounds
  private readonly genesis: Block
  /** The schedule for which the only stakeholder may vote. */
  private readonly elected: readonly NodeId[]
  /** The producers that leave, stay and arrive. The members of one group are interchangeable. */
  private readonly groups: readonly (readonly NodeId[])[]

  constructor(bounds: ForkBounds) {
    const { producers, earlierRules } = bounds
    const replaced = Math.min(bounds.replaced, producers)

    const names = 'abcdefghij'.split('').slice(0, producers + replaced)
    const schedule = names.slice(0, producers)
    this.bounds = bounds
    this.elected = names.slice(replaced)
    this.groups = [names.slice(0, replaced), names.slice(replaced, producers), names.slice(producers)]

    const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { holder: 1 }, schedule }
    const safeElectionsFrom = earlierRules ? Infinity : 0
    this.options = { ...defaultDelegatedProofOfStakeOptions, genesis, producers, safeElectionsFrom }
    this.genesis = genesisOf(this.options)
  }

  offer(state: State, take: Take<Branch | null, Shared, never>): void {
    const { processes, shared } = state
    const first = present(processes[0] ?? undefined, 'the first branch exists')
    const second = processes[1] ?? null

    const blockCount = first.height + (second === null ? 0 : second.height - (shared.fork ?? 0))
    if (blockCount === this.bounds.turns) return

    // A chain that never forks is one whose second branch stays empty.
    if (second === null) {
      const forked = { ...shared, fork: first.height }
      take(`the chain forks after block ${first.height}`, { process: [1, first], shared: forked })
      if (first.height === this.bounds.common) return
    }

    for (const [side, tip] of processes.entries()) {
      // Which of the two branches gets the first block after the fork makes no difference.
      if (tip === null || (side === 1 && first.height === shared.fork)) continue
      for (const producer of tip.schedule) {
        if (this.mayBuild(producer, tip, shared)) this.offerBlocks(producer, side, tip, shared, take)
      }
    }
  }

  private mayBuild(producer: NodeId, tip: Branch, { promised }: Shared): boolean {
    // Of the interchangeable producers that have not made a block, only the first needs to be tried.
    const group = this.groups.find((names) => names.includes(producer)) ?? []
    const firstUnused = group.find((id) => promised[id] === undefined)

    const ownPromise = promised[producer]
    return ownPromise === undefined ? producer === firstUnused : compareLocks(tip, ownPromise) >= 0
  }

  private offerBlocks(
    producer: NodeId,
    side: number,
    tip: Branch,
    shared: Shared,
    take: Take<Branch | null, Shared, never>,
  ): void {
    const ownPromise = shared.promised[producer] ?? nothingPromised
    const highest = this.bounds.confirmsAgain === true ? (tip.last[producer]?.height ?? 0) : ownPromise.height
    const confirmsFrom = confirmableFrom(highest)

    const isFirstOfBranch = tip.height === (shared.fork ?? 0)
    const mayElect = this.bounds.replaced > 0 && isFirstOfBranch && tip.choices['holder'] === undefined

    for (const elects of mayElect ? [false, true] : [false]) {
      const after = this.extend(tip, producer, confirmsFrom, elects)
      const promise = {
        height: Math.max(ownPromise.height, after.height),
        term: after.term ?? 0,
        proposed: after.proposed,
      }

      const vote = elects ? `, with a vote for ${this.elected.join(', ')}` : ''
      take(`${producer} makes block ${after.height} of branch ${side + 1}${vote}`, {
        process: [side, after],
        shared: { ...shared, promised: { ...shared.promised, [producer]: promise } },
      })
    }
  }

  /** Only the order of slots matters, so every tip has slot 0, and its child a slot of the following round. */
  private extend(tip: Branch, producer: NodeId, confirmsFrom: number, elects: boolean): Branch {
    const { genesis, options } = this
    const slot = tip.schedule.length + tip.schedule.indexOf(producer)
    const vote = { holder: 'holder', producers: this.elected, sequence: 1, signature: new Uint8Array() }

    const block = { ...genesis, producer, slot, confirmsFrom, choices: elects ? [vote] : [] }
    const after = branchAfter({ ...tip, block: genesis, arrival: 0 }, block, options)
    return present(after, 'an honest producer makes valid blocks')
  }
}

function properties({ oneStage = false, replaced }: ForkBounds): ModelProperty<Branch | null, Shared, never>[] {
  const finalOf = (tip: Branch): number => (oneStage ? tip.proposed : tip.irreversible)
  const tipsOf = ({ processes }: State): Branch[] => processes.filter((tip) => tip !== null)

  /** Each branch on which a block after the fork is irreversible, with its rival. */
  const decidedForks = (state: State): { winner: Branch; rival: Branch }[] => {
    const [first, second] = tipsOf(state)
    if (first === undefined || second === undefined) return []
    const pairs = [
      { winner: first, rival: second },
      { winner: second, rival: first },
    ]
    return pairs.filter(({ winner }) => finalOf(winner) > (state.shared.fork ?? 0))
  }

  const electionProperties: ModelProperty<Branch | null, Shared, never>[] = [
    {
      kind: 'always',
      name: 'a schedule begins only once its election is irreversible',
      broken: (state) => {
        const early = tipsOf(state).find(({ electedAt = 0, irreversible }) => electedAt > irreversible)
        return early && `the producers that block ${early.electedAt} elected have taken over, but it is reversible`
      },
    },
    {
      kind: 'sometimes',
      name: 'the elected producers take over',
      seen: (state) => tipsOf(state).some(({ electedAt = 0 }) => electedAt > 0),
    },
  ]

  return [
    {
      kind: 'always',
      name: 'one branch is irreversible',
      broken: (state) => (decidedForks(state).length === 2 ? 'each branch has an irreversible block' : undefined),
    },
    {
      // This is the step of the safety argument that fails first, long before both branches are irreversible.
      kind: 'always',
      name: 'no rival outranks an irreversible block',
      broken: (state) => {
        const outranked = decidedForks(state).find(
          ({ winner, rival }) => compareLocks(rival, { term: winner.term ?? 0, proposed: finalOf(winner) }) >= 0,
        )
        return outranked && `block ${finalOf(outranked.winner)} is irreversible, but producers may move to its rival`
      },
    },
    {
      kind: 'sometimes',
      name: 'a block is irreversible',
      seen: (state) => tipsOf(state).some((tip) => finalOf(tip) > 0),
    },
    ...(replaced > 0 ? electionProperties : []),
  ]
}
