// Shows the Byzantine generals and Dolev-Strong in the playground. Both run in synchronous rounds, in which the members
// relay one sender's value, so they share a lens. A lens translates a protocol for the page: `look` turns a member's
// state into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the
// next. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame, type Codec, type NodeId } from 'synod/internal/core'
import type { Joined, LockStepMessage, LockStepState, SignedValue } from 'synod/internal/protocols/lock-step'
import type { ParticipantNode, SimulatedNode, Subject } from 'synod/internal/simulator'
import type { LockStepSettings } from 'synod/internal/lab'
import type { Event, Lens, Look } from '../../recording/lens.ts'
import type { Meaning } from '../../recording/message.ts'
import { phrase } from '../../recording/phrase.ts'
import { recorder, type Record } from '../../recording/recorder.ts'
import { splitDecision } from './damage.ts'
import { inputText } from './json-text.ts'

/** A member's visible state. */
export interface LockStepLook extends Look {
  /** 0 until the first round begins. */
  readonly round: number
  /** The values that the member has accepted. */
  readonly knows: readonly string[]
  /** Undefined until the member has decided. */
  readonly decision: string | undefined
}

/** A value, and the members through which it claims to have passed, starting with the sender. */
export interface Relayed {
  readonly value: string
  readonly chain: readonly NodeId[]
  readonly isSigned: boolean
}

/** A message's label and style. */
export interface LockStepMeaning extends Meaning {
  /** What the message claims, and in which round. */
  readonly said?: Relayed & { readonly round: number }
}

/** What an algorithm must supply to be shown by the shared lens. */
export interface RoundsLens<State, Message> {
  readonly title: string
  readonly codec: Codec<LockStepMessage<Message>, Joined>
  /** The values that the student's writes propose, in turn. */
  readonly values: readonly string[]
  /** Lists the values that a member has accepted. */
  readonly heard: (state: State) => readonly string[]
  /** Reads the value in a message, and its chain. */
  readonly relayed: (message: Message) => Relayed
  /** Tells the student why a member decides as it does. */
  readonly rule: string
}

/** Implements `relayed` for the algorithms with signatures. */
export function signedChain({ value, signatures }: SignedValue): Relayed {
  return { value, chain: signatures.map(({ signer }) => signer), isSigned: true }
}

/** For the chain a, b, c: `attack, signed a b c` if it is signed, and otherwise `b said that a said: attack`. */
function relayedText({ value, chain, isSigned }: Relayed): string {
  if (isSigned) return `${value}, signed ${chain.join(' ')}`
  if (chain.length === 1) return value

  // The last member of the chain is the one that speaks, so it is not quoted.
  const quoted = chain.slice(0, -1).toReversed()
  return `${quoted.join(' said that ')} said: ${value}`
}

/**
 * Labels a message. Its `kind` only chooses a style: the sender's own messages, in round 1, are drawn like data
 * (`gives`), and the relayed ones like votes (`asks`).
 */
export function meaningOf(said: NonNullable<LockStepMeaning['said']>): LockStepMeaning {
  const { round, value, chain, isSigned } = said
  const fields = { round, value, [isSigned ? 'signatures' : 'path']: chain.join(', ') }
  return { kind: round === 1 ? 'gives' : 'asks', text: relayedText(said), fields, said }
}

/**
 * Returns the function that simulates and records a run. `subject` tells the simulator how to run the algorithm. Each
 * run gets its own lens, because the number of rounds is only in the run's settings, and not in a member's state.
 */
export function lockStepRecorder<Simulated extends SimulatedNode, State, Message>(
  subject: Subject<Simulated, ParticipantNode<LockStepState<State, Message>>>,
  algorithm: RoundsLens<State, Message>,
): Record {
  return (plan) => {
    const { faults = Infinity } = plan.settings as Partial<LockStepSettings>
    // Tolerating f faults takes f + 1 rounds.
    return recorder(subject, lockStepLens(algorithm, faults + 1))(plan)
  }
}

