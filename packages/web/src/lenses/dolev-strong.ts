// Shows Dolev-Strong broadcast in the playground. A run either comes from the simulator (`record`), or is a path that
// the model checker has found (`explored`). Both are drawn by the picture `rounds`, from each member's visible state,
// which is called its look.

import { dolevStrongCodec, type DolevStrongState, type Message } from 'synod/internal/protocols/dolev-strong'
import { dolevStrongSubject, explorableDolevStrong } from 'synod/internal/lab/dolev-strong'
import type { ExploredLens } from '../recording/explored-lens.ts'
import type { Record } from '../recording/recorder.ts'
import { modelLook, stepInterpreter } from './dolev-strong/model-path.ts'
import { genericModelLens } from './parts/generic.ts'
import { lockStepRecorder, signedChain, type RoundsLens } from './parts/lock-step.ts'

export const title = 'Dolev-Strong'

const roundsLens: RoundsLens<DolevStrongState, Message> = {
  title,
  codec: dolevStrongCodec,
  // The values that the student can broadcast.
  values: ['red', 'green', 'blue'],
  // The values that a member has accepted. The paper calls them extracted.
  heard: ({ extracted }) => extracted,
  // Reads the value and its signers from a message.
  relayed: signedChain,
  // Explains a decision to the student.
  rule: 'A member decides the only value that it has accepted. With none or two, the sender is faulty, and it decides the default.',
}

/** Simulates and records a run. `lockStepRecorder` serves all protocols that relay a value in synchronous rounds. */
export const record: Record = lockStepRecorder(dolevStrongSubject, roundsLens)

export { explorableDolevStrong as model }

/** How the page would show a model that it knows nothing about. */
const generic = genericModelLens(title)

/**
 * Shows a path of the model checker. The picture needs rounds and messages, which the model's states lack. So
 * `stepInterpreter` reads them from the description of each step, and `modelLook` then derives each member's look.
 */
export const explored: ExploredLens = {
  ...generic,
  lens: { ...generic.lens, picture: 'rounds', look: modelLook },
  interpreter: stepInterpreter,
}
