import type { Invariant, Milliseconds, NodeId, Watch } from '../../core/index.ts'
import type { DetectorState } from './detector.ts'
import type { DetectorProcessState } from './detector-process.ts'

/** The view of a detector process that invariants check. */
export interface DetectorNode {
  readonly id: NodeId
  readonly incarnation: number
  readonly state: DetectorProcessState
  readonly durable: DetectorProcessState
}

/** The states of a process's outer and inner detector. Each invariant applies to both. */
function statesOf({ state: { detection } }: DetectorNode): readonly DetectorState[] {
  return [detection.output, detection.inner]
}

/** The list of suspects is sorted, has no duplicates, and excludes the process itself. */
const soundOutput: Invariant<DetectorNode> = {
  name: 'sound output',
  watch: () => (node) => {
    for (const { suspected } of statesOf(node)) {
      if (suspected.includes(node.id)) return `${node.id} suspects itself`
      if (suspected.some((id, i) => id <= (suspected[i - 1] ?? '')))
        return `${node.id} suspects ${suspected.join(', ')}: the list is unsorted or has duplicates`
    }
    return undefined
  },
}

/** An incarnation number is durable before any message carries it, so it is never reused. */
const durableIncarnations: Invariant<DetectorNode> = {
  name: 'durable lives',
  watch: () => (node, nodes) => {
    for (const { heard } of statesOf(node)) {
      for (const { id, durable } of nodes) {
        const stamp = heard[id]
        if (stamp !== undefined && stamp.incarnation > durable.incarnation)
          return `${node.id} has heard from incarnation ${stamp.incarnation} of ${id}, which is not durable`
      }
    }
    return undefined
  },
}

/** Reordered messages and those from an earlier incarnation are ignored. */
const staleMessagesIgnored: Invariant<DetectorNode> = {
  name: 'nothing stale',
  watch: () =>
    withinIncarnation((node, before) => {
      for (const [i, { heard }] of statesOf(node).entries()) {
        for (const [id, previous] of Object.entries(before[i]?.heard ?? {})) {
          const current = heard[id]
          const goesBack =
            current === undefined ||
            current.incarnation < previous.incarnation ||
            (current.incarnation === previous.incarnation && current.sequence < previous.sequence)
          if (goesBack) return `${node.id} accepted a message from ${id} that is older than the previous one`
        }
      }
      return undefined
    }),
}

/** Withdrawing a suspicion of a process that has not restarted increases its timeout. */
const learnsFromMistakes: Invariant<DetectorNode> = {
  name: 'learns from mistakes',
  watch: () =>
    withinIncarnation((node, before) => {
      for (const [i, state] of statesOf(node).entries()) {
        const previous = before[i]
        if (previous === undefined || !hasTimeouts(previous) || !hasTimeouts(state)) continue
        for (const id of previous.suspected) {
          // Only a new message from an already known incarnation proves that the suspicion was false.
          const stampBefore = previous.heard[id]
          const stamp = state.heard[id]
          if (state.suspected.includes(id) || stampBefore === undefined || stamp === undefined) continue
          if (stamp.incarnation !== stampBefore.incarnation || stamp.sequence === stampBefore.sequence) continue

          if ((state.timeouts[id] ?? 0) <= (previous.timeouts[id] ?? 0))
            return `${node.id} suspected ${id} by mistake, but did not increase its timeout`
        }
      }
      return undefined
    }),
}

export const detectorInvariants: readonly Invariant<DetectorNode>[] = [
  soundOutput,
  durableIncarnations,
  staleMessagesIgnored,
  learnsFromMistakes,
]

interface WithTimeouts extends DetectorState {
  readonly timeouts: Readonly<Record<NodeId, Milliseconds>>
}

function hasTimeouts(state: DetectorState): state is WithTimeouts {
  return 'timeouts' in state
}

/** Calls `check` for each change within one incarnation, with the state before it. */
function withinIncarnation(
  check: (node: DetectorNode, before: readonly DetectorState[]) => string | undefined,
): Watch<DetectorNode> {
  const last = new Map<NodeId, { readonly incarnation: number; readonly states: readonly DetectorState[] }>()
  return (node) => {
    const before = last.get(node.id)
    last.set(node.id, {
      incarnation: node.incarnation,
      states: statesOf(node).map((state) => Object.assign({}, state)),
    })
    return before?.incarnation === node.incarnation ? check(node, before.states) : undefined
  }
}
