// Shows Raft in the playground. The lens below translates the protocol for the page: `look` turns a member's state into
// what the picture of logs draws, `read` labels a message, and `narrate` describes the change from one look to the
// next.
//
// Two helpers occur throughout. In a `phrase` template, an array such as `${[id]}` is shown as highlighted member
// names. `past.isNew(name)` returns true only once in a run for each name, so that an event is reported only once.
// Section numbers refer to the Raft paper, or to Ongaro's dissertation where it is named.

import { isJoint, majority, type Membership, type NodeId } from 'synod/internal/core'
import { raftCodec, type Entry, type Message, type RaftNode, type RaftState } from 'synod/internal/protocols/raft'
import { raftJudgedBy } from 'synod/internal/lab/raft'
import { disagreementOf } from '../recording/disagreement.ts'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Cell, Event, Lens, Past, Tally } from '../recording/lens.ts'
import type { Fields, Meaning } from '../recording/message.ts'
import { phrase, type Phrase } from '../recording/phrase.ts'
import { storeRecorder, type Record } from '../recording/recorder.ts'
import { rulesOff } from '../recording/rule-switch.ts'
import { raftDamage } from './parts/damage.ts'
import type { LogLook } from './parts/log-look.ts'
import { machineOf, storeText, type MachineLook } from './parts/state-machine.ts'
import {
  accessOf,
  contentText,
  frameMeaning,
  isMembershipText,
  operationText,
  shortText,
  writeOf,
} from './parts/store-text.ts'

/**
 * A member's visible state. It inherits `cells`, the last entries of its log, and `firstCell`, the number of entries
 * before them. A cell has the entry's `text`, its term (`note`), and whether it is committed (`isFirm`).
 */
interface RaftLook extends LogLook {
  /** The member's role in the protocol. The inherited `role` only chooses a style. */
  readonly raftRole: RaftNode['state']['role']
  readonly term: number
  readonly knowsLeader: boolean
  /** The voters of the newest committed membership. */
  readonly voters: readonly NodeId[]
}

/** The name of each of the protocol's roles on the page. */
const roleNames = {
  leader: 'leader',
  candidate: 'candidate',
  preCandidate: 'pre-vote',
  follower: 'follower',
} as const
/** The style in which each role is drawn. */
const roleStyles = { leader: 'leads', candidate: 'asks', preCandidate: 'asks', follower: 'follows' } as const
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
  look: lookOf,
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

/** Simulates and records a run. */
export const record: Record = storeRecorder(raftJudgedBy, raftLens)
/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(raftLens, meaningOf)

/**
 * In a simulated run, `host` is the member that runs this Raft node and holds the key-value store. The model checker
 * runs Raft alone, and passes no host.
 */
function lookOf(node: RaftNode, _members: readonly NodeId[], host?: unknown): RaftLook {
  const { id, durable } = node
  // The node's type has only the fields that the invariants read, but the object is the whole state.
  const state = node.state as RaftState
  const { role, currentTerm: term, votedFor = '', log, compacted, commitIndex, memberships } = state

  const firstCell = compacted.index + Math.max(0, log.length - cellsMax)
  const cells = log.slice(-cellsMax).map((entry, i) => cellOf(state, entry, firstCell + i + 1))

  // A membership takes effect as soon as it is in the log. The page shows the voters as changing until the new
  // membership is committed, and is past the joint phase in which both the old and the new voters have a say.
  const newest = membershipAt(state, Infinity)
  const committed = memberships.findLast(({ index, membership }) => index <= commitIndex && !isJoint(membership))
  const voters = committed?.membership.voters ?? []

  const followers = followersOf(id, state)
  const machine = machineOf(host)

  return {
    role: roleStyles[role],
    words: role === 'follower' ? followerWords(id, newest) : roleNames[role],
    number: `term ${term}`,
    cells,
    firstCell,
    commitIndex,
    compacted: compacted.index,
    nextIndex: Object.fromEntries(followers.map(([follower, progress]) => [follower, progress.nextIndex])),
    detail: votedFor === '' ? '' : `voted for ${votedFor}`,
    electorate: electorateText(newest),
    isReconfiguring: newest !== undefined && newest.voters.join() !== voters.join(),
    machine,
    // A node without a store comes from the model checker, and has no disk to show either.
    disk: machine && diskFields(durable),
    tally: tallyOf(id, state, newest),
    // A lesson outlines a quorum by a fact that its members share, such as `stores INDEX TERM`.
    facts: [`voted ${votedFor} ${term}`, ...cells.map(({ note }, i) => `stores ${firstCell + i + 1} ${note}`)],
    fields: inspectorFields(state, followers, machine),
    raftRole: role,
    term,
    knowsLeader: state.leader !== undefined,
    voters,
  }
}