function lockStepLens<State, Message>(
  algorithm: RoundsLens<State, Message>,
  rounds: number,
): Lens<ParticipantNode<LockStepState<State, Message>>, LockStepLook> {
  return {
    title: algorithm.title,
    picture: 'rounds',
    // The table has a row for each member, with numbered columns. `firm` and `open` are the legend's words for final
    // and provisional cells. Here every cell is final.
    table: { title: 'What each has heard', columns: undefined, firm: 'heard', open: '', note: '' },
    // The headline before the first event.
    beginning: {
      phrase: phrase`No round has begun`,
      why: phrase`All messages arrive within a known time, so a missing message proves a fault. Write to the sender to begin.`,
      tone: 'calm',
    },
    look: (node) => lookOf(node, algorithm, rounds),
    read: (frame): LockStepMeaning => {
      const message = algorithm.codec.readMessage(openFrame(frame, crc32))
      if (message.type === 'begin') return { kind: 'other', text: 'begin' }
      return meaningOf({ ...algorithm.relayed(message.message), round: message.round })
    },
    narrate: (id, now, before, past) => {
      if (now.round === 0 || before === undefined) return []

      // `past.isNew` returns true only once in a run for each name, so only the first member to begin is reported.
      const opening: readonly Event[] = past.isNew('begin') ? [firstRoundEvent(id)] : []
      return [...opening, ...memberEvents(id, now, before, algorithm.rule)]
    },
    // Once an invariant is violated, this shows the harm: honest members that have decided differently.
    damage: (seen) => splitDecision(seen, ({ decision = '' }) => decision),
    // The text for a client's input, and the input that the student's write number `count` sends.
    describe: inputText,
    write: (count) => ({ propose: algorithm.values[(count - 1) % algorithm.values.length] }),
    liars: ({ settings }) => (settings as Partial<LockStepSettings>).liars ?? [],
  }
}

function lookOf<State, Message>(
  { state, decided: reportedDecisions }: ParticipantNode<LockStepState<State, Message>>,
  algorithm: RoundsLens<State, Message>,
  rounds: number,
): LockStepLook {
  const { round, place: algorithmState, decision } = state
  const knows = algorithmState === undefined ? [] : algorithm.heard(algorithmState)

  // `decision` is undefined both before the member decides, and if it decides the default value. So only its reports
  // tell whether it has decided.
  const hasDecided = reportedDecisions.length > 0
  const status: Status = hasDecided
    ? { role: 'follows', words: 'decided', number: decision ?? 'default' }
    : undecidedStatus(round, rounds)

  return {
    ...status,
    // The member's row in the table, from its first column on.
    cells: knows.map((text) => ({ text, note: '', isFirm: true })),
    firstCell: 0,
    // What the student sees when inspecting the member.
    fields: { 'values accepted': knows.join(', ') || 'none' },
    round,
    knows,
    decision: hasDecided ? (decision ?? 'the default') : undefined,
  }
}

/** How a member is drawn: `role` chooses its style, `words` is its status, and `number` is a short text beside that. */
type Status = Pick<Look, 'role' | 'words' | 'number'>

function undecidedStatus(round: number, lastRound: number): Status {
  if (round === 0) return { role: 'follows', words: 'waits', number: '' }
  if (round <= lastRound) return { role: 'asks', words: 'listens', number: `round ${round}` }

  // Only a traitor finishes the rounds without reporting a decision.
  return { role: 'follows', words: 'finished', number: '' }
}

function firstRoundEvent(id: NodeId): Event {
  return {
    phrase: phrase`${[id]} begins the first round`,
    why: phrase`A round is long enough for every message to arrive. Tolerating f traitors takes f + 1 rounds.`,
    tone: 'asks',
    isKeyEvent: true,
  }
}

/** Reports the values that a member has newly accepted, and its decision. */
function memberEvents(id: NodeId, now: LockStepLook, before: LockStepLook, rule: string): readonly Event[] {
  const events: Event[] = []

  const accepted = now.knows.slice(before.knows.length)
  if (accepted.length > 0) events.push({ phrase: phrase`${[id]} accepts ${accepted.join(', ')}`, tone: 'calm' })

  if (now.decision !== undefined && before.decision === undefined)
    events.push({
      phrase: phrase`${[id]} decides ${now.decision}`,
      why: phrase`${rule}`,
      tone: 'leads',
      isKeyEvent: true,
    })

  return events
}
