import { isSameBytes, type Command, type Index, type Invariant, type NodeId } from '../core/index.ts'
import { jsonOf } from './json-codec.ts'
import type { Decision, ParticipantNode } from './observed-participant.ts'

type AnyNode = ParticipantNode<unknown>

/**
 * Builds the watch function of an invariant, which the simulator calls after every event. It passes each new decision
 * of the node to `check`, which returns the message of a violation, or undefined.
 */
function eachDecision(
  check: (decision: Decision, node: AnyNode, nodes: readonly AnyNode[]) => string | undefined,
): ReturnType<Invariant<AnyNode>['watch']> {
  // For each node, how many of its decisions have been checked.
  const checkedCounts = new Map<NodeId, number>()
  return (node, nodes) => {
    for (let next = checkedCounts.get(node.id) ?? 0; next < node.decided.length; next++) {
      checkedCounts.set(node.id, next + 1)
      const decision = node.decided[next]
      const violation = decision === undefined ? undefined : check(decision, node, nodes)
      if (violation !== undefined) return violation
    }
    return undefined
  }
}

/**
 * Checks that no two participants decide differently, even if one of them crashes afterwards. This is uniform agreement
 * (Cachin, Guerraoui and Rodrigues 2011, Module 5.2).
 */
export const agreement: Invariant<AnyNode> = {
  name: 'agreement',
  watch: () => {
    const firstDecisions = new Map<Index, { readonly id: NodeId; readonly command: Command | undefined }>()
    return eachDecision(({ index, command }, { id }) => {
      const before = firstDecisions.get(index)
      if (before === undefined) firstDecisions.set(index, { id, command })
      // A node that contradicts itself is left to `integrity`.
      if (before === undefined || before.id === id || isSameCommand(before.command, command)) return undefined

      return `${before.id} decided ${commandText(before.command)}, and ${id} decided ${commandText(command)}${where(index)}`
    })
  },
}

/** Checks that a participant decides each index at most once between restarts, and never changes its decision. */
export const integrity: Invariant<AnyNode> = {
  name: 'integrity',
  watch: () => {
    const decisionsByNode = new Map<NodeId, Map<Index, Decision>>()
    return eachDecision((decision, { id }) => {
      const { index, command, incarnation } = decision
      const decided = decisionsByNode.get(id) ?? new Map<Index, Decision>()
      decisionsByNode.set(id, decided)

      const before = decided.get(index)
      decided.set(index, decision)

      if (before?.incarnation === incarnation) return `${id} decided twice without a restart${where(index)}`
      if (before === undefined || isSameCommand(before.command, command)) return undefined
      return `${id} decided ${commandText(before.command)}, and after a restart ${commandText(command)}${where(index)}`
    })
  },
}

/** Checks that every decided value was the argument of an input, at any node. */
export const validity: Invariant<AnyNode> = {
  name: 'validity',
  watch: () => {
    // The JSON texts of all inputs so far, and how many of each node's inputs they include.
    const proposals = new Set<string>()
    const inputCounts = new Map<NodeId, number>()
    return eachDecision(({ index, command }, { id }, nodes) => {
      // A no-op has no command, and needs no proposal.
      if (command === undefined) return undefined

      for (const node of nodes) {
        for (const { argument } of node.inputs.slice(inputCounts.get(node.id))) proposals.add(JSON.stringify(argument))
        inputCounts.set(node.id, node.inputs.length)
      }

      const proposed = proposals.has(JSON.stringify(jsonOf(command)))
      return proposed ? undefined : `${id} decided ${commandText(command)}${where(index)}, which no process proposed`
    })
  },
}

/**
 * The safety properties of consensus: `agreement`, `integrity` and `validity`. Termination, the fourth property, is
 * covered by the liveness check.
 */
export const consensusInvariants: readonly Invariant<AnyNode>[] = [agreement, integrity, validity]

function isSameCommand(a: Command | undefined, b: Command | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return isSameBytes(a.bytes, b.bytes)
}

function commandText(command: Command | undefined): string {
  if (command === undefined) return 'a no-op'
  return JSON.stringify(jsonOf(command)) ?? `${command.bytes.length} bytes with checksum ${command.checksum}`
}

/** Names the index in a message, except the first, which is the only one of a protocol that decides once. */
function where(index: Index): string {
  return index === 1 ? '' : ` at ${index}`
}
