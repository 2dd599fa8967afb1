// The safety properties of consensus, as invariants for the simulator. The simulator calls an invariant's `watch` once
// per run, and then calls the function that `watch` returned after every event.

import { decodeUtf8, isSameBytes, type Command, type Index, type Invariant, type NodeId } from '../../core/index.ts'
import { jsonOf, textOf } from './json-codec.ts'
import type { Decision, ParticipantNode } from './participant-node.ts'

type AnyNode = ParticipantNode<unknown>

/** The precondition of all these invariants: until a node decides, they have nothing to check. */
function hasDecided({ decided }: AnyNode): boolean {
  return decided.length > 0
}

/**
 * Builds the function that an invariant's `watch` returns. It passes each new decision of the node to `check`, which
 * returns the message of a violation, or undefined.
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
  precondition: hasDecided,
  watch: () => {
    const firstDecisions = new Map<Index, { readonly id: NodeId; readonly command: Command | undefined }>()
    return eachDecision(({ index, command }, { id }) => {
      const first = firstDecisions.get(index)
      if (first === undefined) {
        firstDecisions.set(index, { id, command })
        return undefined
      }

      // A node that contradicts itself is reported by `integrity` instead.
      if (first.id === id || isSameCommand(first.command, command)) return undefined
      return `${first.id} decided ${commandText(first.command)}, and ${id} decided ${commandText(command)}${atIndexText(index)}`
    })
  },
}

/** Checks that a participant decides each index at most once between restarts, and never changes its decision. */
export const integrity: Invariant<AnyNode> = {
  name: 'integrity',
  precondition: hasDecided,
  watch: () => {
    const decisionsByNode = new Map<NodeId, Map<Index, Decision>>()
    return eachDecision((decision, { id }) => {
      const { index, command, incarnation } = decision
      const decided = decisionsByNode.get(id) ?? new Map<Index, Decision>()
      decisionsByNode.set(id, decided)

      const before = decided.get(index)
      decided.set(index, decision)

      // A node's incarnation number grows with each restart.
      if (before?.incarnation === incarnation) return `${id} decided twice without a restart${atIndexText(index)}`
      if (before === undefined || isSameCommand(before.command, command)) return undefined
      return `${id} decided ${commandText(before.command)}, and after a restart ${commandText(command)}${atIndexText(index)}`
    })
  },
}

/** Checks that every decided value was the argument of an input, at any node. */
export const validity: Invariant<AnyNode> = {
  name: 'validity',
  precondition: hasDecided,
  watch: () => {
    // The JSON texts of all inputs so far.
    const proposals = new Set<string>()
    // For each node, how many of its inputs are in `proposals` already.
    const inputCounts = new Map<NodeId, number>()
    return eachDecision(({ index, command }, { id }, nodes) => {
      // A no-op has no command, and needs no proposal.
      if (command === undefined) return undefined

      for (const node of nodes) {
        const newInputs = node.inputs.slice(inputCounts.get(node.id))
        for (const { argument } of newInputs) proposals.add(JSON.stringify(argument))
        inputCounts.set(node.id, node.inputs.length)
      }

      // A proposed string may be decided as JSON, or as plain text, which `LockStep` does.
      const readings = [jsonOf(command), decodeUtf8(command.bytes)]
      const proposed = readings.some((value) => proposals.has(JSON.stringify(value)))
      return proposed
        ? undefined
        : `${id} decided ${commandText(command)}${atIndexText(index)}, which no process proposed`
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
  if (command === undefined) return 'the default (a no-op)'

  const text = JSON.stringify(jsonOf(command)) ?? JSON.stringify(textOf(command))
  return text ?? `${command.bytes.length} bytes with checksum ${command.checksum}`
}

/** The suffix " at 7" of a message. Index 1 gets none, because many protocols decide only that index. */
function atIndexText(index: Index): string {
  return index === 1 ? '' : ` at ${index}`
}