/** The membership that is in force at a log index. */
function membershipAt({ memberships }: RaftState, logIndex: number): Membership | undefined {
  return memberships.findLast(({ index }) => index <= logIndex)?.membership
}

function cellOf(state: RaftState, entry: Entry, index: number): Cell {
  return {
    text: entryText(entry, index, membershipAt(state, index - 1)),
    note: String(entry.term),
    isFirm: index <= state.commitIndex,
  }
}

/** A leader's replication progress for each other member. */
type Followers = readonly (readonly [id: NodeId, progress: RaftState['progress'][NodeId]])[]

function followersOf(id: NodeId, { progress }: RaftState): Followers {
  return Object.entries(progress).filter(([other]) => other !== id)
}

/** What the student sees when inspecting a member, under the paper's names. */
function inspectorFields(state: RaftState, followers: Followers, machine: MachineLook | undefined): Fields {
  const { role, currentTerm, votedFor = '', commitIndex } = state
  const perFollower = (name: 'nextIndex' | 'matchIndex'): string =>
    followers.map(([follower, progress]) => `${follower}: ${progress[name]}`).join(', ')

  return {
    currentTerm,
    votedFor,
    commitIndex,
    ...(machine && { lastApplied: machine.lastApplied, store: storeText(machine) }),
    ...(role === 'leader' && { nextIndex: perFollower('nextIndex'), matchIndex: perFollower('matchIndex') }),
  }
}

/** Labels an entry. A membership entry is labeled by how it differs from the `previous` membership. */
function entryText(entry: Entry, index: number, previous?: Membership): string {
  // The first leader's no-op carries the initial membership, but is not shown as a change.
  const isFirstNoOp = index === 1 && entry.command === undefined
  return isFirstNoOp ? noOp : contentText(entry, noOp, previous)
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

  // A leader numbers its rounds of heartbeats. A read waits until a majority has responded to a certain round, or to a
  // later one. Round 0 means that there is nothing to wait for.
  const round = reads[0]?.round ?? 0
  if (round === 0) return undefined
  return {
    of: 'confirmations',
    from: voters.filter((voter) => voter === id || (progress[voter]?.round ?? 0) >= round),
    needed,
  }
}

/** Any member that follows has the role `follower`, but the page calls it so only if it is a voter, old or new. */
function followerWords(id: NodeId, membership: Membership | undefined): string {
  if (membership?.voters.includes(id) === true || membership?.outgoing.includes(id) === true) return roleNames.follower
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

/** Labels a message. `kind` chooses its style, and `fields` is what the student sees when inspecting it. */
function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'requestVote': {
      const { term, lastLogIndex, lastLogTerm, preVote } = message
      const text = `${preVote ? 'PreVote' : 'RequestVote'}, term ${term}`
      return { kind: 'asks', text, fields: { term, lastLogIndex, lastLogTerm } }
    }
    case 'vote': {
      const { term, granted, preVote } = message
      // `electorsOf` finds the granted votes by this tag.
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
      // A follower repeats this response after every heartbeat. With `isOnce`, only the first is drawn in full.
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

/** Reports that a member has taken a new role, or that a candidate stands again in a later term. */
function roleEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const isNewElection = now.raftRole === 'candidate' && now.term !== before.term
  if (now.raftRole === before.raftRole && !isNewElection) return []

  // A look's `number` is a text such as "term 2".
  const { number: termName, term } = now
  switch (now.raftRole) {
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
          phrase: phrase`${[id]} stands for election in ${termName}`,
          why: phrase`It votes for itself and asks the others. Each member has one vote per term (§5.2).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads ${termName}, with the votes of ${electorsOf(id, term, past)}`,
          why: phrase`They are a majority. Each member may vote only once per term, so no other member can win ${termName} (§5.2).`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      return followerEvents(id, now, before, past)
  }
}

/** Explains why a member has become a follower, unless that is routine. */
function followerEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  // A member that has crashed and restarted did not give up its role.
  if (past.wasDown) return []

  if (before.raftRole === 'leader') return [steppedDown(id, now, before), ...disruption(id, now, before, past)]

  // A candidate normally yields to a leader or to a higher term. If it has seen neither, it has given up by itself.
  const hasGivenUp = before.raftRole === 'candidate' && now.term === before.term && !now.knowsLeader
  return hasGivenUp ? [gaveUp(id, now.term, past)] : []
}

