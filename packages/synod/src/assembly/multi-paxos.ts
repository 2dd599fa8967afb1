import { defaultMultiPaxosOptions, MultiPaxos, multiPaxosCodec } from '../protocols/multi-paxos/index.ts'
import type { Durable, Message, MultiPaxosState } from '../protocols/multi-paxos/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/** Describes Multi-Paxos in the form in which a member can run it. */
export const multiPaxosEngine: Engine<Message, Durable, MultiPaxosState> = {
  faultModel: faultModels['multi-paxos'],
  codec: multiPaxosCodec,
  create: (env, { timing }) => new MultiPaxos(env, { ...defaultMultiPaxosOptions, ...timing }),
  // Returns the commands that are in the log, but not known to be decided.
  undecided: ({ log, decided, compacted }) => {
    // The array `log` begins after index `compacted`. A slot may be empty, or hold a value that is not a command.
    const undecidedSlots = log.slice(decided - compacted)
    return undecidedSlots.flatMap((accepted) => accepted?.value.command ?? [])
  },
  // Returns the first journal record of a member that is restored from a backup. Its log ends at the snapshot.
  restored: (snapshot) => {
    const { index, term, membership } = snapshot
    const logState = { snapshot, memberships: [{ index, membership }], decided: index, last: index, repair: undefined }
    // A ballot is a round and a member's ID. No member has the empty ID, so nothing is promised to any of them.
    const promised = { round: term, id: '' }
    return { snapshot, checkpoint: { type: 'checkpoint', ...logState, promised } }
  },
}
