// Shows PBFT in the playground. Its lens (recording/lens.ts) turns a replica's state into what the picture draws,
// labels the messages, and describes view changes, equivocation and the progress of each request. Section numbers refer
// to Castro and Liskov's paper.

import { crc32, openFrame, type NodeId } from 'synod/internal/core'
import { readPeerMessage } from 'synod/internal/member'
import {
  decidedOf,
  pbftCodec,
  primaryOf,
  quorumOf,
  type Message,
  type PbftNode,
  type PbftState,
  type Request,
} from 'synod/internal/protocols/pbft'
import { pbftJudgedBy, type PbftSettings } from 'synod/internal/lab/pbft'
import type { Cell, Event, Lens, Look, Past } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { splitOrder } from './parts/damage.ts'
import { commandText, operationText, writeOf } from './parts/store-text.ts'

/** A replica's progress with one sequence number. */
export interface SlotLook {
  readonly sequence: number
  /** The request of the accepted pre-prepare. */
  readonly accepted: { readonly digest: string; readonly text: string } | undefined
  /** The signers of the pre-prepare and of the matching prepares. */
  readonly prepares: readonly NodeId[]
  readonly commits: readonly NodeId[]
  /** The text of the request, once the replica has executed it. */
  readonly executed: string | undefined
}

export interface PbftLook extends Look {
  readonly view: number
  /** Whether it has asked for a view change that has not finished. */
  readonly isChanging: boolean
  /** The last sequence number that it has executed. */
  readonly executed: number
  readonly slots: readonly SlotLook[]
}

export type Phase = 'request' | 'pre-prepare' | 'prepare' | 'commit' | 'view-change' | 'new-view'

/** A message of the paper. A view-change or new-view message can carry any number of proposals. */
export interface Statement {
  readonly phase: Exclude<Phase, 'request'>
  readonly view: number
  readonly proposals: readonly { readonly sequence: number; readonly digest: string }[]
}

/** A frame can hold several statements. */
export interface PbftMeaning extends Meaning {
  readonly statements?: readonly Statement[]
}

// The labels of requests that hold no client operation: a replica's address, a null request, and unreadable bytes.
const membersText = 'address'
const nullText = 'no-op'
const junkText = 'junk'
/** Only the latest sequence numbers are shown. */
const cellsMax = 12

export const title = 'PBFT'

const pbftLens: Lens<PbftNode, PbftLook> = {
  title,
  picture: 'pbft',
  timer: 'viewChange',
  table: { title: 'Requests in order', columns: undefined, firm: 'committed', open: 'not yet', note: '' },
  beginning: {
    phrase: phrase`No request yet`,
    why: phrase`The primary gives each request a sequence number. The backups check that they all received the same one.`,
    tone: 'calm',
  },
  look: ({ id, state }) => {
    const { view, changing } = state
    const executed = decidedOf(state)
    const primary = primaryOf(state, view)
    const isChanging = changing !== undefined

    const last = Math.max(executed, ...Object.keys(state.slots).map(Number))
    const firstCell = Math.max(0, last - cellsMax)
    const slots = Array.from({ length: last - firstCell }, (_, i) => slotLook(state, firstCell + i + 1))
    const steadyRole = primary === id ? 'leads' : 'follows'
    const steadyWords = primary === id ? 'primary' : 'backup'

    return {
      role: isChanging ? 'asks' : steadyRole,
      words: isChanging ? 'view change' : steadyWords,
      number: `view ${view}`,
      cells: slots.map(cellOf),
      firstCell,
      fields: { 'view (v)': view, primary, 'last executed': executed, 'low watermark (h)': state.stable.sequence },
      facts: [`view ${view}`, ...slots.flatMap((slot) => factsOf(state, slot))],
      view,
      isChanging,
      executed,
      slots,
    }
  },
  // Replicas keep retransmitting messages that may have been lost. `isOnce` draws the repetitions as heartbeats.
  read: (frame) => {
    const wire = readPeerMessage(openFrame(frame, crc32), pbftCodec)
    const meaning: Meaning = wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
    return { ...meaning, isOnce: true }
  },
  narrate: (id, now, before, past) =>
    before === undefined
      ? []
      : [...viewEvents(id, now, before, past), ...equivocationEvents(past), ...requestEvents(id, now, before, past)],
  describe: operationText,
  // `quorumOf` needs only the number of replicas, so their names do not matter.
  quorum: (members) => quorumOf({ replicas: Array.from({ length: members }, String) }),
  damage: splitOrder,
  write: writeOf,
  liars: ({ settings }) => Object.keys((settings as PbftSettings).liars),
}

