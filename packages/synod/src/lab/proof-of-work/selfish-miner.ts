import { random, type RandomState } from '../../core/index.ts'
import { RaceTree, type RacingBlock } from './race-tree.ts'

export interface SelfishMining {
  /** The attacker's fraction of the total hash power. */
  readonly share: number
  /** The fraction of the honest miners that mine on the attacker's block when two blocks compete: the paper's γ. */
  readonly followed: number
}

/** The number of the attacker's blocks in the chain, and the total. */
export interface Revenue {
  readonly own: number
  readonly all: number
}

/**
 * Simulates one round of selfish mining (Eyal and Sirer 2014, algorithm 1), from one moment at which all miners agree
 * to the next. The attacker withholds its blocks, and publishes them when the others come close, which wastes their
 * work.
 */
export function selfishRound({ share, followed }: SelfishMining, stream: RandomState): Revenue {
  const others = new RaceTree()
  const { id: start } = others.head.block
  /** The attacker's blocks. The first `published` of them are public. */
  const own: RacingBlock[] = []
  let published = 0
  const publish = (count: number): void => {
    for (const block of own.slice(published, count)) others.add(block)
    published = Math.max(published, count)
  }
  for (let found = 1; ; found++) {
    const attackerFound = random(stream) < share
    if (attackerFound) {
      own.push({ id: `own ${own.length + 1}`, parent: own.at(-1)?.id ?? start, miner: 'attacker' })
      // The new block breaks a tie between two branches.
      if (published === own.length - 1 && others.head.height === published && published > 0) break
      continue
    }
    const competes = published > 0 && own[published - 1]?.id !== others.head.block.id
    const follows = competes && random(stream) < followed
    const parent = (follows ? own[published - 1]?.id : undefined) ?? others.head.block.id
    others.add({ id: `honest ${found}`, parent, miner: 'honest' })
    const lead = own.length - others.head.height
    // The round ends if the honest miners are ahead, or if they come within one block and the attacker publishes all.
    if (lead < 0) break
    if (lead === 1) {
      publish(own.length)
      break
    }
    publish(others.head.height)
  }
  publish(own.length)
  return revenueOf(others)
}

function revenueOf({ tree, head }: RaceTree): Revenue {
  let own = 0
  for (const { block } of tree.ancestry(head.block.id)) if (block.miner === 'attacker') own++
  return { own, all: head.height }
}
