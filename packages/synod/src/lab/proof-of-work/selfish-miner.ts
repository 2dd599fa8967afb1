import { random, type RandomState } from '../../core/index.ts'
import { RaceTree, type RacingBlock } from './race-tree.ts'

export interface SelfishMining {
  /** The attacker's fraction of the total hash power. */
  readonly share: number
  /** The fraction of the honest miners that mine on the attacker's block when two blocks compete: the paper's γ. */
  readonly followed: number
}

/** The blocks that a round has added to the chain, each of which earns a reward. */
export interface Revenue {
  /** The number of the attacker's blocks. */
  readonly own: number
  /** The number of all blocks. */
  readonly all: number
}

/**
 * Simulates one round of selfish mining (Eyal and Sirer 2014, algorithm 1), from one moment at which all miners agree
 * to the next. The attacker withholds its blocks, and publishes them when the others come close, which wastes their
 * work.
 */
export function selfishRound({ share, followed }: SelfishMining, stream: RandomState): Revenue {
  // The blocks that all miners know. Its `head` is the first block that arrived at the greatest height.
  const publicTree = new RaceTree()
  const genesisId = publicTree.head.block.id
  /** The attacker's branch, in which the n-th block has the height n. The first `published` blocks are public. */
  const attackerBlocks: RacingBlock[] = []
  let published = 0

  /** Makes the attacker's first `count` blocks public. */
  const publish = (count: number): void => {
    for (const block of attackerBlocks.slice(published, count)) publicTree.add(block)
    published = Math.max(published, count)
  }

  for (let found = 1; ; found++) {
    const attackerFound = random(stream) < share
    if (attackerFound) {
      // The branches are tied if the attacker has published all of its blocks, and the honest branch is just as long.
      const wasTied = published > 0 && published === attackerBlocks.length && published === publicTree.head.height
      const parent = attackerBlocks.at(-1)?.id ?? genesisId
      attackerBlocks.push({ id: `own ${attackerBlocks.length + 1}`, parent, miner: 'attacker' })

      // A block that breaks a tie wins the round, once it is published after the loop.
      if (wasTied) break
      continue
    }

    // An honest miner has found the block, and normally builds on the head. But if the attacker's last published block
    // is a different one, the two compete, and the fraction `followed` of the honest miners builds on the attacker's.
    const headId = publicTree.head.block.id
    const rival = attackerBlocks[published - 1]
    const followsAttacker = rival !== undefined && rival.id !== headId && random(stream) < followed
    publicTree.add({ id: `honest ${found}`, parent: followsAttacker ? rival.id : headId, miner: 'honest' })

    // The attacker's response depends on the lead that it has left:
    // - Below 0, it has lost the round.
    // - At 1, it publishes all of its blocks (after the loop), and so wins before the others can catch up.
    // - At 0, it publishes all of its blocks too, but only ties with the public chain. The round goes on.
    // - At 2 or more, it publishes just enough blocks to match the public chain, and keeps the rest secret.
    const lead = attackerBlocks.length - publicTree.head.height
    if (lead < 0 || lead === 1) break
    publish(publicTree.head.height)
  }

  publish(attackerBlocks.length)
  return revenueOf(publicTree)
}

function revenueOf({ tree, head }: RaceTree): Revenue {
  let own = 0
  for (const { block } of tree.ancestry(head.block.id)) if (block.miner === 'attacker') own++
  return { own, all: head.height }
}
