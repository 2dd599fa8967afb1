import type { NodeId } from '../../../core/index.ts'
import type { Situation, SituationNode, SystemProperty } from '../../../explorer/index.ts'
import type { EngineFeatures } from './engine-bounds.ts'
import type { ModeledEngine } from './engine-inputs.ts'
import type { EnginePast, FollowerRead } from './engine-past.ts'

/** One state of the search: all nodes, and the history that led there. */
type SearchState<State> = Situation<State, EnginePast>

/** Returns an engine that has this node's state, so that a property can query it. It must not be given any event. */
type EngineOf<State> = (node: SituationNode<State>) => ModeledEngine<State>

/** An invariant about the nodes' disks. `broken` describes a violation, or returns undefined. */
interface DiskInvariant<State> {
  readonly name: string
  readonly broken: (situation: SearchState<State>) => string | undefined
}

/**
 * Returns the properties that the models of Raft and Multi-Paxos share. They cover reads at followers and the repair of
 * a damaged disk, and each is included only if the search has that feature. `make` creates the model's engine.
 *
 * An `always` property must hold in every state. A `sometimes` property must be `seen` in at least one, which shows
 * that the search reaches the behavior in question.
 */
export function engineProperties<State>(
  make: (env: never) => ModeledEngine<State>,
  { followerReads = 0, damaged = 0 }: EngineFeatures,
  { canEndRepair }: { readonly canEndRepair: boolean } = { canEndRepair: true },
): SystemProperty<State, unknown, EnginePast>[] {
  const engineOf = enginesFrom(make)
  const properties: SystemProperty<State, unknown, EnginePast>[] = []

  if (followerReads > 0) {
    const broken = (situation: SearchState<State>): string | undefined =>
      staleResponse(immediateResponses(situation, engineOf))
    const seen = (situation: SearchState<State>): boolean => immediateResponses(situation, engineOf).length > 0
    properties.push({ kind: 'always', name: "followers' reads are linearizable", broken })
    properties.push({ kind: 'sometimes', name: "a follower's read is confirmed at once", seen })
  }

  if (damaged > 0 && canEndRepair) {
    const isRepairing = (node: SituationNode<State>): boolean => engineOf(node).status.repairing
    // `beforeDamage` is a node's disk from before it lost records, so only a node that was damaged has it.
    const isRepaired = (node: SituationNode<State>): boolean => node.beforeDamage !== undefined && !isRepairing(node)
    properties.push({ kind: 'sometimes', name: 'a repair ends', seen: ({ nodes }) => nodes.some(isRepaired) })
  }

  return properties
}

/** Creates one engine for each node, and reuses it for every state of the search by replacing its `state`. */
function enginesFrom<State>(make: (env: never) => ModeledEngine<State>): EngineOf<State> {
  const engines = new Map<NodeId, ModeledEngine<State>>()
  return ({ id, state }) => {
    // An engine that only answers questions needs nothing from its environment but its own name.
    const engine = engines.get(id) ?? make({ self: id } as never)
    engines.set(id, engine)
    engine.state = state
    return engine
  }
}

/** A follower's request for a read index, and the `index` with which its leader responds. */
interface ReadResponse extends FollowerRead {
  readonly index: number
}

/**
 * To serve a read, a follower asks its leader for a read index. If the leader and that follower together are a quorum,
 * the leader may respond at once, without a round of heartbeats.
 *
 * The model sends no such requests, and only records them in the history. This returns the immediate responses that the
 * leaders would give if the requests arrived now. Checking those in every state covers every possible delay.
 */
function immediateResponses<State>({ nodes, history }: SearchState<State>, engineOf: EngineOf<State>): ReadResponse[] {
  const responses: ReadResponse[] = []
  for (const read of history.followerReads ?? []) {
    const leader = nodes.find(({ id, up }) => id === read.leader && up)
    if (leader === undefined) continue

    // A real member responds at once under the same conditions (`Reads.handleRequest`).
    const engine = engineOf(leader)
    const isConfirmed = engine.status.term === read.term && engine.isConfirmedBy?.(read.follower) === true
    if (isConfirmed) responses.push({ ...read, index: engine.status.decided })
  }
  return responses
}

/** Describes a response that misses an entry which was decided before its read began, or returns undefined. */
function staleResponse(responses: readonly ReadResponse[]): string | undefined {
  // `least` is the last index that was decided when the read began.
  const stale = responses.find(({ index, least }) => index < least)
  if (stale === undefined) return undefined

  const { leader, follower, index, least } = stale
  return `${leader} would answer the read of ${follower} at ${index}, but index ${least} was already decided when it began`
}

/**
 * Adapts an invariant about disks, such as "a decided entry is on the disks of a quorum", to a search with disk damage.
 * The damaged server may have rightly been counted in a quorum, and lost the entry afterwards. So the invariant holds
 * if it is true either of the disks as they are now, or with that server's disk as it was just before the damage.
 */
export function onEitherDisk<State>({
  name,
  broken,
}: DiskInvariant<State>): DiskInvariant<State> & { readonly kind: 'always' } {
  return {
    kind: 'always',
    name,
    broken(situation) {
      const violation = broken(situation)
      if (violation === undefined) return undefined

      // The invariant is violated only if it also fails with the disks from before the damage.
      const nodes = situation.nodes.map((node) => ({ ...node, durable: node.beforeDamage ?? node.durable }))
      return broken({ ...situation, nodes }) === undefined ? undefined : violation
    },
  }
}
