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

/** Signatures cover the name of the broadcast's instance, so that they cannot be reused in another. */
const instance = 'simulated'
const values = ['red', 'green', 'blue']
/** Two different values prove that the sender is faulty, so a node has no need to extract more. */
const extractedMax = 2

/**
 * Describes Dolev-Strong broadcast to the simulator. A sender signs a value, and the other nodes relay it in rounds,
 * each adding its signature. A node _extracts_ a value if it arrives with enough signatures for the round. In the end,
 * a node decides its only extracted value, or else a default. All nodes but one may crash or be Byzantine.
 *
 * Each node runs in a wrapper that turns time into rounds. In the wrapper's `state`, `round` is the current round, and
 * `place` holds the state of Dolev-Strong itself.
 */
export const dolevStrongSubject: LockStepSubject<DolevStrongState, Message> = lockStepSubject({
  name: 'dolev-strong',
  codec: dolevStrongCodec,
  // A run has one of these numbers of nodes. The repeated numbers are more likely.
  sizes: [2, 3, 4, 4, 5, 5, 6, 7],
  // How many nodes may be faulty. `make` receives this number as `faults`.
  faultsOf: (nodes) => nodes - 1,
  values,
  make: (env, nodes, { sender, faults }) => new DolevStrong(env, nodes, { instance, sender, faults }),
  // A simple liar signs another value as if it were the sender. That is valid only if it really is. The `attacks` are
  // coordinated strategies of all Byzantine nodes.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'dolev-strong', instance, sender: env.self }, { value, signatures: [] }),
  attacks: signedAttacks({ protocol: 'dolev-strong', instance, values, hasOnlyTheseValues: false }),
  // The types of fault that the simulator may inject.
  faults: ['crash', 'powerCut', 'stall'],
  // Checks of what each honest node extracts and relays, given the signatures that it has received.
  rules: signedRules(({ extracted }: DolevStrongState) => extracted, extractedMax),
  // After the last round, all honest nodes must have extracted the same value, or none, or two each.
  properties: [sameExtracted],
  // Coverage goals, which at least some runs should reach. `whenever` tests one node. `onChange` picks a value from a
  // node before and after each event, and compares the two.
  //
  // A node processes a round's messages as it enters the next round. So what it extracts from the first round appears
  // when `state.round` is 2, and "after the first round" is `state.round > 2`.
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
