import { ownSigner } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import { keepsEarlierRules } from './activation.ts'
import type { Branch } from './branch-state.ts'
import { isPossible, isSigned, signChoice, type Choice } from './choice.ts'
import { entryOf, type Node } from './node.ts'

// How a stakeholder's vote for producers reaches the chain. In the code, such a vote is a `Choice`.
//
// Each holder numbers its votes 1, 2, 3 and so on (`sequence`), and a branch must include them in that order, without
// gaps. A switch to another branch can take a vote out of the chain again. So every node keeps each vote "pending"
// until an irreversible block contains it, and sends it to its peers whenever its chain lacks it.
//
// Three records keep track of each holder's votes:
//
// - `state.pendingChoices` has its pending votes.
// - `state.choices` has the highest-numbered vote that this node has seen.
// - A branch's `choices` has its last vote in that branch. `entryOf(node, block)` returns the branch that ends at a
//   block, such as the `head`, which is the newest block of the node's chain.

/** The number of votes by which a holder may be ahead of the chain. It bounds the memory that one holder can use. */
const choicesAheadMax = 100
/** The number of votes that a producer puts into one block. */
const choicesPerBlockMax = 1000

/** Casts this node's vote. Returns false if the vote is not acceptable. */
export function castVote(node: Node, producers: readonly NodeId[]): boolean {
  if (!Array.isArray(producers)) throw new TypeError(`elect takes an array of names, as in elect(['a', 'b'])`)
  if (!isAcceptable(node, nextChoice(node, producers))) return false

  signAndSendChoice(node, producers)
  return true
}

function nextChoice({ state, env }: Node, producers: readonly NodeId[]): Omit<Choice, 'signature'> {
  const sequence = (state.choices[env.self]?.sequence ?? 0) + 1
  return { holder: env.self, producers: [...producers], sequence }
}

function signAndSendChoice(node: Node, producers: readonly NodeId[]): void {
  const { state, env } = node
  const choice = signChoice(state.ledger.chain, nextChoice(node, producers), ownSigner(env))

  rememberChoice(node, choice)
  // A chain that an earlier release began keeps that release's election rules until its operators switch. Until then,
  // the node may still be downgraded, and the earlier release could not read this record. So it is not written.
  if (!keepsEarlierRules(node)) env.persist({ type: 'voted', choice })
  sendChoice(node, choice)
}

/** Keeps and relays a vote, unless it is known or invalid. */
export function onChoice(node: Node, choice: Choice, from: NodeId): void {
  const { state, env } = node
  if (!isAcceptable(node, choice) || !isSigned(state.ledger.chain, choice, env)) return

  rememberChoice(node, choice)
  sendChoice(node, choice, from)
}

/** Keeps the votes that new blocks contain. If one of them has the number of our latest vote, casts ours again. */
export function onChoicesInBlocks(node: Node, choices: readonly Choice[]): void {
  const { state, env } = node
  const ownChoice = state.choices[env.self]
  for (const choice of choices) rememberChoice(node, choice)
  if (ownChoice === undefined) return

  // This happens after a node has lost its disk. Suppose that it casts a vote, numbered 1, and then fetches a block
  // with its forgotten vote number 1. The chain will never accept the new vote, unless it gets a higher number.
  const rival = choices.find(({ holder, sequence }) => holder === env.self && sequence === ownChoice.sequence)
  const isDisplaced = rival !== undefined && JSON.stringify(rival.producers) !== JSON.stringify(ownChoice.producers)
  if (isDisplaced) signAndSendChoice(node, ownChoice.producers)
}

/** Whether the vote is from a stakeholder, is well-formed, is new, and is not too far ahead of the head's branch. */
function isAcceptable(node: Node, choice: Omit<Choice, 'signature'>): boolean {
  const { options, chain } = node
  const { holder, sequence } = choice

  const hasStake = (options.genesis.stakes[holder] ?? 0) > 0
  // `isPossible` checks that the vote has valid names, and no more of them than there are seats (`options.producers`).
  if (!hasStake || !isPossible(choice, options.producers)) return false

  const lastInChain = lastSequenceIn(entryOf(node, chain.head), holder)
  return sequence > lastInChain && sequence <= lastInChain + choicesAheadMax && !isPending(node, choice)
}

/** Whether a vote with this holder and number is being kept. A holder's pending votes are sorted by number. */
function isPending({ state }: Node, { holder, sequence }: Pick<Choice, 'holder' | 'sequence'>): boolean {
  const pending = state.pendingChoices?.[holder] ?? []
  return pending.findLast((other) => other.sequence <= sequence)?.sequence === sequence
}

/** The number of the holder's last vote in this branch. */
function lastSequenceIn({ choices }: Branch, holder: NodeId): number {
  return choices[holder]?.sequence ?? 0
}

/** Keeps a valid vote, whether it came alone or in a block. */
export function rememberChoice(node: Node, choice: Choice): void {
  const { state } = node
  const { holder, sequence } = choice
  if (isPending(node, choice)) return

  state.pendingChoices ??= {}
  const pending = state.pendingChoices[holder] ?? []
  const position = pending.findLastIndex((other) => other.sequence < sequence) + 1
  pending.splice(position, 0, choice)
  state.pendingChoices[holder] = pending

  if (sequence > (state.choices[holder]?.sequence ?? 0)) state.choices[holder] = choice
}

/** Drops the pending votes that an irreversible block contains. */
export function forgetIrreversibleChoices(node: Node): void {
  const { pendingChoices = {}, irreversible } = node.state
  const irreversibleBranch = entryOf(node, irreversible)

  for (const [holder, pending] of Object.entries(pendingChoices)) {
    const stillPending = pending.filter(({ sequence }) => sequence > lastSequenceIn(irreversibleBranch, holder))
    if (stillPending.length > 0) pendingChoices[holder] = stillPending
    else delete pendingChoices[holder]
  }
}

/** The votes that a block on top of the head should include. */
export function choicesForNextBlock(node: Node): readonly Choice[] {
  const { state, chain } = node
  const head = entryOf(node, chain.head)

  const ready: Choice[] = []
  for (const [holder, pending] of Object.entries(state.pendingChoices ?? {})) {
    // Take the votes that continue the holder's numbers in the chain. Skip those that the chain has, and any after a
    // gap.
    let expected = lastSequenceIn(head, holder) + 1
    for (const choice of pending) {
      if (choice.sequence !== expected) continue
      ready.push(choice)
      expected++
    }
  }
  return ready.slice(0, choicesPerBlockMax)
}

/** Sends the votes that the chain lacks once more, because messages may be lost. */
export function resendChoices(node: Node): void {
  for (const choice of choicesForNextBlock(node)) sendChoice(node, choice)
}

/**
 * Sends a vote to all peers but `except`. `send` waits until our records are durable, so that after a crash a holder
 * never reuses the number of a vote that others have seen.
 */
function sendChoice({ env, nodes }: Node, choice: Choice, except?: NodeId): void {
  for (const id of nodes) {
    if (id !== env.self && id !== except) env.send(id, { type: 'choice', choice })
  }
}
