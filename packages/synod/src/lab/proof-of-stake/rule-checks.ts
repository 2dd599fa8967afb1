// The simulator's checks of an honest proof-of-stake validator. Conflicting finality needs a rare run, so each rule is
// also checked on every step, against a second statement of it (`ReferenceTree`). In a node's state, `decided` lists
// the final blocks, `open` the others, `signed` its own votes, `latest` each validator's newest vote, and `proofs`
// slashing evidence.

import type { BlockId } from '../../chain/index.ts'
import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  ProofOfStake,
  ProofOfStakeOptions,
  ProofOfStakeState,
  Vote,
} from '../../protocols/proof-of-stake/index.ts'
import { declareCheck, type Check, type ParticipantNode } from '../../simulator/index.ts'
import type { Checks } from '../chains/watched-node.ts'
import { forgedSignature } from './lying-validator.ts'
import { checkpointOf, contradict, differenceOf, justifiedOf, textOf } from './reference-branch.ts'
import { entryIn, ReferenceTree } from './reference-tree.ts'

/** Returns a description of the violation, if any. */
type Rule = (state: ProofOfStakeState) => string | undefined

/**
 * Returns a function that adds the checks to an honest node of this run. They are not invariants, because they must run
 * right after a step, and one event of the simulator may consist of several.
 */
