// Shows PBFT in the playground. The lens below translates the protocol for the page: `look` turns a replica's state
// into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the next.
//
// Two helpers occur throughout. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member
// names. `past.isNew(name)` returns true only once in a run for each name, so that an event is reported, or gets a
// headline (`isKeyEvent`), only the first time. Section numbers refer to Castro and Liskov's paper.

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
  /** The signers of the pre-prepare and of the matching prepares. The primary comes first. */
  readonly prepares: readonly NodeId[]
  /** The signers of the matching commits. */
  readonly commits: readonly NodeId[]
  /** The text of the request, once the replica has executed it. */
  readonly executed: string | undefined
}

/** A replica's visible state. */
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

/** A message's label. Replicas bundle their messages, so one message on the network can hold several statements. */
export interface PbftMeaning extends Meaning {
  readonly statements?: readonly Statement[]
}

/** The label of a request with which a replica announces its address. */
const addressText = 'address'
/** The label of the paper's null request. */
const nullText = 'no-op'
/** The label of a command that the store cannot read. Only a faulty replica signs one. */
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
  look: lookOf,
  read: (frame) => {
    const wire = readPeerMessage(openFrame(frame, crc32), pbftCodec)
    const meaning: Meaning = wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
    // Replicas keep retransmitting messages that may have been lost. `isOnce` draws the repetitions as heartbeats.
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

function lookOf({ id, state }: PbftNode): PbftLook {
  const { view } = state
  const lastExecuted = decidedOf(state)
  const primary = primaryOf(state, view)
  const isChanging = state.changing !== undefined

  // Show the latest sequence numbers that the replica knows of. `firstCell` counts those before them.
  const lastSequence = Math.max(lastExecuted, ...Object.keys(state.slots).map(Number))
  const firstCell = Math.max(0, lastSequence - cellsMax)
  const slots = Array.from({ length: lastSequence - firstCell }, (_, i) => slotLook(state, firstCell + i + 1))

  return {
    ...statusOf(isChanging, primary === id),
    number: `view ${view}`,
    cells: slots.map(cellOf),
    firstCell,
    fields: { 'view (v)': view, primary, 'last executed': lastExecuted, 'low watermark (h)': state.stable.sequence },
    facts: [`view ${view}`, ...slots.flatMap((slot) => factsOf(state, slot))],
    view,
    isChanging,
    executed: lastExecuted,
    slots,
  }
}

/** The style and text of a replica. */
function statusOf(isChangingView: boolean, isPrimary: boolean): Pick<Look, 'role' | 'words'> {
  if (isChangingView) return { role: 'asks', words: 'view change' }
  return isPrimary ? { role: 'leads', words: 'primary' } : { role: 'follows', words: 'backup' }
}

function requestText(request: Request | undefined): string {
  if (request === undefined) return nullText
  if (request.content === 'contact') return addressText
  return commandText(request.command) || junkText
}

function slotLook(state: PbftState, sequence: number): SlotLook {
  // An executed request is in the log, which starts after the sequence number `compacted`.
  const executedEntry = state.log[sequence - state.compacted - 1]

  // The slot holds the work in progress: the `accepted` pre-prepare, the votes so far (`prepares` and `commits`), and
  // the certificates that are made of them once there are enough (`prepared` and `committed`).
  const { accepted, prepared, committed, requests = {}, prepares = {}, commits = {} } = state.slots[sequence] ?? {}

  // A prepare certificate from an earlier view does not count for the current pre-prepare.
  const hasCurrentCertificate = prepared !== undefined && prepared.view === accepted?.view
  const prepareSigners = hasCurrentCertificate
    ? prepared.prepares.map(({ signer }) => signer)
    : votersFor(accepted, prepares)

  // Commits can arrive without a pre-prepare. Then count those that agree with the first commit.
  const commitCertificate = executedEntry?.certificate ?? committed
  const commitSigners =
    commitCertificate?.commits.map(({ signer }) => signer) ?? votersFor(accepted ?? Object.values(commits)[0], commits)

  return {
    sequence,
    accepted: accepted && { digest: accepted.digest, text: requestText(requests[accepted.digest]) },
    // The primary sends no prepare. Its pre-prepare counts as one.
    prepares: accepted === undefined ? [] : [primaryOf(state, accepted.view), ...prepareSigners],
    commits: commitSigners,
    executed: executedEntry && requestText(executedEntry.request),
  }
}

type Vote = Extract<Message, { readonly type: 'prePrepare' | 'prepare' | 'commit' }>

/** The replicas whose votes name the same view and request as the proposal. */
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

/** Labels a message. `kind` chooses its style, and `fields` is what the student sees when inspecting it. */
function meaningOf(message: Message): PbftMeaning {
  switch (message.type) {
    case 'bundle': {
      // A bundle lists the labels of all its messages, and is drawn in the style of the last one.
      const all = message.messages.map(meaningOf)
      const last = all.at(-1) ?? { kind: 'other' }
      const statements = all.flatMap((each) => each.statements ?? [])
      return { ...last, text: all.map(({ text }) => text).join(', '), statements }
    }
    case 'request':
      return { kind: 'client', text: requestText(message) }
    case 'prePrepare':
      // `about` is a hidden tag, from which `equivocationEvents` later reads these three fields.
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

/** Only this many of the latest messages are searched for equivocation. */
const searchedMessages = 200

/** Detects equivocation: a primary that assigns one sequence number to two requests. */
function equivocationEvents(past: Past): readonly Event[] {
  const digestByAssignment = new Map<string, string>()

  for (const { from, about, arrives = Infinity } of past.messages.slice(-searchedMessages)) {
    // Consider only the pre-prepares that have arrived. No other message has the tag `about`.
    if (about === undefined || arrives > past.now) continue

    const [view, sequence = '', digest = ''] = about.split(' ')
    const assignment = `${from} ${view} ${sequence}`
    const earlierDigest = digestByAssignment.get(assignment) ?? digest
    digestByAssignment.set(assignment, digest)
    if (earlierDigest === digest || !past.isNew(`lie ${assignment}`)) continue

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

/** Reports that a replica asks for a view change, or that it is the first to enter a new view. */
function viewEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  const asksForNewView = now.isChanging && (!before.isChanging || now.view !== before.view)
  const viewText = `view ${now.view}`
  if (asksForNewView)
    return [
      {
        phrase: phrase`${[id]} gives up on the primary and asks for ${viewText}`,
        why: phrase`A request was not executed in time, or f + 1 other replicas have already asked (§4.4).`,
        tone: 'asks',
        isKeyEvent: past.isNew(`change to ${now.view}`),
      },
    ]

  const hasEnteredView = !now.isChanging && now.view !== 0 && (before.isChanging || now.view > before.view)
  if (!hasEnteredView || !past.isNew(`view ${now.view}`)) return []

  // The replicas take turns as the primary, in the order of their names.
  const primary = past.nodes.toSorted()[now.view % past.nodes.length] ?? ''
  return [
    {
      phrase: phrase`${[primary]} is the primary of ${viewText}`,
      why: phrase`A quorum has asked for this view. Every request that they report as prepared keeps its number (§4.4).`,
      tone: 'leads',
      isKeyEvent: true,
    },
  ]
}

/** Reports, once each, that a request has been numbered, prepared by this replica, and executed by it. */
function requestEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  const quorum = quorumOf({ replicas: past.nodes })
  const executedBefore = before.executed

  return now.slots.flatMap(({ sequence, accepted, prepares, executed: executedText }) => {
    const events: Event[] = []

    // Whether this stage is reached for the first time by this proposal. A proposal is identified by its sequence
    // number, its primary and its request, so the same request is reported again if a new primary proposes it.
    const [primary] = prepares
    const isFirstTime = (stage: string): boolean => past.isNew(`${stage} ${sequence} ${primary} ${accepted?.digest}`)

    if (accepted !== undefined && isFirstTime('number'))
      events.push({
        phrase: phrase`“${accepted.text}” gets number ${sequence}`,
        why: phrase`The primary has proposed it. Each backup now tells the others which request it has for this number (§4.2).`,
        tone: 'asks',
        isKeyEvent: past.isNew('number'),
      })

    if (accepted !== undefined && prepares.length >= quorum && isFirstTime(`prepared ${id}`))
      events.push({ phrase: phrase`${[id]} has prepared “${accepted.text}” as number ${sequence}`, tone: 'calm' })

    if (executedText !== undefined && sequence > executedBefore && past.isNew(`executed ${id} ${sequence}`))
      events.push({
        phrase: phrase`${[id]} executes “${executedText}” as number ${sequence}`,
        tone: 'leads',
        isKeyEvent: past.isNew(`executed ${sequence}`),
      })

    return events
  })
}
