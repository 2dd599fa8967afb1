import type { AnswersReads, LogEngine, MembershipChange, NodeId, ReadId } from '../../../core/index.ts'
import type { Input } from '../../../explorer/index.ts'
import { commandNumbered, type AsksReads } from './engine-past.ts'

// The "inputs" of the Raft and Multi-Paxos models: requests from clients and from an administrator. The model checker
// tries each input at every server and at every point of a search, and uses it at most once per run.

/** A log engine in a model. Calls to its `env` are recorded in the search's history, which the properties read. */
export type ModeledEngine<State = unknown> = LogEngine<State, never, unknown> & {
  readonly env: AnswersReads & Partial<AsksReads>
}

/** How many requests of each kind a run may have. Each defaults to 0. */
interface EngineInputs {
  readonly proposals?: number
  /** Reads at the leader. */
  readonly reads?: number
  readonly followerReads?: number
  /** Leadership transfers. */
  readonly transfers?: number
  /** The position of a membership change in `changes`, counting from 1, or 0 for none. */
  readonly change?: number
}

/** A membership change that a search can include. */
interface ModeledChange {
  /** The description in the command's help. */
  readonly what: string
  /** Returns the requests that make the change. One request is a list of changes that take effect together. */
  readonly steps: (nodes: readonly NodeId[]) => readonly (readonly MembershipChange[])[]
}

export const changes: readonly ModeledChange[] = [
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

/** Returns the inputs of a search. Each has a name for the trace, and a `call` that makes the request of an engine. */
export function engineInputs(nodes: readonly NodeId[], inputs: EngineInputs): Input<ModeledEngine>[] {
  const { proposals = 0, reads = 0, followerReads = 0, transfers = 0, change = 0 } = inputs
  const chosenChange = change === 0 ? undefined : changes[change - 1]
  const changeRequests = chosenChange?.steps(nodes) ?? []

  return [
    ...times(proposals, (i) => ({ name: `propose ${i}`, call: (engine) => void engine.propose(commandNumbered(i)) })),
    ...times(reads, (i) => ({ name: `read ${i}`, call: (engine) => read(engine, i) })),
    ...times(followerReads, (i) => ({ name: `send read ${i} to its leader`, call: readAtFollower })),
    ...times(transfers, () => ({ name: 'hand over', call: (engine) => void engine.transfer() })),
    ...changeRequests.map((request) => ({
      name: request.map(({ type, id }) => `${type} ${id}`).join(' and '),
      call: (engine: ModeledEngine) => void engine.change(request),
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

/** Starts a read at a leader. At any other server it does nothing, because that would reject the read. */
function read(engine: ModeledEngine, id: ReadId): void {
  if (!engine.status.leading) return

  // `asked` records the start of the read in the history, and `unreadable` takes a rejected read out again.
  engine.env.asked?.(id)
  const isAccepted = engine.read(id)
  if (!isAccepted) engine.env.unreadable(id)
}

/**
 * Models a read at a follower. The follower asks its leader for a _read index_, the index up to which it must apply the
 * log before it serves the read. The model sends no message for that, and only records the request in the history.
 *
 * That is enough to cover both ways in which a real leader responds:
 *
 * - It returns a read index at once. A property checks in every later state that such a response would be correct.
 * - It starts a read of its own, which `read` above models.
 */
function readAtFollower({ status, env }: ModeledEngine): void {
  // Only a follower that knows a leader can ask. One that is fetching lost records (`repairing`) is left out: it cannot
  // confirm the leader's term, so a real leader responds to it in the second way.
  if (status.leading || status.leader === undefined || status.repairing) return
  env.askedLeader?.(status.leader, status.term)
}
