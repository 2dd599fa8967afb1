import { generationOf, Rejected, type Caller } from '../../../core/index.ts'
import { NotPlain } from '../../../machine/values/plain-value.ts'
import type { Admit, Calls, QueryStep } from '../../calls/calls.ts'
import { nameOf } from '../../base/names.ts'
import type { ProposalOptions } from '../../calls/proposer.ts'
import type { Replica } from '../../replica.ts'
import type { CommandRequest, MemberStatus, VouchRequest } from '../messages.ts'
import type { Witness } from '../vouched/witness.ts'
import { addressReader } from './member-addresses.ts'

/** The operations for administrators, by name. Each returns a value or an async iterable, or a promise of either. */
export type AdminHandlers = Readonly<Record<string, (input: unknown, signal: AbortSignal) => unknown>>

interface ServiceParts {
  readonly cluster: string
  readonly replica: Replica
  /** Runs commands and queries. Its argument `'client'` marks a call that has come from a client's connection. */
  readonly calls: Calls
  readonly admin: AdminHandlers
  /** Signs answers for clients that trust no single member. Undefined unless the cluster runs PBFT. */
  readonly witness: Witness | undefined
}

/** An event for a subscriber. `event` is the text from `encodeValue`. */
export interface EncodedEvent {
  readonly position: string
  readonly event: string
}

/** Everything that a client can reach in a member. */
export interface Service {
  readonly cluster: string
  readonly electionTimeout: number
  /** How many commands the member has applied. */
  readonly commands: number
  /** Returns the same object until something changes, so a caller can detect a change with `!==`. */
  status(): MemberStatus
  /**
   * Proposes a command for the client with the ID `client`. `caller` tells whether that client still waits. `admit` is
   * called just before the command is proposed, and may delay it.
   */
  command(request: CommandRequest, client: string, input: unknown, caller: Caller, admit: Admit): Promise<unknown>
  /**
   * Runs a query. Once the state may be read, `step` is called with a function that runs the query, and may decline to
   * call that function. The promise resolves with whatever `step` returns.
   */
  query(name: string, input: unknown, isLocal: boolean, step: QueryStep): Promise<unknown>
  /** Returns the position at which a new subscription begins. */
  position(): Promise<string>
  /** Yields `EncodedEvent`s. */
  subscribe(after: string, signal: AbortSignal): AsyncIterable<unknown>
  /** Runs the operation with this name from `AdminHandlers`. */
  admin(name: string, input: unknown, signal: AbortSignal): unknown
  /** Returns this member's signed answer to the question of a PBFT client that trusts no single member. */
  vouch(request: VouchRequest, question: string, signal: AbortSignal): Promise<string>
}

const noState = Symbol('the member has no state yet')

/** Creates the `Service` of a member, which all its client connections share. */
export function createService({ cluster, replica, calls, admin, witness }: ServiceParts): Service {
  const linearizableQuery = (name: string, input: unknown, step: QueryStep): Promise<unknown> =>
    calls.query(name, input, { consistency: 'linearizable' }, 'client', step)

  // A member that has no state yet cannot tell its client which cluster it belongs to. Its empty state might be taken
  // for that of a cluster that has lost its disks, so the query waits until the member serves.
  const localQuery = async (name: string, input: unknown, step: QueryStep): Promise<unknown> => {
    const stepIfUsed: QueryStep = (run) => (replica.machine.state.isUnused ? noState : step(run))
    const result = await calls.query(name, input, { consistency: 'local' }, 'client', stepIfUsed)
    return result === noState ? linearizableQuery(name, input, step) : result
  }

  return {
    cluster,
    electionTimeout: Math.ceil(replica.local.electionTimeout),
    get commands() {
      return replica.machine.state.commands
    },
    status: statusReader(replica),
    command: ({ name, key, sequence, lowest, since, isRetry }, clientId, input, caller, admit) => {
      // A client may send the same command through several members. These fields let the cluster apply it only once:
      //
      // - `sequence` numbers the client's commands, and `lowest` is the oldest that the client still waits for.
      // - `since` promises that this command is not among the cluster's first `since` commands. If the cluster has
      //   forgotten a later one, that may have been this one, so it refuses the command.
      // - `key` is the idempotency key, if there is one.
      const client = { id: clientId, sequence, lowest, since }
      const options = { key, client, remote: caller, isRetry } satisfies ProposalOptions
      return calls.command(name, input, options, 'client', admit).catch(rejectUnencodable)
    },
    query: (name, input, isLocal, step) => (isLocal ? localQuery : linearizableQuery)(name, input, step),
    position: () => replica.subscriptions.start(),
    // The second argument is the decoder for events. This one leaves them encoded.
    subscribe: (after, signal) => replica.subscriptions.from({ after, signal }, (encodedEvent) => encodedEvent),
    admin: (name, input, signal) => {
      if (Object.hasOwn(admin, name)) return admin[name]?.(input, signal)
      throw new Rejected(`this member's release has no operation named ${name}`, { code: 'undeclared' })
    },
    vouch: async (request, question, signal) => {
      if (witness !== undefined) return witness.vouch(request, question, signal)
      throw new Rejected('this cluster does not run pbft: remove `signing` from the client', { code: 'denied' })
    },
  }
}

/**
 * A client's input can always be encoded, but the command's schema may convert it into a value that cannot. That raises
 * `NotPlain`, which this function turns into `Rejected`.
 */
function rejectUnencodable(error: unknown): never {
  throw error instanceof NotPlain ? new Rejected(error.message, { code: 'malformed' }, error) : error
}

/** Returns `Service.status`, which keeps its last result until something changes. */
function statusReader({ local, machine, events, execution, parts }: Replica): () => MemberStatus {
  let status: MemberStatus = { member: parts.description.name, addresses: {} }
  const addressesIn = addressReader(parts)

  return () => {
    const { committedMembership, leader: leaderId, term } = local.status
    const leader = leaderId === undefined ? undefined : nameOf(leaderId, committedMembership)
    // Why the member cannot serve commands now, if it cannot.
    const { problem } = events
    const { founding } = machine.state
    const lineage = founding?.lineage
    const generation = (founding?.time ?? 0) + generationOf(term)
    // Whether the leader runs each command before it is in the log. The field is either true or absent.
    const runsOnLeader = execution.isLeaderRequested || undefined
    const addresses = addressesIn(committedMembership)

    const hasChanged =
      leader !== status.leader ||
      problem !== status.problem ||
      generation !== status.generation ||
      lineage !== status.lineage ||
      addresses !== status.addresses ||
      runsOnLeader !== status.runsOnLeader
    if (hasChanged) status = { member: status.member, leader, problem, generation, lineage, runsOnLeader, addresses }
    return status
  }
}
