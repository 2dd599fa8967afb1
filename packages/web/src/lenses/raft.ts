// Shows Raft in the playground. Its lens (recording/lens.ts) has three jobs: `look` turns a member's state into what
// the picture of logs draws, `read` labels a message, and `narrate` describes the change from one look to the next.
// Section numbers refer to the Raft paper, or to Ongaro's dissertation where it is named.

import { isJoint, majority, type Membership, type NodeId } from 'synod/internal/core'
import { raftCodec, type Entry, type Message, type RaftNode, type RaftState } from 'synod/internal/protocols/raft'
import { raftJudgedBy } from 'synod/internal/lab/raft'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Event, Lens, Past, Tally } from '../recording/lens.ts'
import type { Fields, Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { raftDamage } from './parts/damage.ts'
import type { LogLook } from './parts/log-look.ts'
import { machineOf, storeText } from './parts/state-machine.ts'
import {
  accessOf,
  contentText,
  frameMeaning,
  isMembershipText,
  operationText,
  shortText,
  writeOf,
} from './parts/store-text.ts'

interface RaftLook extends LogLook {
  readonly state: RaftNode['state']['role']
  readonly term: number
  readonly knowsLeader: boolean
  /** The voters of the newest committed membership. */
  readonly voters: readonly NodeId[]
}

// For each role of the protocol: its name on the page, and the style in which it is drawn.
const words = {
  leader: 'leader',
  candidate: 'candidate',
  preCandidate: 'pre-vote',
  follower: 'follower',
} as const
const roles = { leader: 'leads', candidate: 'asks', preCandidate: 'asks', follower: 'follows' } as const
/** The label of the empty entry with which a leader begins its term. */
const noOp = 'no-op'
/** Only the end of a long log is shown. */
const cellsMax = 12

const raftLens: Lens<RaftNode, RaftLook> = {
  title: 'Raft',
  picture: 'logs',
  timer: 'election',
  table: {
    title: 'Log index',
    columns: undefined,
    firm: 'committed',
    open: 'not known to be committed',
    note: 'number and color: term',
  },
  beginning: {
    phrase: phrase`No member leads yet`,
    why: phrase`Each member waits a random time for a leader’s heartbeat. The first whose timer expires asks for votes.`,
    tone: 'calm',
  },
  look: ({ id, state, durable }, _, host) => {
    const { role, currentTerm: term, votedFor = '', log, compacted, commitIndex, memberships } = state

    // A cell is one log entry. `firstCell` counts the entries before the first cell, and a firm cell is committed.
    const firstCell = compacted.index + Math.max(0, log.length - cellsMax)
    const membershipAt = (at: number): Membership | undefined =>
      memberships.findLast(({ index }) => index <= at)?.membership
    const cells = log.slice(-cellsMax).map((entry, i) => ({
      text: entryText(entry, firstCell + i + 1, membershipAt(firstCell + i)),
      note: String(entry.term),
      isFirm: firstCell + i < commitIndex,
    }))

    const newest = membershipAt(Infinity)
    const standing = role === 'follower' ? followerWords(id, newest) : words[role]
    const look = { role: roles[role], words: standing, number: `term ${term}`, cells, firstCell }
    const committed = memberships.findLast(({ index, membership }) => index <= commitIndex && !isJoint(membership))
    const voters = committed?.membership.voters ?? []

    // The invariants' view of the state leaves out the replication progress.
    const followers = Object.entries((state as RaftState).progress).filter(([other]) => other !== id)
    const nextIndex = Object.fromEntries(followers.map(([other, progress]) => [other, progress.nextIndex]))
    const perFollower = (name: 'nextIndex' | 'matchIndex'): string =>
      followers.map(([other, progress]) => `${other}: ${progress[name]}`).join(', ')

    const machine = machineOf(host)

    // The inspector shows these under the paper's names.
    const fields = {
      currentTerm: term,
      votedFor,
      commitIndex,
      ...(machine && { lastApplied: machine.lastApplied, store: storeText(machine) }),
      ...(role === 'leader' && { nextIndex: perFollower('nextIndex'), matchIndex: perFollower('matchIndex') }),
    }

    const marks = {
      commitIndex,
      compacted: compacted.index,
      nextIndex,
      detail: votedFor === '' ? '' : `voted for ${votedFor}`,
      electorate: electorateText(newest),
      isReconfiguring: newest !== undefined && newest.voters.join() !== voters.join(),
      machine,
      disk: machine && diskFields(durable),
      tally: tallyOf(id, state as RaftState, newest),
      // A lesson outlines a quorum by a fact that its members share, such as `stores INDEX TERM`.
      facts: [`voted ${votedFor} ${term}`, ...cells.map(({ note }, i) => `stores ${firstCell + i + 1} ${note}`)],
    }

    return {
      ...look,
      ...marks,
      fields,
      state: role,
      term,
      knowsLeader: (state as RaftState).leader !== undefined,
      voters,
    }
  },
  read: (frame) => frameMeaning(frame, raftCodec, meaningOf),
  narrate: (id, now, before, past) =>
    before === undefined
      ? []
      : [roleEvents, logEvents, snapshotEvents].flatMap((events) => events(id, now, before, past)),
  describe: operationText,
  access: accessOf,
  quorum: majority,
  disagreement: disagreementOf,
  damage: raftDamage,
  write: writeOf,
  query: { type: 'get', key: 'x' },
  isReconfigurable: true,
}

export const record: Record = storeRecorder(raftJudgedBy, raftLens)
export const explored: ExploredLens = exploredBy(raftLens, meaningOf)

/** The first leader's no-op also carries the initial membership, which changes nothing. */
function entryText(entry: Entry, index: number, previous?: Membership): string {
  return index === 1 && entry.command === undefined ? noOp : contentText(entry, noOp, previous)
}

function diskFields({ currentTerm, votedFor = '', log }: RaftNode['durable']): Fields {
  return { currentTerm, votedFor, log: `${log.length} ${log.length === 1 ? 'entry' : 'entries'}` }
}

/**
 * The responses that a member is counting toward a majority: a candidate's votes, or the members that have confirmed a
 * leader since its oldest waiting read. Undefined if it counts nothing.
 */
function tallyOf(id: NodeId, { role, votes, reads, progress }: RaftState, membership?: Membership): Tally | undefined {
  // A joint membership needs two majorities, which one number cannot express.
  if (membership === undefined || isJoint(membership) || role === 'follower') return undefined

  const { voters } = membership
  const needed = majority(voters.length)
  if (role !== 'leader')
    return {
      of: role === 'candidate' ? 'votes' : 'pre-votes',
      from: voters.filter((voter) => votes[voter] === true),
      needed,
    }

  const round = reads[0]?.round ?? 0
  if (round === 0) return undefined
  return {
    of: 'confirmations',
    from: voters.filter((voter) => voter === id || (progress[voter]?.round ?? 0) >= round),
    needed,
  }
}

function followerWords(id: NodeId, membership: Membership | undefined): string {
  if (membership?.voters.includes(id) === true || membership?.outgoing.includes(id) === true) return words.follower
  return membership?.learners.includes(id) === true ? 'learner' : 'not a voter'
}

/** `voters abc`, or the old and the new voters of a joint membership: `abcde + abc`. */
function electorateText(membership: Membership | undefined): string {
  if (membership === undefined || membership.voters.length === 0) return ''
  const { voters, outgoing } = membership
  return isJoint(membership) ? `${outgoing.join('')} + ${voters.join('')}` : `voters ${voters.join('')}`
}

/** Names a single entry by its content, and several by their indexes, because a list would not fit in the picture. */
function appendText(entries: readonly string[], prevLogIndex: number): string {
  const indexes = `${prevLogIndex + 1}–${prevLogIndex + entries.length}`
  return `AppendEntries ${entries.length > 1 ? indexes : shortText(entries.join(''))}`
}

function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'requestVote': {
      const { term, lastLogIndex, lastLogTerm, preVote } = message
      const text = `${preVote ? 'PreVote' : 'RequestVote'}, term ${term}`
      return { kind: 'asks', text, fields: { term, lastLogIndex, lastLogTerm } }
    }
    case 'vote': {
      const { term, granted, preVote } = message
      // `votersOf` finds the granted votes by this tag.
      const about = granted && !preVote ? `vote ${term}` : ''
      const text = `${preVote ? 'pre-vote' : 'vote'} ${granted ? 'granted' : 'refused'}`
      return {
        kind: 'asks',
        text,
        isResponse: true,
        isRefusal: !granted,
        about,
        fields: { term, voteGranted: granted },
      }
    }
    case 'appendEntries': {
      const { term, prevLogIndex, prevLogTerm, leaderCommit } = message
      const entries = message.entries.map((entry, i) => entryText(entry, prevLogIndex + i + 1))
      const fields = { term, prevLogIndex, prevLogTerm, entries: entries.join(', '), leaderCommit }
      if (entries.length === 0) return { kind: 'beat', text: '', fields }
      return { kind: 'gives', text: appendText(entries, prevLogIndex), fields }
    }
    case 'appended': {
      const { term, matchIndex, rejection } = message
      const success = rejection === undefined
      const text = success ? `stored up to ${matchIndex}` : 'rejected'
      const fields = { term, success, matchIndex }
      return { kind: 'gives', text, isResponse: true, isRefusal: !success, isOnce: success, fields }
    }
    case 'installSnapshot': {
      const { term, snapshot } = message
      const fields = { term, lastIncludedIndex: snapshot.index, lastIncludedTerm: snapshot.term }
      return { kind: 'gives', text: 'InstallSnapshot', fields }
    }
    case 'timeoutNow':
    case 'askTerm':
    case 'tellTerm':
      return { kind: 'other', text: message.type }
  }
}

function roleEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const isNewElection = now.state === 'candidate' && now.term !== before.term
  if (now.state === before.state && !isNewElection) return []

  const { number, term } = now
  switch (now.state) {
    case 'preCandidate':
      return [
        {
          phrase: phrase`${[id]} hears no leader, and asks who would vote for it`,
          why: phrase`This extension, Pre-Vote, does not increase the term, so a member that was only cut off cannot depose a working leader (Ongaro §9.6).`,
          tone: 'asks',
        },
      ]
    case 'candidate':
      return [
        {
          phrase: phrase`${[id]} stands for election in ${number}`,
          why: phrase`It votes for itself and asks the others. Each member has one vote per term (§5.2).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads ${number}, with the votes of ${votersOf(id, term, past)}`,
          why: phrase`They are a majority. Each member may vote only once per term, so no other member can win ${number} (§5.2).`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      // A member that has crashed and restarted did not give up its role.
      if (past.wasDown) return []
      if (before.state === 'leader') return [steppedDown(id, now, before), ...disruption(id, now, before, past)]
      return before.state === 'candidate' && term === before.term && !now.knowsLeader ? [gaveUp(id, term, past)] : []
  }
}

function gaveUp(id: NodeId, term: number, past: Past): Event {
  return {
    phrase: phrase`${[id]} gives up the election (an extension)`,
    why: phrase`It can no longer win term ${term}, so Synod, like etcd, makes it a follower. In the paper, it remains a candidate (§5.2).`,
    tone: 'calm',
    // A rival that has already won keeps the headline.
    isKeyEvent: !hadLeaderSince(term, past),
  }
}

/** Whether a leader of this term or of a later one has sent an AppendEntries, the only message with `leaderCommit`. */
function hadLeaderSince(term: number, { messages }: Past): boolean {
  return messages.some(({ fields = {} }) => 'leaderCommit' in fields && Number(fields['term']) >= term)
}

function steppedDown(id: NodeId, now: RaftLook, before: RaftLook): Event {
  let why = phrase`It has not heard from a majority for an election timeout, so there may be a new leader. This is the CheckQuorum extension (Ongaro §6.2).`
  if (now.term > before.term) why = phrase`It has seen a higher term, so its own term is over (§5.1).`
  else if (!now.voters.includes(id)) why = phrase`It is no longer a voter (Ongaro §4.2.2).`
  return { phrase: phrase`${[id]} steps down`, why, tone: 'broken', isKeyEvent: true }
}

/** The rules that protect availability. No invariant fails without them. */
const availabilityRules = new Set(['pre-vote', 'recent-heartbeat'])

/** With such a rule off, reports a leader that is deposed by a higher term although it has no successor. */
function disruption(id: NodeId, now: RaftLook, { term }: RaftLook, past: Past): readonly Event[] {
  if (now.term === term || !rulesOff(past.plan).some((rule) => availabilityRules.has(rule))) return []
  if (hadLeaderSince(term + 1, past)) return []

  return [
    {
      phrase: phrase`${[id]} was deposed by term ${now.term}, which had no leader`,
      why: phrase`No write can be committed until a member wins an election.`,
      tone: 'broken',
      isKeyEvent: true,
      isDamage: true,
    },
  ]
}

/** The members that elected a leader. They are read from the messages, because its state no longer has the votes. */
function votersOf(id: NodeId, term: number, { messages, now }: Past): readonly NodeId[] {
  const votes = messages.filter(
    ({ to, about, arrives = Infinity }) => to === id && about === `vote ${term}` && arrives <= now,
  )
  return [...new Set([id, ...votes.map(({ from }) => from)])].toSorted()
}

function snapshotEvents(id: NodeId, { compacted }: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  if (compacted <= before.compacted || past.wasDown) return []

  const isBeyondOwnLog = compacted > before.firstCell + before.cells.length
  const event = isBeyondOwnLog
    ? {
        phrase: phrase`${[id]} installs a snapshot up to index ${compacted}`,
        why: phrase`The leader had already discarded entries that it was missing (§7).`,
      }
    : {
        phrase: phrase`${[id]} discards its log up to index ${compacted}`,
        why: phrase`A snapshot holds the result of these entries (§7).`,
      }
  return [{ ...event, tone: 'calm' }]
}

/** Reports a change of the voters, entries that a member has dropped, and entries that have been committed. */
function logEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const events: Event[] = []

  const hasChanged = before.voters.length > 0 && now.voters.join(' ') !== before.voters.join(' ')
  if (hasChanged && past.isNew(`members ${now.voters.join(' ')}`))
    events.push({
      phrase: phrase`The members are now ${now.voters}`,
      why: phrase`Elections and commits now need a majority of these members.`,
      tone: 'leads',
      isKeyEvent: true,
    })

  // Entries that the member had before, and no longer has.
  for (const [i, cell] of before.cells.entries()) {
    const index = before.firstCell + i
    const kept = now.cells[index - now.firstCell]
    if (cell === undefined || index < now.firstCell || (kept?.text === cell.text && kept.note === cell.note)) continue
    if (cell.text === noOp) continue

    events.push({
      phrase: phrase`${[id]} drops ${cell.text} from its log`,
      why: phrase`It was never committed, and the leader has another entry in its place (§5.3). If a client still waits for it, ${[id]} passes it on to the leader.`,
      tone: 'broken',
      isKeyEvent: true,
    })
  }

  // Entries that this member is the first to see committed.
  for (const [i, cell] of now.cells.entries()) {
    const index = now.firstCell + i + 1
    if (cell?.isFirm !== true || index <= before.commitIndex || !past.isNew(`entry ${index}`)) continue
    // No-ops are routine, and membership changes have their own event.
    if (cell.text === noOp || isMembershipText(cell.text)) continue

    events.push({
      phrase: phrase`${cell.text} is committed`,
      why: phrase`A majority has it on disk, so every later leader has it too (§5.4).`,
      tone: 'leads',
    })
  }

  return events
}