export const record: Record = storeRecorder(pbftJudgedBy, pbftLens)

/** Only a faulty replica signs a command that the store cannot read. */
function requestText(request: Request | undefined): string {
  if (request === undefined) return nullText
  return request.content === 'contact' ? membersText : commandText(request.command) || junkText
}

function slotLook(state: PbftState, sequence: number): SlotLook {
  const entry = state.log[sequence - state.compacted - 1]
  const { accepted, prepared, committed, requests = {}, prepares = {}, commits = {} } = state.slots[sequence] ?? {}

  // A certificate names its signers. Until there is one, the matching votes are counted.
  const prepareSigners =
    prepared !== undefined && prepared.view === accepted?.view
      ? prepared.prepares.map(({ signer }) => signer)
      : votersFor(accepted, prepares)
  const commitCertificate = entry?.certificate ?? committed
  const commitSigners =
    commitCertificate?.commits.map(({ signer }) => signer) ?? votersFor(accepted ?? Object.values(commits)[0], commits)

  return {
    sequence,
    accepted: accepted && { digest: accepted.digest, text: requestText(requests[accepted.digest]) },
    prepares: accepted === undefined ? [] : [primaryOf(state, accepted.view), ...prepareSigners],
    commits: commitSigners,
    executed: entry && requestText(entry.request),
  }
}

type Vote = Extract<Message, { readonly type: 'prePrepare' | 'prepare' | 'commit' }>

function votersFor(proposal: Vote | undefined, votes: { readonly [id: NodeId]: Vote }): readonly NodeId[] {
  return Object.entries(votes)
    .filter(([, { view, digest }]) => view === proposal?.view && digest === proposal.digest)
    .map(([id]) => id)
}

/** The facts by which a lesson can select replicas to outline. */
function factsOf(state: PbftState, { sequence, accepted }: SlotLook): readonly string[] {
  const facts: string[] = []
  if (accepted !== undefined) facts.push(`accepted ${sequence} ${accepted.text}`)
  if (state.slots[sequence]?.prepared !== undefined) facts.push(`prepared ${sequence}`)
  return facts
}

function cellOf({ accepted, executed }: SlotLook): Cell | undefined {
  const text = executed ?? accepted?.text
  return text === undefined ? undefined : { text, note: '', isFirm: executed !== undefined }
}

function voteMeaning(phase: Statement['phase'], { view, sequence, digest }: Vote): PbftMeaning {
  return {
    kind: phase === 'prepare' ? 'asks' : 'gives',
    text: `${phase} ${sequence}${view === 0 ? '' : ` in view ${view}`}`,
    fields: { 'view (v)': view, 'sequence number (n)': sequence, 'digest (d)': digest.slice(0, 8) },
    statements: [{ phase, view, proposals: [{ sequence, digest }] }],
  }
}

function meaningOf(message: Message): PbftMeaning {
  switch (message.type) {
    case 'bundle': {
      const all = message.messages.map(meaningOf)
      const last = all.at(-1) ?? { kind: 'other' }
      const statements = all.flatMap((each) => each.statements ?? [])
      return { ...last, text: all.map(({ text }) => text).join(', '), statements }
    }
    case 'request':
      return { kind: 'client', text: requestText(message) }
    case 'prePrepare':
      return { ...voteMeaning('pre-prepare', message), about: `${message.view} ${message.sequence} ${message.digest}` }
    case 'prepare':
    case 'commit':
      return voteMeaning(message.type, message)
    case 'viewChange':
      return {
        kind: 'asks',
        text: `view change to ${message.view}`,
        fields: { 'view (v + 1)': message.view, 'prepare certificates (P)': message.prepared.length },
        statements: [{ phase: 'view-change', view: message.view, proposals: message.prepared }],
      }
    case 'newView':
      return {
        kind: 'gives',
        text: `new view ${message.view}`,
        fields: {
          'view (v + 1)': message.view,
          'view changes (V)': message.viewChanges.map(({ signer }) => signer).join(', '),
          'pre-prepares (O)': message.prePrepares.length,
        },
        statements: [{ phase: 'new-view', view: message.view, proposals: message.prePrepares }],
      }
    // Checkpoints, reads and retransmission are not part of the three phases.
    case 'checkpoint':
    case 'status':
    case 'stabilized':
    case 'fetch':
    case 'fetchRequest':
    case 'entries':
    case 'askCommitted':
    case 'tellCommitted':
    case 'vouch':
    case 'offer':
      return { kind: 'other', text: message.type, isResponse: true }
  }
}

