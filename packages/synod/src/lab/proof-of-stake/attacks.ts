import { present, type NodeId } from '../../core/index.ts'
import type { Block, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { StakeWorld } from './stake-world.ts'

// Three known attacks on proof of stake, scripted against four validators of equal stake that run the production code.
// A `StakeWorld` is a network in which time advances only when the script lets slots pass. Worlds that share their
// `signatures` use the same keys, so blocks can be carried from one to another.

const validators: readonly NodeId[] = ['a', 'b', 'c', 'd']
/** The number of epochs after which an attack gives up. */
const epochsMax = 40

/** Whether two nodes have finalized different blocks at the same height. */
function contradict({ decided }: ProofOfStakeState, other: ProofOfStakeState): boolean {
  return decided.some((id, i) => other.decided[i] !== undefined && other.decided[i] !== id)
}

/** All blocks of a node's chain, base first. */
function chainOf({ applied, tree }: ProofOfStakeState): readonly Block[] {
  return applied.map(({ id }) => present(tree.entries[id], 'the tree has the chain').block)
}

/** Shows a chain to one node, as if a stranger had sent it. */
function deliver(world: StakeWorld, to: NodeId, blocks: readonly Block[]): void {
  const wanted = present(blocks.at(-1), 'there are blocks to show').id
  world.ask(to, (node) => node.receive({ type: 'blocks', blocks, wanted }, 'x'))
  world.deliverAll()
}

export interface VotesOnBothSides {
  readonly splitsFinality: boolean
  /** The fraction of their stake that the two attackers keep. */
  readonly kept: number
}

/**
 * The nothing-at-stake attack: a fork costs a validator nothing, so it votes on both sides and is paid either way. The
 * honest a and b are partitioned, and c and d run on both sides with the same keys. `slashing` allows blocks to include
 * the evidence once a and b reconnect.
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
  const splitsFinality = contradict(a.state, b.state)

  // The other side's blocks contain the attackers' conflicting votes.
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
    for (const id of offenders) {
      delete state.proofs[id]
      delete state.equivocations[id]
    }
  }
}

/**
 * The long-range attack: b, c and d left long ago and sold their keys. The attacker signs a forged history with them,
 * and shows it to a new node first. `checkpoint` makes the new node use a trusted checkpoint. Returns whether it is
 * deceived.
 */
export function rewritePast({ checkpoint }: { readonly checkpoint: boolean }): boolean {
  const signatures = new VirtualSignatures()
  const epochs = 8
  const real = new StakeWorld(validators, { signatures })
  const forged = new StakeWorld(validators, { nodes: ['b', 'c', 'd'], signatures })
  for (const world of [real, forged]) world.pass(epochs * world.rules.slotsPerEpoch)

  // A node that has been away for more than `absenceMax` epochs waits for a trusted checkpoint.
  const rules = { absenceMax: checkpoint ? 4 : epochs }
  const newNode = new StakeWorld(validators, { nodes: ['new'], signatures, rules, slot: real.slot })
  const { state: truth } = real.node('a')
  const deceive = (): void => deliver(newNode, 'new', chainOf(forged.node('b').state))

  // The attacker comes first, and tries again after the node has been given the real checkpoint.
  deceive()
  newNode.ask('new', (node) => void node.trust(truth.finalized))
  deceive()
  deliver(newNode, 'new', chainOf(truth))
  newNode.pass(1)

  return contradict(newNode.node('new').state, truth)
}

export interface Leak {
  /** The number of epochs until the halves finalize conflicting blocks, or undefined if they do not. */
  readonly epochs: number | undefined
  /** The validators with slashable votes. */
  readonly punished: readonly NodeId[]
}

/**
 * Partitions the validators in half. Each half treats the other as absent and leaks its stake, until it holds two
 * thirds itself. There is no defense, because regaining finality is the leak's purpose. A larger `quotient` slows the
 * leak.
 */
export function leakApart(quotient: number): Leak {
  const world = new StakeWorld(validators, { rules: { leakQuotient: quotient } })
  world.pass(2 * world.rules.slotsPerEpoch)
  const partitionEpoch = world.epoch

  world.partition(['a', 'b'], ['c', 'd'])
  const hasSplit = (): boolean => contradict(world.node('a').state, world.node('c').state)
  const isApart = world.passUntil(hasSplit, 10 * epochsMax)
  const epochs = isApart ? world.epoch - partitionEpoch : undefined

  // Let a see the other half's votes, to find out whether any of them are slashable.
  world.heal()
  deliver(world, 'a', chainOf(world.node('c').state))
  world.pass(world.rules.slotsPerEpoch)
  return { epochs, punished: Object.keys(world.node('a').state.proofs) }
}
