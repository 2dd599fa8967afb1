import type { Digest, Invariant, NodeId } from '../../core/index.ts'
import { firstViewOf } from './configuration.ts'
import type { Proposal, Sequence, StableCheckpoint, View } from './messages.ts'
import { faultsOf, weakQuorumOf } from './quorums.ts'
import { decidedOf, entryAt, type PbftState } from './state.ts'

// PBFT's safety properties, which the simulator checks as it runs. "§4.2" cites the PBFT paper, and f is the number of
// faulty replicas that the cluster tolerates. `faultsOf` returns f, and `weakQuorumOf` returns f + 1.
//
// In a replica's state, `slots` has the votes for each recent sequence number. A slot's `prepared` is the proposal that
// a quorum has prepared. `stable` is the latest checkpoint that a quorum has signed. `decidedOf` returns the last
// sequence number in the replica's log, and `entryAt` returns a decided request with the `certificate` that proves it.
//
// Each invariant has two parts:
// - `watch` creates a checker for one run. The checker is called with one replica and the list of all honest replicas,
//   and returns a description of a violation, or undefined.
// - `precondition` says whether a bug could have violated the invariant yet. It is used only for statistics.

/** An honest replica, as seen by a global observer. Omit faulty replicas: nothing is guaranteed about their state. */
export interface PbftNode {
  readonly id: NodeId
  readonly state: PbftState
  /** The state that would survive a power failure. */
  readonly durable: PbftState
}

/** Detects two replicas that report different digests for the same key. */
class FirstReports<Key> {
  private readonly first = new Map<Key, { readonly id: NodeId; readonly digest: Digest }>()

  /** Notes the report. If the first report for this key had another digest, returns the replica that made it. */
  findConflict(key: Key, id: NodeId, digest: Digest): NodeId | undefined {
    const firstReport = this.first.get(key)
    if (firstReport === undefined) {
      this.first.set(key, { id, digest })
      return undefined
    }
    return firstReport.digest === digest ? undefined : firstReport.id
  }
}

/** §4.2: two honest replicas never prepare different requests for the same view and sequence number. */
const oneRequestPrepared: Invariant<PbftNode> = {
  name: 'one request is prepared for a view and a sequence number',
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    const reports = new FirstReports<string>()
    const checked = new WeakSet<Proposal>()

    return ({ id, state }) => {
      for (const { prepared } of Object.values(state.slots)) {
        if (prepared === undefined || checked.has(prepared)) continue
        checked.add(prepared)

        const { view, sequence, digest } = prepared
        const other = reports.findConflict(`${view}/${sequence}`, id, digest)
        if (other !== undefined) return `${other} and ${id} prepared different requests for ${sequence} in view ${view}`
      }
      return undefined
    }
  },
}

/** §4.2: a decided request has been prepared by f + 1 honest replicas. View changes rely on this. */
const durableQuorum: Invariant<PbftNode> = {
  name: 'what is decided is on the disks of f + 1 honest replicas',
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    const checkedThrough = new Map<NodeId, Sequence>()

    return (node, honest) => {
      const { state, id } = node
      const decided = decidedOf(state)
      const alreadyChecked = checkedThrough.get(id) ?? 0
      checkedThrough.set(id, decided)

      for (let sequence = alreadyChecked + 1; sequence <= decided; sequence++) {
        const digest = entryAt(state, sequence)?.certificate.digest
        // The entry is no longer in the log, because a snapshot that f + 1 replicas attested to has replaced it.
        if (digest === undefined) continue
        const holders = honest.filter(({ durable }) => preservesDecision(durable, sequence, digest))
        if (holders.length < weakQuorumOf(state))
          return `${id} decided ${sequence}, which is on only ${holders.length} of the disks`
      }
      return undefined
    }
  },
}

/** Whether a replica with this durable state could report the request in a view change, or will never be asked to. */
function preservesDecision(state: PbftState, sequence: Sequence, digest: Digest): boolean {
  // A replica that is under repair after data loss takes no part in view changes until a later checkpoint is stable.
  if (state.repair !== undefined) return true
  // No view change asks about a request that a stable checkpoint or a snapshot (`compacted`) covers.
  if (sequence <= Math.max(state.stable.sequence, state.compacted)) return true

  return state.slots[sequence]?.prepared?.digest === digest || entryAt(state, sequence)?.certificate.digest === digest
}

/** §4.3: all honest replicas reach the same states. */
const oneCheckpoint: Invariant<PbftNode> = {
  name: 'a stable checkpoint is one state',
  precondition: ({ state }) => state.stable.sequence > 0,
  watch: () => {
    const reports = new FirstReports<Sequence>()
    const checked = new WeakSet<StableCheckpoint>()

    return ({ id, state }) => {
      if (checked.has(state.stable)) return undefined
      checked.add(state.stable)

      const other = reports.findConflict(state.stable.sequence, id, state.stable.digest)
      return other === undefined ? undefined : `${other} and ${id} have different states at ${state.stable.sequence}`
    }
  },
}

/** §4.5.2: faulty replicas can neither force endless view changes nor drive the honest replicas' views apart. */
export const viewsStayTogether: Invariant<PbftNode> = {
  name: 'no honest replica is more than one view ahead of f + 1 honest ones',
  // View numbers jump when the voters change: each set of voters, a "configuration", has its own first view.
  precondition: ({ state }) => state.view > firstViewOf(state.configuration),
  watch: () => {
    const checkedViews = new Map<NodeId, View>()

    return ({ id, state }, honest) => {
      if (checkedViews.get(id) === state.view) return undefined
      checkedViews.set(id, state.view)

      // No replica is in a view before the first, so a replica in the first or second view cannot be too far ahead.
      if (state.view <= firstViewOf(state.configuration) + 1) return undefined

      // A replica that is under repair after data loss has forgotten its view, so it is assumed to have been near.
      const near = honest.filter((other) => other.state.view >= state.view - 1 || other.state.repair !== undefined)
      if (near.length > faultsOf(state)) return undefined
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
