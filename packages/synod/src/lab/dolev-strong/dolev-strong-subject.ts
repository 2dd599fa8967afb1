import {
  DolevStrong,
  dolevStrongCodec,
  sameExtracted,
  type DolevStrongState,
  type Message,
} from '../../protocols/dolev-strong/index.ts'
import { countersigned } from '../../protocols/lock-step/index.ts'
import { lockStepSubject, type LockStepSubject } from '../lock-step/lock-step-subject.ts'
import { onChange, whenever } from '../simulation/situations.ts'

const instance = 'simulated'

/** The system under test for Dolev-Strong broadcast. All nodes but one may crash or be Byzantine. */
export const dolevStrongSubject: LockStepSubject<DolevStrongState, Message> = lockStepSubject({
  name: 'dolev-strong',
  codec: dolevStrongCodec,
  sizes: [2, 3, 4, 5],
  faultsOf: (nodes) => nodes - 1,
  values: ['red', 'green', 'blue'],
  make: (env, nodes, { sender, faults }) => new DolevStrong(env, nodes, { instance, sender, faults }),
  // The message has only the faulty node's signature, so it is valid only if that node is the sender.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'dolev-strong', instance, sender: env.self }, { value, signatures: [] }),
  faults: ['crash'],
  properties: [sameExtracted],
  situations: [
    whenever('two values are extracted', ({ state }) => state.place?.extracted.length === 2),
    whenever('the default is decided', ({ decided }) => decided.some(({ command }) => command === undefined)),
    onChange(
      'a value is extracted after the first round',
      ({ state }) => state.place?.extracted.length ?? 0,
      (before, after, { state }) => after > before && state.round > 2,
    ),
  ],
})
