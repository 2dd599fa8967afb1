// Shows Dolev-Strong broadcast in the playground: `record` for a simulated run, and `explored` for a model checker
// path. Both are drawn by the picture `rounds`.

import type { NodeId } from 'synod/internal/core'
import type { SceneNode } from 'synod/internal/explorer'
import { dolevStrongCodec, type DolevStrongState, type Message } from 'synod/internal/protocols/dolev-strong'
import { dolevStrongSubject, explorableDolevStrong } from 'synod/internal/lab/dolev-strong'
import type { ExploredLens, Interpreted } from '../recording/explored-lens.ts'
import type { Record } from '../recording/recorder.ts'
import { genericModelLens } from './parts/generic.ts'
import { lockStepRecorder, meaningOf, signedChain, type LockStepLook, type RoundsLens } from './parts/lock-step.ts'

export const title = 'Dolev-Strong'

const roundsLens: RoundsLens<DolevStrongState, Message> = {
  title,
  codec: dolevStrongCodec,
  values: ['red', 'green', 'blue'],
  heard: ({ extracted }) => extracted,
  relayed: signedChain,
  rule: 'A member decides the only value that it has accepted. With none or two, the sender is faulty, and it decides the default.',
}

export const record: Record = lockStepRecorder(dolevStrongSubject, roundsLens)

export { explorableDolevStrong as model }

/** A member of the model, with the last round whose messages it has received. A traitor has no state. */
type ModelNode = SceneNode & { readonly round?: number; readonly isDone?: boolean }

const generic = genericModelLens(title)

export const explored: ExploredLens = {
  ...generic,
  lens: { ...generic.lens, picture: 'rounds', look: modelLook },
  // The model's states have neither rounds nor messages. Both are read from the text of each step, such as
  // `round 2: c hears 1 (signed a b)`.
  interpreter: ({ bounds }) => {
    // Unless the model's bounds set the number of rounds, it is f + 1.
    const rounds = Number(bounds['rounds']) || Number(bounds['faults']) + 1
    const reached = new Map<NodeId, number>()

    return (text, nodes) => {
      const [, round, to, heard = ''] = /^round (\d+): (\S+) hears ([^;]*)/.exec(text) ?? []
      if (to !== undefined) reached.set(to, Number(round))

      return {
        nodes: nodes.map((node) => ({ ...node, round: reached.get(node.id), isDone: reached.get(node.id) === rounds })),
        arrived: to === undefined ? [] : messagesIn(heard, to, Number(round)),
      }
    }
  },
}

/** Reads `0 (signed a), 1 (signed a b)`. The model does not name the senders, so each is the last signer. */
function messagesIn(heard: string, to: NodeId, round: number): Interpreted['arrived'] {
  return [...heard.matchAll(/(\w+) \(signed ([^)]+)\)/g)].map(([, value = '', signers = '']) => {
    const chain = signers.split(/[, ]+/)
    return Object.assign({ from: chain.at(-1) ?? to, to }, meaningOf({ value, chain, isSigned: true, round }))
  })
}

/** The visible state of a member of the model. `knows` lists the values that it has accepted. */
function modelLook({ state, round = 0, isDone = false }: ModelNode): LockStepLook {
  const knows = (state as DolevStrongState | null)?.extracted ?? []
  const value = knows.length === 1 ? knows[0] : 'the default'
  const decision = isDone ? value : undefined
  const activity = isDone ? 'decided' : 'listens'

  return {
    role: 'follows',
    words: state === null ? 'traitor' : activity,
    number: decision?.replace('the ', '') ?? '',
    cells: [],
    firstCell: 0,
    fields: { 'values accepted': knows.join(', ') },
    // As in a simulated run, a member that has decided is past the last round.
    round: isDone ? round + 1 : round,
    knows,
    decision,
  }
}
