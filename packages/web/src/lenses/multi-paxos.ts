// Shows Multi-Paxos in the playground. Its lens (recording/lens.ts) turns a member's state into what the picture of
// logs draws, labels the messages, and describes elections and chosen values.

import { isJoint, majority, type NodeId } from 'synod/internal/core'
import { multiPaxosCodec, type Ballot, type Message, type MultiPaxosNode } from 'synod/internal/protocols/multi-paxos'
import { multiPaxosJudgedBy } from 'synod/internal/lab/multi-paxos'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Past, Tally } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import type { LogLook } from './parts/log-look.ts'
import { accessOf, contentText, frameMeaning, isMembershipText, operationText, writeOf } from './parts/store-text.ts'

interface MultiPaxosLook extends LogLook {
  /** The protocol's own role. A canvasser asks whether it could win before it prepares a ballot, as in Pre-Vote. */
  readonly state: MultiPaxosNode['state']['role']
}

type Proposal = Extract<Message, { readonly type: 'accept' }>['proposals'][number]

// For each role of the protocol: its name on the page, and the style in which it is drawn.
const words = { leader: 'leader', candidate: 'phase 1', canvasser: 'pre-vote', follower: 'follower' } as const
const roles = { leader: 'leads', candidate: 'asks', canvasser: 'asks', follower: 'follows' } as const
const noOp = 'no-op'
/** Only the end of a long log is shown. */
const cellsMax = 12

const multiPaxosLens: Lens<MultiPaxosNode, MultiPaxosLook> = {
  title: 'Multi-Paxos',
  picture: 'logs',
  timer: 'election',
  table: {
    title: 'Slot',
    columns: undefined,
    firm: 'known to be chosen',
    open: 'accepted',
    note: 'number and color: ballot round',
  },
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`The first member whose timer expires prepares a ballot for all slots at once.`,
    tone: 'calm',
  },
  look: ({ state }) => {
    const { role, promised, log, compacted, decided } = state

    // A cell is one slot of the log. `firstCell` counts the slots before the first cell, and a firm cell is chosen.
    const firstCell = compacted + Math.max(0, log.length - cellsMax)
    const cells = log.slice(-cellsMax).map((accepted, i) => {
      if (accepted === undefined) return undefined
      const { ballot, value } = accepted
      return {
        text: valueText({ slot: firstCell + i + 1, value }),
        note: String(ballot.round),
        isFirm: firstCell + i < decided,
      }
    })

    const ballot = promised.round === 0 ? '' : ballotText(promised)
    const number = ballot === '' ? '' : `ballot ${ballot}`
    const marks = { commitIndex: decided, compacted, nextIndex: {}, detail: ballot && `promised ${ballot}` }
    const fields = { 'promised ballot': ballot, 'chosen up to slot': decided }
    // A lesson outlines a quorum by a fact that its members share, such as `stores SLOT ROUND`.
    const stored = cells.flatMap((cell, i) => (cell === undefined ? [] : `stores ${firstCell + i + 1} ${cell.note}`))
    const quorums = { facts: [`promised ${ballot}`, ...stored], tally: tallyOf(state) }

    return {
      role: roles[role],
      words: words[role],
      number,
      cells,
      firstCell,
      state: role,
      voters: state.memberships.at(-1)?.membership.voters ?? [],
      fields,
      ...marks,
      ...quorums,
    }
  },
  read: (frame) => frameMeaning(frame, multiPaxosCodec, meaningOf),
  narrate: (id, now, before, past) =>
    before === undefined ? [] : [...roleEvents(id, now, before, past), ...slotEvents(now, before, past)],
  describe: operationText,
  quorum: majority,
  disagreement: disagreementOf,
  access: accessOf,
  write: writeOf,
  query: { type: 'get', key: 'x' },
  isReconfigurable: true,
}

export const record: Record = storeRecorder(multiPaxosJudgedBy, multiPaxosLens)
export const explored: ExploredLens = exploredBy(multiPaxosLens, meaningOf)

/** A candidate's promises. A joint membership needs two majorities, which one number cannot express. */
function tallyOf({ role, promises, activeMembership: { membership } }: MultiPaxosNode['state']): Tally | undefined {
  if (role !== 'candidate' || isJoint(membership)) return undefined
  const { voters } = membership
  return {
    of: 'promises',
    from: voters.filter((id) => promises[id]?.complete === true),
    needed: majority(voters.length),
  }
}

