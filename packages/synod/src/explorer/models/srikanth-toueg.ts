// Reliable broadcast without signatures (Srikanth and Toueg 1987, Figure 7), with the states of `bcastByz` in the TLA+
// examples. There are n participants, of which up to t may be Byzantine. Each honest one follows three rules:
//
// 1. If it receives the sender's message, it sends an _echo_ to everyone.
// 2. If it has n - 2t echoes, it echoes too, because at least one of those is from an honest participant.
// 3. If it has n - t echoes, it accepts the message, and echoes if it has not yet.

import type { Model, ModelState } from '../model.ts'

export interface BroadcastBounds {
  /** The number n. */
  readonly participants: number
  /** The number t of Byzantine participants that the rules are meant to tolerate. */
  readonly faults: number
  /** The actual number of Byzantine participants. */
  readonly liars: number
  /**
   * Whether the sender broadcasts. It may be Byzantine too, so its message can reach any subset of the participants.
   */
  readonly isSent: boolean
}

interface Participant {
  /** `asked` means that the participant has received the sender's message, but has not echoed it yet. */
  readonly phase: 'idle' | 'asked' | 'echoed' | 'accepted'
  /** The participants whose echoes it has received, in ascending order. */
  readonly heard: readonly number[]
}

/** The shared state lists the Byzantine participants. Each message is an echo, represented by its sender's index. */
type State = ModelState<Participant, readonly number[], number>

/** Builds the model. A Byzantine participant takes no steps: any other may receive its echo at any time. */
export function srikanthToueg(bounds: BroadcastBounds): Model<Participant, readonly number[], number> {
  const everyone = Array.from({ length: bounds.participants }, (_, i) => i)
  const subsets = subsetsOf(everyone)

  // There is an initial state for each choice of the liars, and of the participants that the sender's message reaches.
  const liarSets = subsets.filter(({ length }) => length === bounds.liars)
  const askedSets: readonly (readonly number[])[] = bounds.isSent ? subsets : [[]]
  const initial = liarSets.flatMap((liars) =>
    askedSets.map((asked): State => {
      const processes = everyone.map((i): Participant => ({ phase: asked.includes(i) ? 'asked' : 'idle', heard: [] }))
      return { processes, shared: liars, messages: [] }
    }),
  )

  return {
    initial,
    // The model checker calls this for each state, and we call `take` for each action that is possible in that state.
    actions({ processes, shared: liars, messages }, take) {
      // The specification has a step that changes nothing, and the published number of transitions includes it.
      take('nothing happens', {})

      for (const [i, { phase, heard: before }] of processes.entries()) {
        if (liars.includes(i)) continue

        // In one step, any subset of the echoes may arrive: those that were sent, and those that the liars could send.
        for (const arriving of subsetsOf([...messages, ...liars])) {
          const heard = everyone.filter((sender) => before.includes(sender) || arriving.includes(sender))
          for (const next of nextPhases(phase, heard.length, bounds)) {
            const action = `${i} has the echoes of {${heard.join(', ')}}, and ${next === 'echoed' ? 'echoes' : 'accepts'}`
            // The action gives participant i a new state, and sends its echo.
            take(action, { process: [i, { phase: next, heard }], sends: [i] })
          }
        }
      }
    },
    properties: [
      { kind: 'always', name: 'unforgeability', broken: (state) => forged(state, bounds) },
      { kind: 'always', name: 'relay', broken: (state) => notRelayed(state, bounds) },
    ],
  }
}

/**
 * Returns the next phase for each of the three rules that applies. Rules 1 and 2 may both apply, as separate actions.
 */
function nextPhases(
  phase: Participant['phase'],
  echoes: number,
  { participants, faults }: BroadcastBounds,
): Participant['phase'][] {
  if (phase === 'accepted') return []

  const phases: Participant['phase'][] = []
  if (phase === 'asked') phases.push('echoed')
  if (echoes >= participants - faults) phases.push('accepted')
  else if (phase !== 'echoed' && echoes >= participants - 2 * faults) phases.push('echoed')
  return phases
}

function hasAccepted({ processes }: State): boolean {
  return processes.some(({ phase }) => phase === 'accepted')
}

/**
 * Checks unforgeability: nobody accepts unless the sender has broadcast. Returns the violation's text, or undefined.
 */
function forged(state: State, { isSent }: BroadcastBounds): string | undefined {
  return !isSent && hasAccepted(state) ? 'a participant has accepted what the sender never sent' : undefined
}

/**
 * Checks the relay property: if one honest participant accepts, all can. That requires n - 2t honest echoes, which make
 * every honest participant echo by rule 2, and then accept by rule 3. Only honest echoes are in `messages`.
 */
function notRelayed(state: State, { participants, faults }: BroadcastBounds): string | undefined {
  if (!hasAccepted(state) || state.messages.length >= participants - 2 * faults) return undefined
  return 'a participant has accepted, and too few honest ones have echoed for the others to follow'
}

function subsetsOf(all: readonly number[]): number[][] {
  // The bits of each number below 2^n select one subset.
  return Array.from({ length: 2 ** all.length }, (_, bits) => all.filter((__, i) => (bits >> i) % 2 === 1))
}
