import type { Engine } from './engine.ts'
import { multiPaxosEngine } from './multi-paxos.ts'
import { pbftEngine } from './pbft.ts'
import { raftEngine } from './raft.ts'
import type { EngineName } from './names/index.ts'

/** All log engines, by the name that a user selects. */
export const engines: Readonly<Record<EngineName, Engine>> = {
  raft: raftEngine,
  'multi-paxos': multiPaxosEngine,
  pbft: pbftEngine,
}
