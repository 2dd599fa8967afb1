import type { NodeId } from '../../core/index.ts'
import type { Input } from '../../explorer/index.ts'
import type { Raft } from '../../protocols/raft/index.ts'
import { engineInputs, times } from '../log-engine/model/engine-inputs.ts'

/** The requests of clients and of an administrator, each made once, at any server. */
export interface RaftInputs {
  /** The number of commands. */
  readonly proposals: number
  /** The number of linearizable reads. */
  readonly reads: number
  /** Selects one of the predefined membership changes, counting from 1, or 0 for none. */
  readonly change: number
  /** The total number of snapshots. Each compacts the server's whole committed log. */
  readonly snapshots: number
  /** The number of leadership transfer requests. The leader chooses the target. Default: 0. */
  readonly transfers?: number
}

/** Returns the requests that the model checker may make of a Raft server: those of every log engine, and snapshots. */
export function raftInputs(nodes: readonly NodeId[], inputs: RaftInputs): readonly Input<Raft>[] {
  const snapshots = times(inputs.snapshots, (i) => ({ name: `take snapshot ${i}`, call: takeSnapshot }))
  return [...engineInputs(nodes, inputs), ...snapshots]
}

/** Compacts the whole committed log, unless the server's snapshot already covers it. */
function takeSnapshot(raft: Raft): void {
  const { commitIndex, snapshot } = raft.state
  if (commitIndex > (snapshot?.index ?? 0)) raft.compact(raft.snapshotAt(commitIndex), commitIndex)
}
