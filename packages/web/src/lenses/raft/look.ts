import { isJoint, majority, type Membership, type NodeId } from 'synod/internal/core'
import type { Entry, RaftNode, RaftState } from 'synod/internal/protocols/raft'
import type { Cell, Tally } from '../../recording/lens.ts'
import type { Fields } from '../../recording/message.ts'
import type { LogLook } from '../parts/log-look.ts'
import { machineOf, storeText, type MachineLook } from '../parts/state-machine.ts'
import { entryText } from './labels.ts'

// Turns a Raft member's state into its _look_: what the playground's picture of logs draws for that member.

/**
 * A member's visible state. It inherits `cells`, the last entries of its log, and `firstCell`, the number of entries
 * before them. A cell has the entry's `text`, its term (`note`), and whether it is committed (`isFirm`).
 */
export interface RaftLook extends LogLook {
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

/** Only the end of a long log is shown. */
const cellsMax = 12

/**
 * In a simulated run, `host` is the member that runs this Raft node and holds the key-value store. The model checker
 * runs Raft alone, and passes no host.
 */
export function lookOf(node: RaftNode, _members: readonly NodeId[], host?: unknown): RaftLook {
  const { id, durable } = node
  // The node's type has only the fields that the invariants read, but the object is the whole state.
  const state = node.state as RaftState
  const { role, currentTerm: term, votedFor = '', log, compacted, commitIndex, memberships } = state

  const firstCell = compacted.index + Math.max(0, log.length - cellsMax)
  const cells = log.slice(-cellsMax).map((entry, i) => cellOf(state, entry, firstCell + i + 1))

  // A membership takes effect as soon as it is in the log, but the page shows the voters as changing until the final
  // one is committed. For example, when the voters abc become abcd:
  //
  //   last membership in the log   `newest`     `voters`   `isReconfiguring`
  //   the joint one                abc + abcd   abc        true
  //   the final one, uncommitted   abcd         abc        true
  //   the final one, committed     abcd         abcd       false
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

function diskFields({ currentTerm, votedFor = '', log }: RaftNode['durable']): Fields {
  return { currentTerm, votedFor, log: `${log.length} ${log.length === 1 ? 'entry' : 'entries'}` }
}

/**
 * The responses that a member is counting toward a majority: a candidate's votes, or the members that have confirmed a
 * leader since its oldest waiting read. Undefined if it counts nothing.
 */
function tallyOf(id: NodeId, state: RaftState, membership?: Membership): Tally | undefined {
  const { role, votes } = state
  // A joint membership needs two majorities, which one number cannot express.
  if (membership === undefined || isJoint(membership) || role === 'follower') return undefined

  const { voters } = membership
  if (role === 'leader') return readTally(id, state, voters)
  return {
    of: role === 'candidate' ? 'votes' : 'pre-votes',
    from: voters.filter((voter) => votes[voter] === true),
    needed: majority(voters.length),
  }
}

/** The voters that have confirmed the leader for its oldest waiting read. Undefined if no read waits. */
function readTally(id: NodeId, { reads, progress }: RaftState, voters: readonly NodeId[]): Tally | undefined {
  // A leader numbers its rounds of heartbeats. A read waits until a majority has responded to a certain round, or to a
  // later one. Round 0 means that there is nothing to wait for.
  const round = reads[0]?.round ?? 0
  if (round === 0) return undefined
  return {
    of: 'confirmations',
    from: voters.filter((voter) => voter === id || (progress[voter]?.round ?? 0) >= round),
    needed: majority(voters.length),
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