export function ruleChecks(options: ProofOfStakeOptions, run: Checks): (node: ProofOfStake) => void {
  const reference = new ReferenceTree(options)
  const validBlocks = declareCheck(run, 'blocks follow the rules')
  const forkChoiceRules = new Map<Check, Rule>([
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
    const checkForkChoice = (): void => {
      for (const [check, rule] of forkChoiceRules) {
        const violation = rule(node.state)
        report(check, violation)
        if (violation !== undefined) return
      }
    }

    // The node's own list would hide a vote that it fails to restore.
    const signed: Vote[] = []
    const restore = node.restore.bind(node)
    node.restore = (record) => {
      if (record.type === 'signed') signed.push(record.vote)
      restore(record)
    }

    const take = node.take.bind(node)
    node.take = (block) => {
      const { tree, decided } = node.state
      const forksBelowFinal = (tree.entries[block.parent]?.height ?? Infinity) < decided.length
      if (!take(block)) return false

      if (forksBelowFinal) report(validBlocks, 'accepted a block that conflicts with a final one')
      else checkForkChoice()
      return true
    }

    const timeout = node.timeout.bind(node)
    node.timeout = (timer) => {
      const before = node.state.signed.at(-1)
      timeout(timer)
      if (timer === 'slot') checkForkChoice()

      const vote = node.state.signed.at(-1)
      if (vote === undefined || vote === before) return
      const isSlashable = signed.some((other) => contradict(vote, other))
      report(honestVotes, isSlashable ? 'signed a slashable vote' : checkOwnVote(node, vote, reference))
      signed.push(vote)
    }
  }
}

/** Nobody knows of an honest validator's vote or block that the validator would forget in a crash. */
export function durableFirst(liars: readonly NodeId[]): Invariant<ParticipantNode<ProofOfStakeState>> {
  return {
    name: 'votes and blocks are stored before they are sent',
    watch: () => (node, nodes) => {
      for (const { id, durable } of nodes) {
        if (id === node.id || liars.includes(id)) continue

        const epoch = node.state.latest[id]?.targetEpoch ?? 0
        if (epoch > (durable.signed.at(-1)?.target.epoch ?? 0))
          return `${node.id} has the vote of ${id} for epoch ${epoch}, which ${id} has not stored`

        const slot = node.state.time?.blockSlots[id]
        if (slot !== undefined && durable.producedSlots?.[slot] !== true)
          return `${node.id} has the block of ${id} for slot ${slot}, which ${id} has not stored`
      }
      return undefined
    },
  }
}

/** False while the node waits for a trusted checkpoint, or for that checkpoint's block. */
function isTakingPart({ awaitsCheckpoint, tree, finalized }: ProofOfStakeState): boolean {
  return !awaitsCheckpoint && finalized.root in tree.entries
}

function headOf({ applied, ledger }: ProofOfStakeState): BlockId {
  return applied.at(-1)?.id ?? ledger.chain
}

/** Each accepted block is valid, and leads to the right stakes and checkpoints. */
function blockRule(reference: ReferenceTree): Rule {
  const checked = new Set<BlockId>()

  return (state) => {
    const firstNew = state.decided.findLastIndex((id) => checked.has(id)) + 1
    for (const id of [...state.decided.slice(firstNew), ...state.open]) {
      const entry = state.tree.entries[id]
      if (entry === undefined || checked.has(id)) continue
      checked.add(id)

      const { block } = entry
      const seals = block.equivocations.flatMap(({ blocks }) => blocks)
      const signed = [block, ...block.payments, ...block.votes, ...block.proofs.flat(), ...seals]
      const isForged = signed.some(({ signature }) => signature.length === forgedSignature.length)
      const expected = isForged ? 'it has a forged signature' : reference.branchOf(state, id)
      if (typeof expected === 'string') return `accepted a block for slot ${block.slot}, although ${expected}`

      const difference = differenceOf(entry, expected)
      if (difference !== undefined) return `${difference} after the block for slot ${block.slot}`
    }
    return undefined
  }
}

function checkHead(state: ProofOfStakeState, reference: ReferenceTree): string | undefined {
  if (!isTakingPart(state)) return undefined
  const actual = entryIn(state, headOf(state))
  const expected = entryIn(state, reference.head(state))
  if (actual === expected) return undefined
  return `follows the block for slot ${actual.block.slot} instead of the one for slot ${expected.block.slot}`
}

/** A node decides what its head's votes finalize, and nothing that no branch has finalized. */
function finalityRule(reference: ReferenceTree): Rule {
  const verifiedFinal = new Set<BlockId>()

  return (state) => {
    if (!isTakingPart(state)) return undefined
    const finalizedBy = (id: BlockId): number => {
      const branch = reference.counted(state, id)
      return entryIn(state, checkpointOf(branch, branch.finalized).root).height
    }

    const { decided } = state
    const finalizedHeight = finalizedBy(headOf(state))
    if (decided.length < finalizedHeight)
      return `has decided ${decided.length} blocks, although its head finalizes ${finalizedHeight}`

    const last = decided.at(-1)
    if (last === undefined || verifiedFinal.has(last)) return undefined
    const isSupported = state.open.some((id) => id in state.tree.entries && finalizedBy(id) >= decided.length)
    if (!isSupported) return `has decided block ${decided.length}, which no votes finalize`
    for (const id of decided) verifiedFinal.add(id)
    return undefined
  }
}

/** The votes that a node holds are genuine, count in the fork choice, and yield evidence if they conflict. */
function checkKnownVotes({ votes, latest, proofs }: ProofOfStakeState): string | undefined {
  for (const [validator, all] of Object.entries(votes)) {
    const recent = all.slice(-8)
    if (recent.some(({ signature }) => signature.length === forgedSignature.length))
      return `has accepted a forged vote in the name of ${validator}`
    if (validator in proofs) continue

    if (recent.some((one) => recent.some((other) => contradict(one, other))))
      return `has conflicting votes by ${validator}, but no evidence`

    const newest = recent.at(-1)
    const counted = latest[validator]
    if (newest === undefined || (counted?.targetEpoch ?? -1) > newest.target.epoch) continue
    if (counted?.root !== newest.head) return `does not count the latest vote by ${validator}`
  }
  return undefined
}

/** A new vote links the latest justified checkpoint of the validator's head to the current one. */
function checkOwnVote({ state, options }: ProofOfStake, vote: Vote, reference: ReferenceTree): string | undefined {
  if (!isTakingPart(state)) return 'voted before it had the trusted checkpoint'

  const epoch = Math.floor(state.slot / options.slotsPerEpoch)
  const branch = reference.branchIn(epoch, state, headOf(state))
  const actual = `${textOf(vote.source)} to ${textOf(vote.target)} with head ${vote.head}`
  const expected = `${textOf(justifiedOf(branch))} to ${textOf(checkpointOf(branch, epoch))} with head ${branch.last}`
  return actual === expected ? undefined : `voted from ${actual}, instead of from ${expected}`
}
