import {
  DolevStrong,
  dolevStrongCodec,
  sameExtracted,
  type DolevStrongState,
  type Message,
} from '../../protocols/dolev-strong/index.ts'
import { countersigned } from '../../protocols/lock-step/index.ts'
import { lockStepSubject, type LockStepSubject } from '../lock-step/lock-step-subject.ts'
import { signedAttacks } from '../lock-step/signed-attacks.ts'
import { signedRules } from '../lock-step/signed-rules.ts'
import { onChange, whenever } from '../simulation/situations.ts'

const instance = 'simulated'
const values = ['red', 'green', 'blue']

/**
 * The system under test for Dolev-Strong broadcast. All nodes but one may crash or be Byzantine.
 *
 * Each node runs in a wrapper that turns time into rounds, and `state.place` is the algorithm's own state inside it. A
 * node "extracts" a value when it receives it with enough signatures, and keeps at most two.
 */
export const dolevStrongSubject: LockStepSubject<DolevStrongState, Message> = lockStepSubject({
  name: 'dolev-strong',
  codec: dolevStrongCodec,
  sizes: [2, 3, 4, 4, 5, 5, 6, 7],
  faultsOf: (nodes) => nodes - 1,
  values,
  make: (env, nodes, { sender, faults }) => new DolevStrong(env, nodes, { instance, sender, faults }),
  // The message has only the faulty node's signature, so it is valid only if that node is the sender.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'dolev-strong', instance, sender: env.self }, { value, signatures: [] }),
  attacks: signedAttacks({ protocol: 'dolev-strong', instance, values, hasOnlyTheseValues: false }),
  faults: ['crash', 'powerCut', 'stall'],
  rules: signedRules(({ extracted }: DolevStrongState) => extracted, 2),
  properties: [sameExtracted],
  situations: [
    whenever('two values are extracted', ({ state }) => state.place?.extracted.length === 2),
    whenever('the default is decided', ({ decided }) => decided.some(({ command }) => command === undefined)),
    onChange(
      'a value is extracted after the first round',
      ({ state }) => state.place?.extracted.length ?? 0,
      (before, after, { state }) => after > before && state.round > 2,
    ),
    onChange(
      'a value is extracted in the last of several rounds',
      ({ state }) => state.place?.extracted.length ?? 0,
      (before, after, { state, decided }) => after > before && state.round > 2 && decided.length > 0,
    ),
  ],
})