/** Detects equivocation: a primary that assigns one sequence number to two requests. */
function equivocationEvents(past: Past): readonly Event[] {
  const digests = new Map<string, string>()
  for (const { from, about, arrives = Infinity } of past.messages.slice(-200)) {
    // Only a pre-prepare has `about`: its view, sequence number and digest.
    const [view, sequence = '', digest = ''] = about?.split(' ') ?? []
    if (view === undefined || arrives > past.now) continue

    const place = `${from} ${view} ${sequence}`
    const other = digests.get(place) ?? digest
    digests.set(place, digest)
    if (other === digest || !past.isNew(`lie ${place}`)) continue

    return [
      {
        phrase: phrase`${[from]} lies: it gives number ${sequence} to two requests`,
        why: phrase`A request is prepared only when a quorum has accepted it, and any two quorums share an honest replica. At most one of the two can be prepared (§4.2).`,
        tone: 'broken',
        isKeyEvent: past.isNew(`${from} lies`),
      },
    ]
  }
  return []
}

function viewEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  if (now.isChanging && (!before.isChanging || now.view !== before.view))
    return [
      {
        phrase: phrase`${[id]} gives up on the primary and asks for ${now.number}`,
        why: phrase`A request was not executed in time, or f + 1 other replicas have already asked (§4.4).`,
        tone: 'asks',
        isKeyEvent: past.isNew(`change to ${now.view}`),
      },
    ]

  const hasEnteredView = !now.isChanging && now.view !== 0 && (before.isChanging || now.view > before.view)
  if (!hasEnteredView || !past.isNew(`view ${now.view}`)) return []

  const primary = past.nodes.toSorted()[now.view % past.nodes.length] ?? ''
  return [
    {
      phrase: phrase`${[primary]} is the primary of ${now.number}`,
      why: phrase`A quorum has asked for this view. Every request that they report as prepared keeps its number (§4.4).`,
      tone: 'leads',
      isKeyEvent: true,
    },
  ]
}

/** Reports, once each, that a request has been numbered, prepared by this replica, and executed by it. */
function requestEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  const quorum = quorumOf({ replicas: past.nodes })
  return now.slots.flatMap(({ sequence, accepted, prepares, executed }) => {
    const events: Event[] = []
    // `past.isNew` is true once for each name. The first signer is the primary, so a new primary's proposal is
    // reported.
    const isNew = (name: string): boolean => past.isNew(`${name} ${sequence} ${prepares[0]} ${accepted?.digest}`)

    if (accepted !== undefined && isNew('number'))
      events.push({
        phrase: phrase`“${accepted.text}” gets number ${sequence}`,
        why: phrase`The primary has proposed it. Each backup now tells the others which request it has for this number (§4.2).`,
        tone: 'asks',
        isKeyEvent: past.isNew('number'),
      })

    if (accepted !== undefined && prepares.length >= quorum && isNew(`prepared ${id}`))
      events.push({ phrase: phrase`${[id]} has prepared “${accepted.text}” as number ${sequence}`, tone: 'calm' })

    if (executed !== undefined && sequence > before.executed && past.isNew(`executed ${id} ${sequence}`))
      events.push({
        phrase: phrase`${[id]} executes “${executed}” as number ${sequence}`,
        tone: 'leads',
        isKeyEvent: past.isNew(`executed ${sequence}`),
      })

    return events
  })
}
