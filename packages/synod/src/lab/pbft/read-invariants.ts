import type { Invariant, NodeId } from '../../core/index.ts'
import { committedOf, decidedOf, faultsOf, quorumOf, type PbftNode } from '../../protocols/pbft/index.ts'

/** The honest replicas that have durably prepared one request in one view, and so have sent a commit for it. */
interface Preparation {
  readonly sequence: number
  readonly replicas: Set<NodeId>
}

/**
 * An invariant of simulated PBFT runs. A linearizable read asks the replicas how far they have voted to commit
 * (`committedOf`), and waits until that much is executed. A report that is too low could make a read miss a write.
 *
 * Take four replicas, of which one may be faulty, so that a quorum is three. Once two honest replicas have prepared a
 * request, the faulty one can complete the quorum, and the request may be decided at any time. In general, that takes
 * a quorum minus f honest replicas, where f may be faulty. These replicas have "helped to commit" the request. From
 * then on, the report of each must cover the request, in all later views.
 */
export const reportCoversCommits: Invariant<PbftNode> = {
  name: 'a replica reports what it has helped to commit',
  // A run counts as a test of this invariant only once something is decided.
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    /** By view and sequence number. */
    const preparations = new Map<string, Preparation>()
    /** The prepared certificates that have already been recorded. */
    const seen = new WeakSet<object>()
    /** The highest sequence number that each replica has helped to commit. */
    const helpedThrough = new Map<NodeId, number>()

    const recordPreparations = ({ id, durable }: PbftNode): void => {
      for (const { prepared } of Object.values(durable.slots)) {
        if (prepared === undefined || seen.has(prepared)) continue
        seen.add(prepared)

        const key = `${prepared.view}/${prepared.sequence}`
        const preparation = preparations.get(key) ?? { sequence: prepared.sequence, replicas: new Set() }
        preparations.set(key, preparation)
        preparation.replicas.add(id)
        if (preparation.replicas.size < quorumOf(durable) - faultsOf(durable)) continue

        for (const replica of preparation.replicas)
          helpedThrough.set(replica, Math.max(preparation.sequence, helpedThrough.get(replica) ?? 0))
      }
    }

    return (node) => {
      recordPreparations(node)

      // There is nothing to check during a repair, in which a replica reports nothing. Nor is there if the replica has
      // decided the sequence number itself, because a report always covers the replica's own decisions.
      const { id, state } = node
      const sequence = helpedThrough.get(id) ?? 0
      if (state.repair !== undefined || sequence <= decidedOf(state)) return undefined

      const reported = committedOf(state)
      return reported >= sequence ? undefined : `${id} has helped to commit ${sequence}, but would report ${reported}`
    }
  },
}