function gaveUp(id: NodeId, term: number, past: Past): Event {
  return {
    phrase: phrase`${[id]} gives up the election (an extension)`,
    why: phrase`It can no longer win term ${term}, so Synod, like etcd, makes it a follower. In the paper, it remains a candidate (§5.2).`,
    tone: 'calm',
    // A key event becomes the page's headline. If a rival has already won, its victory should remain the headline.
    isKeyEvent: !hadLeaderSince(term, past),
  }
}

/** Whether a leader of this term or of a later one has sent an AppendEntries, the only message with `leaderCommit`. */
function hadLeaderSince(term: number, { messages }: Past): boolean {
  return messages.some(({ fields = {} }) => 'leaderCommit' in fields && Number(fields['term']) >= term)
}

function steppedDown(id: NodeId, now: RaftLook, before: RaftLook): Event {
  return { phrase: phrase`${[id]} steps down`, why: whySteppedDown(id, now, before), tone: 'broken', isKeyEvent: true }
}

function whySteppedDown(id: NodeId, now: RaftLook, before: RaftLook): Phrase {
  if (now.term > before.term) return phrase`It has seen a higher term, so its own term is over (§5.1).`
  if (!now.voters.includes(id)) return phrase`It is no longer a voter (Ongaro §4.2.2).`
  return phrase`It has not heard from a majority for an election timeout, so there may be a new leader. This is the CheckQuorum extension (Ongaro §6.2).`
}

/** The student can switch these rules off. They protect only availability, so no invariant fails without them. */
const availabilityRules = new Set(['pre-vote', 'recent-heartbeat'])

/** Shows the harm of switching such a rule off: a working leader is deposed by a higher term that has no leader. */
function disruption(id: NodeId, now: RaftLook, { term: ledTerm }: RaftLook, past: Past): readonly Event[] {
  const isRuleOff = rulesOff(past.plan).some((rule) => availabilityRules.has(rule))
  if (now.term === ledTerm || !isRuleOff) return []
  if (hadLeaderSince(ledTerm + 1, past)) return []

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
function electorsOf(id: NodeId, term: number, { messages, now: currentTime }: Past): readonly NodeId[] {
  const votes = messages.filter(
    ({ to, about, arrives = Infinity }) => to === id && about === `vote ${term}` && arrives <= currentTime,
  )
  return [...new Set([id, ...votes.map(({ from }) => from)])].toSorted()
}

/** Reports that a snapshot has replaced a member's entries up to the index `compacted`, unless it only restarted. */
function snapshotEvents(id: NodeId, { compacted }: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  if (compacted <= before.compacted || past.wasDown) return []

  // A snapshot that covers entries which the member never had must have come from the leader.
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

function logEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  return [...voterEvents(now, before, past), ...dropEvents(id, now, before), ...commitEvents(now, before, past)]
}

/** Reports a change of the voters, when the first member sees it committed. The initial voters are not a change. */
function voterEvents(now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const hasChanged = before.voters.length > 0 && now.voters.join(' ') !== before.voters.join(' ')
  if (!hasChanged || !past.isNew(`members ${now.voters.join(' ')}`)) return []

  return [
    {
      phrase: phrase`The members are now ${now.voters}`,
      why: phrase`Elections and commits now need a majority of these members.`,
      tone: 'leads',
      isKeyEvent: true,
    },
  ]
}

/** Reports the entries, other than no-ops, that a member had before and has removed from its log. */
function dropEvents(id: NodeId, now: RaftLook, before: RaftLook): readonly Event[] {
  const events: Event[] = []

  for (const [i, oldCell] of before.cells.entries()) {
    if (oldCell === undefined || oldCell.text === noOp) continue

    // An entry that now lies before the first cell has only moved out of view.
    const positionNow = before.firstCell + i - now.firstCell
    if (positionNow < 0) continue

    const newCell = now.cells[positionNow]
    const isKept = newCell?.text === oldCell.text && newCell.note === oldCell.note
    if (isKept) continue

    events.push({
      phrase: phrase`${[id]} drops ${oldCell.text} from its log`,
      why: phrase`It was never committed, and the leader has another entry in its place (§5.3). If a client still waits for it, ${[id]} passes it on to the leader.`,
      tone: 'broken',
      isKeyEvent: true,
    })
  }

  return events
}

/** Reports the entries that this member is the first to see committed. */
function commitEvents(now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const events: Event[] = []

  for (const [i, cell] of now.cells.entries()) {
    const index = now.firstCell + i + 1
    const isNewlyCommitted = cell?.isFirm === true && index > before.commitIndex
    if (!isNewlyCommitted || !past.isNew(`entry ${index}`)) continue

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
