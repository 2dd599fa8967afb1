import type { Replicated } from '../../replicate/index.ts'
import type { ClusterEvent } from '../../replicate/base/event-types.ts'
import type { PendingCalls } from './pending-calls.ts'

type AnyReplicated = Replicated<unknown, never, unknown>

/** The cluster member behind a client. Its fields mean the same as those of the handle that `replicate` returns. */
export interface ClientMember extends Pick<
  AnyReplicated,
  | 'leads'
  | 'members'
  | 'closed'
  | 'events'
  | 'metrics'
  | 'prometheusMetrics'
  | 'backup'
  | 'addMember'
  | 'promoteMember'
  | 'removeMember'
  | 'transferLeadership'
> {
  /** Whether this member has caught up, reaches a quorum, and has finished `setup`. Use it for a readiness probe. */
  readonly ready: boolean
}

interface MemberParts {
  readonly replicated: AnyReplicated
  readonly pendingCalls: PendingCalls
  /** Whether the client passes calls on to the member. */
  readonly servesCalls: () => boolean
  /** Returns the metrics that `replicate()` does not have. */
  readonly ownMetrics: () => string
}

export function clientMember({ replicated, pendingCalls, servesCalls, ownMetrics }: MemberParts): ClientMember {
  const events = (options: Parameters<AnyReplicated['events']>[0]): AsyncIterableIterator<ClusterEvent> => {
    const stream = replicated.events(options)
    const next = stream.next.bind(stream)
    return Object.assign(stream, { next: () => pendingCalls.track(next()) })
  }

  return {
    get ready() {
      return servesCalls() && replicated.ready
    },
    get leads() {
      return replicated.leads
    },
    get members() {
      return replicated.members
    },
    closed: replicated.closed,
    events: events as ClientMember['events'],
    metrics: () => replicated.metrics(),
    prometheusMetrics: () => replicated.prometheusMetrics() + ownMetrics(),
    backup: (file, options) => pendingCalls.track(replicated.backup(file, options)),
    addMember: (name, address, options) => replicated.addMember(name, address, options),
    promoteMember: (name) => pendingCalls.track(replicated.promoteMember(name)),
    removeMember: (name) => pendingCalls.track(replicated.removeMember(name)),
    transferLeadership: (name) => pendingCalls.track(replicated.transferLeadership(name)),
  }
}
