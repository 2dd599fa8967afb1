// The lens (recording/lens.ts) that the Byzantine generals and Dolev-Strong share. Both run in synchronous rounds, in
// which members relay the sender's value. The picture `rounds` draws the result.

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

export interface LockStepLook extends Look {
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

export interface LockStepMeaning extends Meaning {
  /** What the message claims, and in which round. */
  readonly said?: Relayed & { readonly round: number }
}

/** What differs between the algorithms that run in rounds of equal length. */
export interface RoundsLens<State, Message> {
  readonly title: string
  readonly codec: Codec<LockStepMessage<Message>, Joined>
  /** The values that the student's writes propose, in turn. */
  readonly values: readonly string[]
  /** The values that a node has accepted. */
  readonly heard: (state: State) => readonly string[]
  readonly relayed: (message: Message) => Relayed
  /** Why a node decides as it does. */
  readonly rule: string
}

export function signedChain({ value, signatures }: SignedValue): Relayed {
  return { value, chain: signatures.map(({ signer }) => signer), isSigned: true }
}

function relayedText({ value, chain, isSigned }: Relayed): string {
  if (isSigned) return `${value}, signed ${chain.join(' ')}`
  return chain.length === 1 ? value : `${chain.slice(0, -1).toReversed().join(' said that ')} said: ${value}`
}

export function meaningOf(said: NonNullable<LockStepMeaning['said']>): LockStepMeaning {
  const { round, value, chain, isSigned } = said
  const fields = { round, value, [isSigned ? 'signatures' : 'path']: chain.join(', ') }
  return { kind: round === 1 ? 'gives' : 'asks', text: relayedText(said), fields, said }
}

/** The lens is made for each plan, because a node's state does not include the number of rounds. */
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
    table: { title: 'What each has heard', columns: undefined, firm: 'heard', open: '', note: '' },
    beginning: {
      phrase: phrase`No round has begun`,
      why: phrase`All messages arrive within a known time, so a missing message proves a fault. Write to the sender to begin.`,
      tone: 'calm',
    },
    look: ({ state: { round, place, decision }, decided }) => {
      // `place` is the state of the algorithm itself, inside that of the round counter.
      const knows = place === undefined ? [] : algorithm.heard(place)
      const isDone = decided.length > 0
      // A traitor finishes without reporting a decision.
      const isListening = !isDone && round > 0 && round <= rounds
      const activity = isListening ? 'listens' : 'finished'
      const undecided = round === 0 ? 'waits' : activity
      const roundText = isListening ? `round ${round}` : ''

      return {
        role: isListening ? 'asks' : 'follows',
        words: isDone ? 'decided' : undecided,
        number: isDone ? (decision ?? 'default') : roundText,
        cells: knows.map((text) => ({ text, note: '', isFirm: true })),
        firstCell: 0,
        fields: { 'values accepted': knows.join(', ') || 'none' },
        round,
        knows,
        decision: isDone ? (decision ?? 'the default') : undefined,
      }
    },
    read: (frame): LockStepMeaning => {
      const message = algorithm.codec.readMessage(openFrame(frame, crc32))
      if (message.type === 'begin') return { kind: 'other', text: 'begin' }
      return meaningOf({ ...algorithm.relayed(message.message), round: message.round })
    },
    narrate: (id, now, before, past) => {
      if (now.round === 0 || before === undefined) return []
      const first: readonly Event[] = past.isNew('begin') ? [firstRoundEvent(id)] : []
      return [...first, ...memberEvents(id, now, before, algorithm.rule)]
    },
    damage: (seen) => splitDecision(seen, ({ decision = '' }) => decision),
    describe: inputText,
    write: (count) => ({ propose: algorithm.values[(count - 1) % algorithm.values.length] }),
    liars: ({ settings }) => (settings as Partial<LockStepSettings>).liars ?? [],
  }
}

function firstRoundEvent(id: NodeId): Event {
  return {
    phrase: phrase`${[id]} begins the first round`,
    why: phrase`A round is long enough for every message to arrive. Tolerating f traitors takes f + 1 rounds.`,
    tone: 'asks',
    isKeyEvent: true,
  }
}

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
