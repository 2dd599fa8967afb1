import type {
  Block,
  ProofOfStake,
  ProofOfStakeOptions,
  ProofOfStakeState,
  Vote,
} from '../../protocols/proof-of-stake/index.ts'
import { declareCheck, type Check } from '../../simulator/index.ts'
import type { Checks } from '../chains/watched-node.ts'
import { contradict } from './conflicting-votes.ts'
import { ReferenceTree } from './reference-tree.ts'
import { blockRule, checkHead, checkKnownVotes, checkOwnVote, finalityRule, type Rule } from './validator-rules.ts'

// The simulator's checks of an honest proof-of-stake validator. A bug rarely goes as far as finalizing conflicting
// blocks. So each rule is also checked at every step, against an independent implementation (`ReferenceTree`). This
// file decides when each rule is checked, and validator-rules.ts has the rules.
//
// In a node's state, `decided` lists the final blocks, and `signed` its own votes.

/**
 * Whether the block competes with a final one. Heights start at 1, so with five final blocks, a new block's parent must
 * have a height of at least 5.
 */
function forksBelowFinal({ tree, decided }: ProofOfStakeState, block: Block): boolean {
  const parent = tree.entries[block.parent]
  return parent !== undefined && parent.height < decided.length
}

/**
 * Returns a function that adds the checks to an honest node of this run, by wrapping the node's methods. Ordinary
 * invariants would come too late: they run after an event of the simulator, in which a node may take several steps.
 *
 *   The node ...       What is checked
 *   adds a block       the block conflicts with no final one; all `stateRules`
 *   begins a slot      all `stateRules`
 *   signs a vote       the vote contradicts none of its earlier ones; `checkOwnVote`
 */
export function ruleChecks(options: ProofOfStakeOptions, run: Checks): (node: ProofOfStake) => void {
  const reference = new ReferenceTree(options)
  const validBlocks = declareCheck(run, 'blocks follow the rules')
  const stateRules = new Map<Check, Rule>([
    [validBlocks, blockRule(reference)],
    [declareCheck(run, 'the heaviest branch wins'), (state) => checkHead(state, reference)],
    [declareCheck(run, 'finality follows the votes'), finalityRule(reference)],
    [declareCheck(run, 'received votes take effect'), checkKnownVotes],
  ])
  const honestVotes = declareCheck(run, 'honest votes follow the rules')

  return (node) => {
    const report = (check: Check, violation: string | undefined): void => {
      check.markInForce()
      if (violation !== undefined) check.fail(`${node.env.self} ${violation}`)
    }
    // The first violation is enough, and the later rules assume that the blocks are valid.
    const checkState = (): void => {
      for (const [check, rule] of stateRules) {
        const violation = rule(node.state)
        report(check, violation)
        if (violation !== undefined) return
      }
    }

    // The checks keep their own list of the node's votes. The node's list would hide a vote that it fails to restore.
    const ownVotes: Vote[] = []
    const restore = node.restore.bind(node)
    node.restore = (record) => {
      if (record.type === 'signed') ownVotes.push(record.vote)
      restore(record)
    }

    // `take` adds a block to the tree, and returns whether it did.
    const take = node.take.bind(node)
    node.take = (block) => {
      // Test this first, because taking the block may make further blocks final.
      const isConflicting = forksBelowFinal(node.state, block)
      if (!take(block)) return false

      if (isConflicting) report(validBlocks, 'accepted a block that conflicts with a final one')
      else checkState()
      return true
    }

    // A timer may begin a slot, or make the node vote.
    const timeout = node.timeout.bind(node)
    node.timeout = (timer) => {
      const before = node.state.signed.at(-1)
      timeout(timer)
      if (timer === 'slot') checkState()

      const vote = node.state.signed.at(-1)
      if (vote === undefined || vote === before) return
      const isSlashable = ownVotes.some((other) => contradict(vote, other))
      report(honestVotes, isSlashable ? 'signed a slashable vote' : checkOwnVote(node, vote, reference))
      ownVotes.push(vote)
    }
  }
}
