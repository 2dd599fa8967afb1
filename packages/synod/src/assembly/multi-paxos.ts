import { defaultMultiPaxosOptions, MultiPaxos, multiPaxosCodec } from '../protocols/multi-paxos/index.ts'
import type { Durable, Message, MultiPaxosState } from '../protocols/multi-paxos/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/** Describes Multi-Paxos to the member. `Engine` explains each property. */
export const multiPaxosEngine: Engine<Message, Durable, MultiPaxosState> = {
  faultModel: faultModels['multi-paxos'],
  codec: multiPaxosCodec,
  create: (env, { timing }) => new MultiPaxos(env, { ...defaultMultiPaxosOptions, ...timing }),
  undecided: ({ log, decided, compacted }) => {
    const slots = log.slice(decided - compacted)
    return slots.flatMap((accepted) => accepted?.value.command ?? [])
  },
  restored: (snapshot) => {
    const { index, term, membership } = snapshot
    const log = { snapshot, memberships: [{ index, membership }], decided: index, last: index, repair: undefined }
    return { snapshot, checkpoint: { type: 'checkpoint', ...log, promised: { round: term, id: '' } } }
  },
}
