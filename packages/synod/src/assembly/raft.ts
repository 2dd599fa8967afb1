import { defaultRaftOptions, Raft, raftCodec } from '../protocols/raft/index.ts'
import type { Durable, Message, RaftState } from '../protocols/raft/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/** Describes Raft in the form in which a member can run it. */
export const raftEngine: Engine<Message, Durable, RaftState> = {
  faultModel: faultModels.raft,
  codec: raftCodec,
  create: (env, { timing }) => new Raft(env, { ...defaultRaftOptions, ...timing }),
  // Returns the commands that are in the log, but not known to be committed.
  undecided: ({ log, commitIndex, compacted }) => {
    // The array `log` begins after the entry `compacted`. Some entries, such as memberships, have no command.
    const uncommitted = log.slice(commitIndex - compacted.index)
    return uncommitted.flatMap(({ command }) => command ?? [])
  },
  // For a member that is restored from a backup: returns its snapshot's ID and the first record of its journal, the
  // `checkpoint`. That record describes a log that ends at the snapshot, and a member that has not voted in its term
  // and has no lost data to `repair`.
  restored: (snapshot) => {
    const { index, term, membership } = snapshot
    const log = { snapshot, memberships: [{ index, membership }], last: { index, term }, repair: undefined }
    return { snapshot, checkpoint: { type: 'checkpoint', ...log, currentTerm: term, votedFor: undefined } }
  },
}
