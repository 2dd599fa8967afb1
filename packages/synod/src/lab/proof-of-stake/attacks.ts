import { present, type NodeId } from '../../core/index.ts'
import type { Block, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { StakeWorld } from './stake-world.ts'

// Attacks on four validators of equal stake, which run the production code.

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
  const [one, other] = [sideOf('a'), sideOf('b')]
  for (const side of [one, other]) side.passUntil(() => side.node('c').state.decided.length > 4, epochsMax)
  const [a, b] = [one.node('a'), other.node('b')]
  const splitsFinality = contradict(a.state, b.state)
  deliver(one, 'a', chainOf(b.state))
  for (let slot = 0; slot < 4 * one.rules.slotsPerEpoch; slot++) {
    if (!slashing)
      for (const { state } of one.nodes)
        for (const id of ['c', 'd']) {
          delete state.proofs[id]
          delete state.equivocations[id]
        }
    one.pass(1)
  }
  const { stakes } = present(a.state.tree.entries[a.chain.head], 'the tree has the head')
  const full = 2 * (one.rules.genesis.stakes['c'] ?? 0)
  return { splitsFinality, kept: ((stakes['c'] ?? 0) + (stakes['d'] ?? 0)) / full }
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
  const rules = { absenceMax: checkpoint ? 4 : epochs }
  const newNode = new StakeWorld(validators, { nodes: ['new'], signatures, rules, slot: real.slot })
  const { state: truth } = real.node('a')
  const deceive = (): void => deliver(newNode, 'new', chainOf(forged.node('b').state))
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
  const begun = world.epoch
  world.partition(['a', 'b'], ['c', 'd'])
  const states = (): ProofOfStakeState[] => ['a', 'c'].map((id) => world.node(id).state)
  const isApart = world.passUntil(() => {
    const [a, c] = states()
    return a !== undefined && c !== undefined && contradict(a, c)
  }, 10 * epochsMax)
  const epochs = isApart ? world.epoch - begun : undefined
  world.heal()
  deliver(world, 'a', chainOf(world.node('c').state))
  world.pass(world.rules.slotsPerEpoch)
  return { epochs, punished: Object.keys(world.node('a').state.proofs) }
}