function ballotText({ round, id }: Ballot): string {
  return `${round}.${id}`
}

/** The no-op in slot 1 also carries the initial membership, which changes nothing. */
function valueText({ slot, value }: Proposal): string {
  return slot === 1 && value.command === undefined ? noOp : contentText(value, noOp)
}

function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'canvass':
      return { kind: 'asks', text: `would you promise round ${message.round}?`, fields: { round: message.round } }
    case 'support':
      return { kind: 'asks', text: message.granted ? 'yes' : 'no', isResponse: true, isRefusal: !message.granted }
    case 'prepare': {
      const ballot = ballotText(message.ballot)
      return { kind: 'asks', text: `prepare ${ballot}`, fields: { ballot, 'first slot': message.from } }
    }
    case 'promise': {
      const values = message.accepted.map(valueText).join(', ')
      const accepted = message.accepted
        .map((each) => `slot ${each.slot}: ${valueText(each)} in ballot ${ballotText(each.ballot)}`)
        .join(', ')
      const text = values === '' ? 'promise' : `promise, had ${values}`
      return { kind: 'asks', text, isResponse: true, fields: { ballot: ballotText(message.ballot), accepted } }
    }
    case 'refused':
      return {
        kind: 'asks',
        text: `refused: promised ${ballotText(message.promised)}`,
        isResponse: true,
        isRefusal: true,
      }
    case 'accept': {
      const values = message.proposals.map(valueText).join(', ')
      const slots = message.proposals.map(({ slot }) => slot).join(', ')
      const fields = { ballot: ballotText(message.ballot), slots, values }
      return values === '' ? { kind: 'beat', text: '', fields } : { kind: 'gives', text: `accept ${values}`, fields }
    }
    case 'accepted': {
      const slots = message.slots.join(', ')
      const text = `accepted ${message.slots.length > 1 ? 'slots' : 'slot'} ${slots}`
      const fields = { ballot: ballotText(message.ballot), slots }
      return { kind: slots === '' ? 'beat' : 'gives', text, isResponse: true, fields }
    }
    case 'chosen':
      return {
        kind: 'gives',
        text: `chosen: ${message.values.map(({ value }) => contentText(value, noOp)).join(', ')}`,
      }
    case 'handOver':
    case 'learn':
    case 'installSnapshot':
    case 'askPromise':
    case 'tellPromise':
      return { kind: 'other', text: message.type }
  }
}

function roleEvents(id: NodeId, now: MultiPaxosLook, before: MultiPaxosLook, { wasDown }: Past): readonly Event[] {
  const { state, number } = now
  const isNewBallot = state === 'candidate' && number !== before.number
  if (state === before.state && !isNewBallot) return []

  switch (state) {
    case 'canvasser':
      return [
        {
          phrase: phrase`${[id]} hears no leader, and asks who would promise a new ballot`,
          why: phrase`This check is not in the paper. Like Raft’s Pre-Vote, it keeps a member that was only cut off from deposing a working leader.`,
          tone: 'asks',
        },
      ]
    case 'candidate':
      return [
        {
          phrase: phrase`${[id]} prepares ${number}, for all slots`,
          why: phrase`Phase 1 runs once for all future slots (Paxos Made Simple, §3).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads with ${number}`,
          why: phrase`A majority has promised. Each value now needs only phase 2, which is one round trip.`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      // A leader that has crashed and restarted did not step down.
      if (before.state !== 'leader' || wasDown) return []
      return [
        {
          phrase: phrase`${[id]} steps down`,
          why: phrase`It has seen a higher ballot, or has not heard from a majority for an election timeout.`,
          tone: 'broken',
          isKeyEvent: true,
        },
      ]
  }
}

/** Reports each client value once, when the first member learns that it is chosen. */
function slotEvents(now: MultiPaxosLook, before: MultiPaxosLook, past: Past): readonly Event[] {
  return now.cells.flatMap((cell, i): Event[] => {
    const slot = now.firstCell + i + 1
    if (cell?.isFirm !== true || slot <= before.commitIndex || !past.isNew(`slot ${slot}`)) return []
    if (cell.text === noOp || isMembershipText(cell.text)) return []

    return [
      {
        phrase: phrase`${cell.text} is chosen for slot ${slot}`,
        why: phrase`A majority has accepted it in the same ballot.`,
        tone: 'leads',
      },
    ]
  })
}
