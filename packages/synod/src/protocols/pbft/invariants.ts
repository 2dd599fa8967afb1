import type { Digest, Invariant, NodeId } from '../../core/index.ts'
import { firstViewOf } from './configuration.ts'
import type { Proposal, Sequence, StableCheckpoint, View } from './messages.ts'
import { faultsOf, weakQuorumOf } from './quorums.ts'
import { decidedOf, entryAt, type PbftState } from './state.ts'

// The safety properties that the simulator checks. An invariant's `watch` returns a function that is called with a
// replica and with all honest replicas. That function describes a violation, or returns undefined.

/** An honest replica, as seen by a global observer. Omit faulty replicas: nothing is guaranteed about their state. */
export interface PbftNode {
  readonly id: NodeId
  readonly state: PbftState
  /** The state that would survive a power failure. */
  readonly durable: PbftState
}

/** Remembers the first replica to report a digest for each key, and returns it if a later report differs. */
class FirstReports<Key> {
  private readonly first = new Map<Key, { readonly id: NodeId; readonly digest: Digest }>()

  findConflict(key: Key, id: NodeId, digest: Digest): NodeId | undefined {
    const before = this.first.get(key)
    if (before === undefined) {
      this.first.set(key, { id, digest })
      return undefined
    }
    return before.digest === digest ? undefined : before.id
  }
}

/** §4.2: prepared(m, v, n, i) and prepared(m', v, n, j) imply m = m' for all honest i and j. */
const oneRequestPrepared: Invariant<PbftNode> = {
  name: 'one request is prepared for a view and a sequence number',
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    const reports = new FirstReports<string>()
    const seen = new WeakSet<Proposal>()

    return ({ id, state }) => {
      for (const { prepared } of Object.values(state.slots)) {
        if (prepared === undefined || seen.has(prepared)) continue
        seen.add(prepared)

        const { view, sequence, digest } = prepared
        const other = reports.findConflict(`${view}/${sequence}`, id, digest)
        if (other !== undefined) return `${other} and ${id} prepared different requests for ${sequence} in view ${view}`
      }
      return undefined
    }
  },
}

/** §4.2: committed-local(m, v, n, i) implies that f + 1 honest replicas have prepared m. View changes rely on this. */
const durableQuorum: Invariant<PbftNode> = {
  name: 'what is decided is on the disks of f + 1 honest replicas',
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    const checkedThrough = new Map<NodeId, Sequence>()

    return (node, honest) => {
      const { state, id } = node
      const decided = decidedOf(state)
      const before = checkedThrough.get(id) ?? 0
      checkedThrough.set(id, decided)

      for (let sequence = before + 1; sequence <= decided; sequence++) {
        const digest = entryAt(state, sequence)?.certificate.digest
        // Covered by a snapshot that f + 1 other replicas attested to.
        if (digest === undefined) continue
        const holders = honest.filter(({ durable }) => holds(durable, sequence, digest))
        if (holders.length < weakQuorumOf(state))
          return `${id} decided ${sequence}, which is on only ${holders.length} of the disks`
      }
      return undefined
    }
  },
}

/** Whether this durable state could report the request in a view change, or will never be asked to. */
function holds(state: PbftState, sequence: Sequence, digest: Digest): boolean {
  // A replica that lost the request takes no part in view changes until a later checkpoint is stable.
  if (state.repair !== undefined || sequence <= Math.max(state.stable.sequence, state.compacted)) return true
  return state.slots[sequence]?.prepared?.digest === digest || entryAt(state, sequence)?.certificate.digest === digest
}

/** §4.3: all honest replicas reach the same states. */
const oneCheckpoint: Invariant<PbftNode> = {
  name: 'a stable checkpoint is one state',
  precondition: ({ state }) => state.stable.sequence > 0,
  watch: () => {
    const reports = new FirstReports<Sequence>()
    const seen = new WeakSet<StableCheckpoint>()

    return ({ id, state }) => {
      if (seen.has(state.stable)) return undefined
      seen.add(state.stable)

      const other = reports.findConflict(state.stable.sequence, id, state.stable.digest)
      return other === undefined ? undefined : `${other} and ${id} have different states at ${state.stable.sequence}`
    }
  },
}

/** §4.5.2: faulty replicas can neither force endless view changes nor drive the honest replicas' views apart. */
export const viewsStayTogether: Invariant<PbftNode> = {
  name: 'no honest replica is more than one view ahead of f + 1 honest ones',
  precondition: ({ state }) => state.view > firstViewOf(state.configuration),
  watch: () => {
    const views = new Map<NodeId, View>()

    return ({ id, state }, honest) => {
      if (views.get(id) === state.view) return undefined
      views.set(id, state.view)

      const near = honest.filter((other) => other.state.view >= state.view - 1 || other.state.repair !== undefined)
      if (state.view <= firstViewOf(state.configuration) + 1 || near.length > faultsOf(state)) return undefined
      return `${id} is in view ${state.view}, and only ${near.length} honest replicas are in view ${state.view - 1} or later`
    }
  },
}

/** PBFT's invariants, in the paper's terms. Agreement is checked separately, as for every consensus protocol. */
export const pbftInvariants: readonly Invariant<PbftNode>[] = [
  oneRequestPrepared,
  durableQuorum,
  oneCheckpoint,
  viewsStayTogether,
]
