// Shows Multi-Paxos in the playground. The lens below translates the protocol for the page: `look` turns a member's
// state into what the picture of logs draws, `read` labels a message, and `narrate` describes the change from one look
// to the next. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names.

import { isJoint, majority, type NodeId } from 'synod/internal/core'
import { multiPaxosCodec, type Ballot, type Message, type MultiPaxosNode } from 'synod/internal/protocols/multi-paxos'
import { multiPaxosJudgedBy } from 'synod/internal/lab/multi-paxos'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Cell, Event, Lens, Past, Tally } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import type { LogLook } from './parts/log-look.ts'
import { accessOf, contentText, frameMeaning, isMembershipText, operationText, writeOf } from './parts/store-text.ts'

interface MultiPaxosLook extends LogLook {
  /**
   * The member's role in the protocol, whereas a look's `role` is only a drawing style. A canvasser asks whether it
   * could win before it prepares a ballot, as in Pre-Vote.
   */
  readonly protocolRole: MultiPaxosNode['state']['role']
}

type Proposal = Extract<Message, { readonly type: 'accept' }>['proposals'][number]

/** The name of each of the protocol's roles on the page. */
const roleNames = { leader: 'leader', candidate: 'phase 1', canvasser: 'pre-vote', follower: 'follower' } as const
/** The style in which each role is drawn. */
const roleStyles = { leader: 'leads', candidate: 'asks', canvasser: 'asks', follower: 'follows' } as const
/** The label of a slot that holds no command. */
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
    // The legend: for a cell that is final, for one that is not, and for a cell's note.
    firm: 'known to be chosen',
    open: 'accepted',
    note: 'number and color: ballot round',
  },
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`The first member whose timer expires prepares a ballot for all slots at once.`,
    tone: 'calm',
  },
  look: lookOf,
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

/** Simulates and records a run. */
export const record: Record = storeRecorder(multiPaxosJudgedBy, multiPaxosLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(multiPaxosLens, meaningOf)

function lookOf({ state }: MultiPaxosNode): MultiPaxosLook {
  // The slots up to `compacted` were replaced by a snapshot, and `log` holds those after it. All slots up to `decided`
  // are known to be chosen.
  const { role, promised, log, compacted, decided } = state

  // The picture draws the end of the log, with one cell for each slot. `firstCell` counts the slots before that.
  const firstCell = compacted + Math.max(0, log.length - cellsMax)
  const slotOf = (cellIndex: number): number => firstCell + cellIndex + 1
  const cells = log.slice(-cellsMax).map((accepted, i): Cell | undefined => {
    if (accepted === undefined) return undefined

    const { ballot, value } = accepted
    const slot = slotOf(i)
    return { text: valueText({ slot, value }), note: String(ballot.round), isFirm: slot <= decided }
  })

  // Round 0 means that the member has promised nothing yet.
  const hasPromised = promised.round !== 0
  const promisedBallot = hasPromised ? ballotText(promised) : ''

  // A lesson can outline the members that share a fact, to show a quorum. These have the form `stores SLOT ROUND`, with
  // the round from the cell's note.
  const storeFacts = cells.flatMap((cell, i) => (cell === undefined ? [] : `stores ${slotOf(i)} ${cell.note}`))

  return {
    role: roleStyles[role],
    words: roleNames[role],
    number: hasPromised ? `ballot ${promisedBallot}` : '',
    cells,
    firstCell,
    protocolRole: role,
    voters: state.memberships.at(-1)?.membership.voters ?? [],
    fields: { 'promised ballot': promisedBallot, 'chosen up to slot': decided },
    // The picture of logs uses Raft's terms. Multi-Paxos has nothing to show as nextIndex.
    commitIndex: decided,
    compacted,
    nextIndex: {},
    detail: hasPromised ? `promised ${promisedBallot}` : '',
    facts: [`promised ${promisedBallot}`, ...storeFacts],
    tally: tallyOf(state),
  }
}

/**
 * The promises that a candidate has collected. Undefined for any other role, and while the membership is joint: that
 * needs two majorities, which one number cannot express.
 */
function tallyOf({ role, promises, activeMembership: { membership } }: MultiPaxosNode['state']): Tally | undefined {
  if (role !== 'candidate' || isJoint(membership)) return undefined
  const { voters } = membership
  return {
    of: 'promises',
    // A long promise arrives in several parts, and counts only once it is complete.
    from: voters.filter((id) => promises[id]?.complete === true),
    needed: majority(voters.length),
  }
}

function ballotText({ round, id }: Ballot): string {
  return `${round}.${id}`
}

/** Labels a slot's value. The no-op in slot 1 carries the initial membership, but is not shown as a change. */
function valueText({ slot, value }: Proposal): string {
  return slot === 1 && value.command === undefined ? noOp : contentText(value, noOp)
}

/** Labels a message. `kind` chooses its style, and `fields` is what the student sees when inspecting it. */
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
      // An accept without proposals is the leader's heartbeat.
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

/** Reports that a member has taken a new role, or that a candidate tries again with a higher ballot. */
function roleEvents(id: NodeId, now: MultiPaxosLook, before: MultiPaxosLook, { wasDown }: Past): readonly Event[] {
  // `ballotName` is text such as `ballot 2.a`.
  const { protocolRole, number: ballotName } = now
  const isNewBallot = protocolRole === 'candidate' && ballotName !== before.number
  if (protocolRole === before.protocolRole && !isNewBallot) return []

  switch (protocolRole) {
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
          phrase: phrase`${[id]} prepares ${ballotName}, for all slots`,
          why: phrase`Phase 1 runs once for all future slots (Paxos Made Simple, §3).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads with ${ballotName}`,
          why: phrase`A majority has promised. Each value now needs only phase 2, which is one round trip.`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      // Only a former leader steps down, and not if it has lost its role by crashing.
      if (before.protocolRole !== 'leader' || wasDown) return []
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
    const isChosen = cell?.isFirm === true
    // `past.isNew` returns true only once in a run for each name.
    if (!isChosen || slot <= before.commitIndex || !past.isNew(`slot ${slot}`)) return []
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
