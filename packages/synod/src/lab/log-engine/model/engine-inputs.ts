import type { AnswersReads, LogEngine, MembershipChange, NodeId, ReadId } from '../../../core/index.ts'
import type { Input } from '../../../explorer/index.ts'
import { commandNumbered, type AsksReads } from './engine-past.ts'

/** A log engine in a model, whose environment records the outputs for `enginePast`. */
export type ModeledEngine<State = unknown> = LogEngine<State, never, unknown> & {
  readonly env: AnswersReads & Partial<AsksReads>
}

/** The requests of clients and of an administrator, each made once, at any server. Each defaults to 0. */
interface EngineInputs {
  readonly proposals?: number
  readonly reads?: number
  readonly followerReads?: number
  readonly transfers?: number
  /** The position of a membership change in `changes`, counting from 1, or 0 for none. */
  readonly change?: number
}

/** The membership changes that a search can include. `steps` returns a change's requests, each a list of changes. */
export const changes: readonly {
  readonly what: string
  readonly steps: (nodes: readonly NodeId[]) => readonly (readonly MembershipChange[])[]
}[] = [
  { what: 'remove the last server', steps: (nodes) => [nodes.slice(-1).map(remove)] },
  { what: 'remove the first', steps: (nodes) => [nodes.slice(0, 1).map(remove)] },
  { what: 'remove the last two, one by one', steps: (nodes) => nodes.slice(-2).map((id) => [remove(id)]) },
  { what: 'remove all but the first at once', steps: (nodes) => [nodes.slice(1).map(remove)] },
  { what: 'the last becomes a learner', steps: (nodes) => [nodes.slice(-1).map(demote)] },
  { what: 'all but the first become learners at once', steps: (nodes) => [nodes.slice(1).map(demote)] },
]

function remove(id: NodeId): MembershipChange {
  return { type: 'remove', id }
}

function demote(id: NodeId): MembershipChange {
  return { type: 'demote', id }
}

/** Returns the requests that the model checker may make of a Raft or Multi-Paxos server, at any point of a search. */
export function engineInputs(nodes: readonly NodeId[], inputs: EngineInputs): Input<ModeledEngine>[] {
  const { proposals = 0, reads = 0, followerReads = 0, transfers = 0, change = 0 } = inputs
  const steps = changes[change - 1]?.steps(nodes) ?? []

  return [
    ...times(proposals, (i) => ({ name: `propose ${i}`, call: (engine) => void engine.propose(commandNumbered(i)) })),
    ...times(reads, (i) => ({ name: `read ${i}`, call: (engine) => read(engine, i) })),
    ...times(followerReads, (i) => ({ name: `send read ${i} to its leader`, call: readAtFollower })),
    ...times(transfers, () => ({ name: 'hand over', call: (engine) => void engine.transfer() })),
    ...steps.map((step) => ({
      name: step.map(({ type, id }) => `${type} ${id}`).join(' and '),
      call: (engine: ModeledEngine) => void engine.change(step),
    })),
  ]
}

/** Returns `count` inputs, numbered from 1. */
export function times<Engine = ModeledEngine>(
  count: number,
  input: (number: number) => Input<Engine>,
): Input<Engine>[] {
  return Array.from({ length: count }, (_, i) => input(i + 1))
}

/**
 * Starts a read, and records that in the search's history with `asked`. It does nothing unless the server leads,
 * because other servers reject reads.
 */
function read(engine: ModeledEngine, id: ReadId): void {
  if (!engine.status.leading) return

  engine.env.asked?.(id)
  const isAccepted = engine.read(id)
  if (!isAccepted) engine.env.unreadable(id)
}

/**
 * Records, in the search's history, that a follower asks its leader for a read index. No message is sent: a property
 * checks in every later state what the leader would respond if it confirmed the read at once. A request that the leader
 * cannot confirm at once becomes a read at the leader, which `read` covers.
 *
 * A follower asks under the same conditions as in the member's `Reads.flush`.
 */
function readAtFollower({ status, env }: ModeledEngine): void {
  if (status.leading || status.leader === undefined || status.repairing) return
  env.askedLeader?.(status.leader, status.term)
}
