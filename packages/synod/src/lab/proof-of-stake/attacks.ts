import { present, type NodeId } from '../../core/index.ts'
import type { Block, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { StakeWorld } from './stake-world.ts'

// Three known attacks on proof of stake, scripted against four validators of equal stake that run the production code.
// A `StakeWorld` is a network in which time advances only when the script lets slots pass. Worlds that share their
// `signatures` use the same keys, so blocks can be carried from one to another.
//
// Time is divided into slots, and several slots form an epoch. A block is final once two thirds of the stake have voted
// for it twice. In a node's state, `decided` lists the final blocks, and `applied` the whole chain up to its head.

const validators: readonly NodeId[] = ['a', 'b', 'c', 'd']
/** The number of epochs after which an attack gives up. */
const epochsMax = 40

/** Whether two nodes have finalized different blocks at the same height. */
function haveConflictingFinality({ decided }: ProofOfStakeState, other: ProofOfStakeState): boolean {
  return decided.some((id, i) => other.decided[i] !== undefined && other.decided[i] !== id)
}

/** All blocks of a node's chain, oldest first. */
function chainOf({ applied, tree }: ProofOfStakeState): readonly Block[] {
  return applied.map(({ id }) => present(tree.entries[id], 'the tree has the chain').block)
}

/** Shows a chain to one node, as if a stranger named x had sent it. */
function deliver(world: StakeWorld, to: NodeId, blocks: readonly Block[]): void {
  const wanted = present(blocks.at(-1), 'there are blocks to show').id
  world.ask(to, (node) => node.receive({ type: 'blocks', blocks, wanted }, 'x'))
  world.deliverAll()
}

export interface VotesOnBothSides {
  /** Whether the two honest validators have finalized conflicting blocks. */
  readonly splitsFinality: boolean
  /** The fraction of their stake that the two attackers keep. */
  readonly kept: number
}

/**
 * The nothing-at-stake attack. Voting on a fork costs a validator nothing, so it votes on both sides and is paid either
 * way. Here the honest a and b cannot reach each other, and c and d take part on both sides with the same keys.
 *
 * The defense is "slashing": a validator loses stake when a block includes evidence of its conflicting votes. If
 * `slashing` is false, that evidence is discarded.
 */
export function voteOnBothSides({ slashing }: { readonly slashing: boolean }): VotesOnBothSides {
  const signatures = new VirtualSignatures()
  const sideOf = (honest: NodeId): StakeWorld => new StakeWorld(validators, { nodes: [honest, 'c', 'd'], signatures })
  const sideOfA = sideOf('a')
  const sideOfB = sideOf('b')

  // Each side has three of the four validators, which is enough to finalize.
  for (const side of [sideOfA, sideOfB]) side.passUntil(() => side.node('c').state.decided.length > 4, epochsMax)
  const a = sideOfA.node('a')
  const b = sideOfB.node('b')
  const splitsFinality = haveConflictingFinality(a.state, b.state)

  // Show a the other side's blocks, which contain the attackers' conflicting votes. Then give it four epochs to act.
  deliver(sideOfA, 'a', chainOf(b.state))
  for (let slot = 0; slot < 4 * sideOfA.rules.slotsPerEpoch; slot++) {
    if (!slashing) discardEvidence(sideOfA, ['c', 'd'])
    sideOfA.pass(1)
  }

  const { stakes } = present(a.state.tree.entries[a.chain.head], 'the tree has the head')
  const initialStake = 2 * (sideOfA.rules.genesis.stakes['c'] ?? 0)
  const remainingStake = (stakes['c'] ?? 0) + (stakes['d'] ?? 0)
  return { splitsFinality, kept: remainingStake / initialStake }
}

/** Deletes all evidence against these validators before a block can include it. */
function discardEvidence(world: StakeWorld, offenders: readonly NodeId[]): void {
  for (const { state } of world.nodes) {
    // `proofs` are pairs of conflicting votes, and `equivocations` are pairs of blocks for the same slot.
    for (const id of offenders) {
      delete state.proofs[id]
      delete state.equivocations[id]
    }
  }
}

/**
 * The long-range attack. The validators b, c and d left long ago and sold their keys. The attacker signs a forged
 * history with those keys, and shows it to a new node before that has seen the real one. Returns whether the new node
 * is deceived.
 *
 * The defense, which `checkpoint` enables, is that the node waits until its operator names a recent block to trust.
 */
export function rewritePast({ checkpoint }: { readonly checkpoint: boolean }): boolean {
  const signatures = new VirtualSignatures()
  const epochs = 8
  const real = new StakeWorld(validators, { signatures })
  const forged = new StakeWorld(validators, { nodes: ['b', 'c', 'd'], signatures })
  for (const world of [real, forged]) world.pass(epochs * world.rules.slotsPerEpoch)

  // A node that has been away for more than `absenceMax` epochs waits for a trusted checkpoint. The new node has missed
  // all eight epochs, so a limit of four makes it wait, and a limit of eight does not.
  const rules = { absenceMax: checkpoint ? 4 : epochs }
  const newNode = new StakeWorld(validators, { nodes: ['new'], signatures, rules, slot: real.slot })
  const { state: realState } = real.node('a')
  const deceive = (): void => deliver(newNode, 'new', chainOf(forged.node('b').state))

  // The attacker comes first, and tries again after the operator has named the real checkpoint. Without the defense,
  // the node is not waiting for a checkpoint, and ignores `trust`.
  deceive()
  newNode.ask('new', (node) => void node.trust(realState.finalized))
  deceive()
  deliver(newNode, 'new', chainOf(realState))
  newNode.pass(1)

  return haveConflictingFinality(newNode.node('new').state, realState)
}

export interface Leak {
  /** The number of epochs until the halves finalize conflicting blocks, or undefined if they do not. */
  readonly epochs: number | undefined
  /** The validators with slashable votes. */
  readonly punished: readonly NodeId[]
}

/**
 * Splits the validators into two halves that cannot reach each other. While nothing is finalized, the protocol slowly
 * takes stake from validators that do not vote, which is called the "leak". Each half takes the other for absent, until
 * its own stake is two thirds of what remains, and then finalizes its own branch.
 *
 * There is no defense, because regaining finality is the purpose of the leak. A larger `quotient` slows the leak.
 */
export function leakApart(quotient: number): Leak {
  const world = new StakeWorld(validators, { rules: { leakQuotient: quotient } })
  world.pass(2 * world.rules.slotsPerEpoch)
  const partitionEpoch = world.epoch

  world.partition(['a', 'b'], ['c', 'd'])
  const hasSplit = (): boolean => haveConflictingFinality(world.node('a').state, world.node('c').state)
  const isApart = world.passUntil(hasSplit, 10 * epochsMax)
  const epochs = isApart ? world.epoch - partitionEpoch : undefined

  // Let a see the other half's votes, to find out whether any of them are slashable.
  world.heal()
  deliver(world, 'a', chainOf(world.node('c').state))
  world.pass(world.rules.slotsPerEpoch)
  return { epochs, punished: Object.keys(world.node('a').state.proofs) }
}
