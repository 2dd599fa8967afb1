import type { Invariant, Milliseconds, NodeId, Watch } from '../../core/index.ts'
import type { DetectorState } from './detector.ts'
import type { DetectorProcessState } from './detector-process.ts'

// Invariants of the failure detectors. A process's "incarnation" is the count of its starts. Each message has a
// "stamp": the sender's incarnation, and a sequence number within it. A detector keeps each sender's latest stamp in
// `heard`.
//
// An invariant's `watch` is called once per run. It returns the check, which is called after each event with the
// process that handled it, and returns a description of the violation or undefined.

/** The view of a detector process that invariants check. */
export interface DetectorNode {
  readonly id: NodeId
  readonly incarnation: number
  readonly state: DetectorProcessState
  /** The state that would survive a power failure. */
  readonly durable: DetectorProcessState
}

/** A detector may wrap an inner one, so a process has two detector states. Each invariant applies to both. */
function statesOf({ state: { detection } }: DetectorNode): readonly DetectorState[] {
  return [detection.output, detection.inner]
}

/** The list of suspects is sorted, has no duplicates, and excludes the process itself. */
const soundOutput: Invariant<DetectorNode> = {
  name: 'sound output',
  watch: () => (node) => {
    for (const { suspected } of statesOf(node)) {
      if (suspected.includes(node.id)) return `${node.id} suspects itself`

      if (!isStrictlyAscending(suspected))
        return `${node.id} suspects ${suspected.join(', ')}: the list is unsorted or has duplicates`
    }
    return undefined
  },
}

function isStrictlyAscending(ids: readonly NodeId[]): boolean {
  let previous = ''
  for (const id of ids) {
    if (id <= previous) return false
    previous = id
  }
  return true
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

/** Reordered messages and those from an earlier incarnation are ignored, so a sender's stamp never goes back. */
const staleMessagesIgnored: Invariant<DetectorNode> = {
  name: 'nothing stale',
  watch: () =>
    watchChanges((self, before, after) => {
      for (const [id, previous] of Object.entries(before.heard)) {
        const current = after.heard[id]
        const goesBack =
          current === undefined ||
          current.incarnation < previous.incarnation ||
          (current.incarnation === previous.incarnation && current.sequence < previous.sequence)
        if (goesBack) return `${self} accepted a message from ${id} that is older than the previous one`
      }
      return undefined
    }),
}

/** A detector with a timeout for each process increases that timeout whenever it withdraws a wrong suspicion. */
const learnsFromMistakes: Invariant<DetectorNode> = {
  name: 'learns from mistakes',
  watch: () =>
    watchChanges((self, before, after) => {
      if (!hasTimeouts(before) || !hasTimeouts(after)) return undefined

      for (const id of before.suspected) {
        // The suspicion was a mistake only if it is now withdrawn, and the process has not restarted meanwhile.
        if (after.suspected.includes(id) || !wasAliveAllAlong(id, before, after)) continue

        if ((after.timeouts[id] ?? 0) <= (before.timeouts[id] ?? 0))
          return `${self} suspected ${id} by mistake, but did not increase its timeout`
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

/** Whether a new message has come from the same incarnation of the process as the previous one, so it never crashed. */
function wasAliveAllAlong(id: NodeId, before: DetectorState, after: DetectorState): boolean {
  const previous = before.heard[id]
  const current = after.heard[id]
  if (previous === undefined || current === undefined) return false
  return current.incarnation === previous.incarnation && current.sequence !== previous.sequence
}

interface WithTimeouts extends DetectorState {
  readonly timeouts: Readonly<Record<NodeId, Milliseconds>>
}

function hasTimeouts(state: DetectorState): state is WithTimeouts {
  return 'timeouts' in state
}

/**
 * Calls `check` for both detectors of the process `self`, with their states before and after each event. A restart
 * resets those states, so the first event of an incarnation is not checked.
 */
function watchChanges(
  check: (self: NodeId, before: DetectorState, after: DetectorState) => string | undefined,
): Watch<DetectorNode> {
  const last = new Map<NodeId, { readonly incarnation: number; readonly states: readonly DetectorState[] }>()

  return (node) => {
    const previous = last.get(node.id)
    const states = statesOf(node)
    // A detector updates its state object in place, so keep copies. Shallow ones are enough, because it replaces the
    // values of fields such as `heard` instead of modifying them.
    last.set(node.id, { incarnation: node.incarnation, states: states.map((state) => Object.assign({}, state)) })
    if (previous?.incarnation !== node.incarnation) return undefined

    for (const [i, after] of states.entries()) {
      const before = previous.states[i]
      if (before === undefined) continue

      const violation = check(node.id, before, after)
      if (violation !== undefined) return violation
    }
    return undefined
  }
}
