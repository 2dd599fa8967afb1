import { defaultRaftOptions, Raft, raftCodec } from '../protocols/raft/index.ts'
import type { Durable, Message, RaftState } from '../protocols/raft/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/** Describes Raft to the member. `Engine` explains each property. */
export const raftEngine: Engine<Message, Durable, RaftState> = {
  faultModel: faultModels.raft,
  codec: raftCodec,
  create: (env, { timing }) => new Raft(env, { ...defaultRaftOptions, ...timing }),
  undecided: ({ log, commitIndex, compacted }) => {
    const uncommitted = log.slice(commitIndex - compacted.index)
    return uncommitted.flatMap(({ command }) => command ?? [])
  },
  restored: (snapshot) => {
    const { index, term, membership } = snapshot
    const log = { snapshot, memberships: [{ index, membership }], last: { index, term }, repair: undefined }
    return { snapshot, checkpoint: { type: 'checkpoint', ...log, currentTerm: term, votedFor: undefined } }
  },
}
