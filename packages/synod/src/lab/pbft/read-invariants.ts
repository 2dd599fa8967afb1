import type { Invariant, NodeId } from '../../core/index.ts'
import { committedOf, decidedOf, faultsOf, quorumOf, type PbftNode } from '../../protocols/pbft/index.ts'

/** The honest replicas that have durably prepared one request in one view, and so have sent a commit for it. */
interface Preparation {
  readonly sequence: number
  readonly replicas: Set<NodeId>
}

/**
 * An invariant of simulated PBFT runs. A linearizable read relies on each replica's report of how far it has voted to
 * commit (`committedOf`).
 *
 * Once a quorum less f of honest replicas have prepared a request, the f faulty ones can complete its quorum, and any
 * replica may decide it at any time. Those honest replicas have then "helped to commit" it. From then on, the report of
 * each of them must cover the request, in all later views.
 */
export const reportCoversCommits: Invariant<PbftNode> = {
  name: 'a replica reports what it has helped to commit',
  precondition: ({ state }) => decidedOf(state) > 0,
  watch: () => {
    const preparations = new Map<string, Preparation>()
    /** The prepared certificates that have already been recorded. */
    const seen = new WeakSet<object>()
    /** The highest sequence number that each replica has helped to commit. */
    const helped = new Map<NodeId, number>()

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
          helped.set(replica, Math.max(preparation.sequence, helped.get(replica) ?? 0))
      }
    }

    return (node) => {
      recordPreparations(node)

      // A replica under repair reports nothing, and a report always covers what the replica has decided itself.
      const { id, state } = node
      const sequence = helped.get(id) ?? 0
      if (state.repair !== undefined || sequence <= decidedOf(state)) return undefined

      const reported = committedOf(state)
      return reported >= sequence ? undefined : `${id} has helped to commit ${sequence}, but would report ${reported}`
    }
  },
}
