import type { NodeId } from 'synod/internal/core'
import type { Exploration, SceneNode } from 'synod/internal/explorer'
import type { DolevStrongState } from 'synod/internal/protocols/dolev-strong'
import type { Interpreted } from '../../recording/explored-lens.ts'
import { meaningOf, type LockStepLook } from '../parts/lock-step.ts'

// The playground can show a path that the model checker has found through its model of Dolev-Strong. But its picture of
// rounds was made for simulated runs, and this file adapts the path to it. `stepInterpreter` recovers each step's round
// and messages, and `modelLook` then gives each member's visible state.

/** A member of the model. Its `state` is null if it is a traitor. `stepInterpreter` adds the two fields below. */
interface ModelNode extends SceneNode {
  /** The last round whose messages the member has received. */
  readonly round?: number | undefined
  /** Whether that was the final round. */
  readonly isDone?: boolean
}

/**
 * The picture needs rounds and messages, but the model's states have neither. This returns a function that reads them
 * from the description of a step, such as `round 2: c hears 1 (signed a b)`. That function gives the members with their
 * rounds, and the messages that have `arrived` in the step. It must be called for the steps in order.
 */
export function stepInterpreter({ bounds }: Exploration): (text: string, nodes: readonly SceneNode[]) => Interpreted {
  // `bounds` holds the model's parameters. If their number of rounds is missing or 0, it is f + 1.
  const finalRound = Number(bounds['rounds']) || Number(bounds['faults']) + 1
  const lastRounds = new Map<NodeId, number>()

  const withRound = (node: SceneNode): ModelNode => {
    const round = lastRounds.get(node.id)
    return { ...node, round, isDone: round === finalRound }
  }

  return (text, nodes) => {
    const [, round, receiver, heard = ''] = /^round (\d+): (\S+) hears ([^;]*)/.exec(text) ?? []
    if (receiver === undefined) return { nodes: nodes.map(withRound), arrived: [] }

    lastRounds.set(receiver, Number(round))
    return { nodes: nodes.map(withRound), arrived: messagesIn(heard, receiver, Number(round)) }
  }
}

/** Makes a message of each item in a text such as `0 (signed a), 1 (signed a b)`. */
function messagesIn(heard: string, to: NodeId, round: number): Interpreted['arrived'] {
  return [...heard.matchAll(/(\w+) \(signed ([^)]+)\)/g)].map(([, value = '', signers = '']) => {
    const chain = signers.split(/[, ]+/)
    // The model does not name the sender, so the message is drawn from its last signer.
    const from = chain.at(-1) ?? to
    // `meaningOf` gives the message its label and its style.
    return Object.assign({ from, to }, meaningOf({ value, chain, isSigned: true, round }))
  })
}

/** The visible state of a member of the model. */
export function modelLook({ state, round = 0, isDone = false }: ModelNode): LockStepLook {
  // A member decides the value that it has accepted (`extracted`). With none or with two, it decides the default.
  const knows = (state as DolevStrongState | null)?.extracted ?? []
  const value = knows.length === 1 ? knows[0] : 'the default'
  const decision = isDone ? value : undefined
  const activity = isDone ? 'decided' : 'listens'

  return {
    // The algorithm has no leaders or candidates.
    role: 'follows',
    words: state === null ? 'traitor' : activity,
    // Where other protocols show a term or a ballot, this shows the decision. "the default" is shortened to "default".
    number: decision?.replace('the ', '') ?? '',
    // The member's row in the playground's table stays empty.
    cells: [],
    firstCell: 0,
    fields: { 'values accepted': knows.join(', ') },
    // The picture expects what a simulated member does: its counter goes past the last round when it decides.
    round: isDone ? round + 1 : round,
    knows,
    decision,
  }
}
