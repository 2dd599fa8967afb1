import {
  assert,
  Forked,
  isDistant,
  isInTransit,
  membersOf,
  present,
  rememberCommit,
  type Command,
  type Index,
  type Membership,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import {
  entriesFrom,
  entryAt,
  entryBytes,
  firstIndexOfTermOrLater,
  lastIndex,
  lastPosition,
  quorumReached,
  termAt,
} from './log.ts'
import { isAppendLost } from './lost-appends.ts'
import type { AppendEntries, Appended, Entry, Rejection } from './messages.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import type { Progress } from './state.ts'

// Log replication. "§5.3" and "Figure 2" cite the Raft paper. The file follows an entry on its way:
//
// 1. The leader appends it and sends it (`appendAsLeader`, `sendEntries`).
// 2. A follower checks that it continues its log, stores it and responds (`onAppendEntries`).
// 3. The leader updates that follower's `Progress` (`onAppended`), and commits what a quorum has (`commit`).
//
// Three terms are used throughout:
//
// - A follower's _window_ is the limit on its unacknowledged appends, which are listed in `Progress.inflight`.
// - The leader counts _rounds_, and begins a new one for each heartbeat and each batch of reads. A request carries the
//   current round, and its response echoes it. So the leader can tell which requests were sent after some event.
// - A follower is _distant_ if its round trip takes several milliseconds or more.
//
// The leader treats each follower in one of three modes (`Progress.mode`):
//
// - `probe`: it does not know where the logs diverge, and sends one append (a _probe_) at a time to find out.
// - `replicate`: it sends entries without waiting for acknowledgements, as far as the window allows.
// - `snapshot`: the follower needs entries that were compacted, and is offered a snapshot instead.
//
//   probe --accepted--> replicate --an append is rejected or lost--> probe
//   probe or replicate --the next entry is compacted--> snapshot --installed--> replicate

/** A new leader's initial view of a member (Figure 2). No entry is known to match, and it probes from the log's end. */
export function newProgress(raft: RaftContext): Progress {
  return {
    mode: 'probe',
    nextIndex: lastIndex(raft.state) + 1,
    matchIndex: 0,
    matchRound: raft.state.round,
    inflight: [],
    inflightBytes: 0,
    recentActive: false,
    wasActive: false,
    round: 0,
    toldCommit: 0,
    snapshot: undefined,
    removedPeer: undefined,
  }
}

/** The number of election timeouts for which a leader keeps sending to a removed member that does not respond. */
const removedPeerTimeouts = 10

/**
 * Updates whom the leader sends to, for a `membership` whose entry is about to be appended. The leader always tracks
 * itself too.
 */
export function trackMembers(raft: RaftContext, membership: Membership): void {
  const { state, env } = raft
  const members = [...membersOf(membership), env.self]

  // A member that was removed and is now added again starts afresh, because it may have a new disk.
  for (const id of members) {
    const progress = state.progress[id]
    if (progress === undefined || progress.removedPeer !== undefined) state.progress[id] = newProgress(raft)
  }

  // Keep sending to removed members for a while, so that they learn of their removal.
  for (const [id, progress] of Object.entries(state.progress)) {
    if (members.includes(id)) continue
    const removedAt = lastIndex(state) + 1
    progress.removedPeer ??= { removedAt, timeoutsLeft: removedPeerTimeouts, round: undefined }
  }
}

/**
 * The nodes that a leader sends to: voters, learners, and removed members that have not learned of their removal yet.
 */
export function followers(raft: RaftContext): NodeId[] {
  return Object.keys(raft.state.progress).filter((id) => id !== raft.env.self)
}

/** Whether the member has responded within the last one or two election timeouts. */
export function isActive({ recentActive, wasActive }: Progress): boolean {
  return recentActive || wasActive
}

// The leader sends

/**
 * Leader Append-Only: a leader only adds entries at the end of its log (Figure 3). It sends them to the followers
 * before they are on its own disk, and counts itself through an acknowledgement to itself, which waits for the disk.
 */
export function appendAsLeader(raft: RaftContext, entry: Entry): void {
  const { state, env } = raft
  assert(state.role === 'leader' && entry.term === state.currentTerm, 'a leader appends entries of its own term (§5.3)')
  const last = lastPosition(state)
  assert(last.term <= entry.term, 'terms never fall along a log (§5.3)')

  if (entry.membership !== undefined) trackMembers(raft, entry.membership)
  record(raft, { type: 'entries', ...hardState(state), prevIndex: last.index, prevTerm: last.term, entries: [entry] })
  state.uncommittedBytes += entryBytes(entry)

  for (const follower of followers(raft)) sendEntries(raft, follower)

  // The leader's acknowledgement to itself is delivered once the entry is durable.
  const matchIndex = lastIndex(state)
  env.send(env.self, {
    type: 'appended',
    term: state.currentTerm,
    matchIndex,
    rejection: undefined,
    round: state.round,
  })
}

/** Sends the entries that the follower is missing, as far as its window allows, and the current commit index. */
export function sendEntries(raft: RaftContext, to: NodeId): void {
  const { state, options } = raft
  const progress = progressOf(raft, to)
  if (progress.mode === 'snapshot') return

  while (progress.nextIndex <= lastIndex(state) && windowIsOpen(raft, progress)) {
    if (progress.nextIndex <= state.compacted.index) {
      offerSnapshot(raft, to, progress)
      return
    }

    const { entries, bytes } = entriesFrom(state, progress.nextIndex, options.maxMessageBytes)
    sendAppend(raft, to, progress, progress.nextIndex - 1, entries)

    const last = progress.nextIndex + entries.length - 1
    progress.inflight.push({ lastIndex: last, bytes, round: state.round })
    progress.inflightBytes += bytes
    // A probe may be rejected, so `nextIndex` stays until the response arrives.
    if (progress.mode === 'replicate') progress.nextIndex = last + 1
  }

  // The follower must also learn the commit index, which normally travels with new entries. If none are in flight, send
  // an extra heartbeat, or the follower's clients would wait for the next regular one. `toldCommit` is the highest
  // commit index that the follower has been told.
  const hasNothingInFlight = progress.mode === 'replicate' && progress.inflight.length === 0
  if (hasNothingInFlight && progress.toldCommit < state.commitIndex)
    sendHeartbeat(raft, to, mayDeferCommitNotice(raft, to, progress.toldCommit))
}

/**
 * Tells a follower that the commit index has advanced from `before`.
 *
 * For a nearby follower, `sendEntries` is enough: it announces the index with the next entries, or as soon as nothing
 * is in flight. To a distant follower, something is nearly always in flight, so it gets an extra heartbeat right away.
 */
function announceCommit(raft: RaftContext, to: NodeId, before: Index): void {
  sendEntries(raft, to)

  const { mode, inflight } = progressOf(raft, to)
  if (mode === 'replicate' && inflight.length > 0 && isDistant(raft.env, to))
    sendHeartbeat(raft, to, mayDeferCommitNotice(raft, to, before))
}

/**
 * Whether the heartbeat that announces the commits after `toldCommit` may be held back briefly, in case new entries
 * follow and make it unnecessary. It may if all those entries are commands that came from other members, because no
 * client of `to` is then waiting for them.
 */
function mayDeferCommitNotice({ state }: RaftContext, to: NodeId, toldCommit: Index): boolean {
  // Compacted entries cannot be inspected, so assume that a client waits for one of them.
  if (toldCommit < state.compacted.index) return false

  for (let index = toldCommit + 1; index <= state.commitIndex; index++) {
    const { command } = entryAt(state, index)
    if (command === undefined || command.origin === to) return false
  }
  return true
}

function windowIsOpen(raft: RaftContext, { mode, inflight, inflightBytes }: Progress): boolean {
  const { maxInflightMessages, maxInflightBytes } = raft.options
  if (mode === 'probe') return inflight.length === 0
  return inflight.length < maxInflightMessages && inflightBytes < maxInflightBytes
}

/** Sends one AppendEntries. If it is `deferrable`, the host may hold it back briefly (see `mayDeferCommitNotice`). */
function sendAppend(
  raft: RaftContext,
  to: NodeId,
  progress: Progress,
  prevLogIndex: Index,
  entries: Entry[],
  deferrable = false,
): void {
  const { state, env } = raft
  const message: AppendEntries = {
    type: 'appendEntries',
    term: state.currentTerm,
    prevLogIndex,
    prevLogTerm: present(termAt(state, prevLogIndex), 'the log holds the entry before those that are sent'),
    entries,
    leaderCommit: state.commitIndex,
    round: state.round,
  }

  env.sendAhead(to, message, deferrable)
  // From this message, the follower can commit only up to the last entry that the message covers. Entries that were
  // sent earlier do not count, because a heartbeat may overtake them.
  progress.toldCommit = Math.max(progress.toldCommit, Math.min(state.commitIndex, prevLogIndex + entries.length))
}

/**
 * Sends an append without entries, which continues from the last index known to match. The follower can accept that no
 * matter which other appends have arrived. So if it rejects a heartbeat, it has lost entries.
 */
export function sendHeartbeat(raft: RaftContext, to: NodeId, deferrable = false): void {
  const progress = progressOf(raft, to)
  // If appends are still queued on the link, this heartbeat overtakes them. Note that, so that `isAppendLost` does not
  // take them for lost when the response to the heartbeat comes first.
  if (isInTransit(raft.env, to)) progress.overtakingRound = raft.state.round

  const isMatchInLog = termAt(raft.state, progress.matchIndex) !== undefined
  if (isMatchInLog) {
    sendAppend(raft, to, progress, progress.matchIndex, [], deferrable)
    return
  }

  // The term of the matching entry is no longer known, because it is compacted. Use index 0, where all logs match.
  const { state, env } = raft
  const { currentTerm: term, commitIndex: leaderCommit, round } = state
  env.sendAhead(to, { type: 'appendEntries', term, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit, round })
}

/** Sends a heartbeat to all members (§5.2). The responses reveal lost messages. */
export function sendHeartbeats(raft: RaftContext): void {
  assert(raft.state.role === 'leader', 'only a leader sends heartbeats (§5.2)')

  beginHeartbeatRound(raft)
  for (const follower of followers(raft)) {
    sendHeartbeat(raft, follower)
    const progress = progressOf(raft, follower)
    if (progress.mode === 'snapshot') offerSnapshot(raft, follower, progress)

    // Note the first round whose heartbeat tells a removed member that its removal is committed. Once the member has
    // that entry, and responds to this round or a later one, the leader stops sending to it (`knowsOfRemoval`).
    const { removedPeer } = progress
    if (removedPeer !== undefined && removedPeer.removedAt <= raft.state.commitIndex)
      removedPeer.round ??= raft.state.round
  }
}

/** Starts the next round of heartbeats. For a new leader, the no-op serves as the first heartbeat. */
export function beginHeartbeatRound(raft: RaftContext): void {
  const { state, env, options } = raft
  state.round++
  // A distant learner always lags by a round trip, so it is compared with the commit index of an earlier heartbeat.
  rememberCommit(raft, followers(raft), state.heartbeatRounds.commitIndex)
  // Reads begin rounds too, so `isAppendLost` needs to know which rounds were the last two heartbeats.
  state.heartbeatRounds = {
    previous: state.heartbeatRounds.latest,
    latest: state.round,
    commitIndex: state.commitIndex,
  }
  env.setTimer('heartbeat', options.heartbeatInterval, options.heartbeatInterval)
}

/** Offers a snapshot, because the entries that the follower needs have been compacted (§7). */
function offerSnapshot(raft: RaftContext, to: NodeId, progress: Progress): void {
  const { state, env } = raft

  progress.mode = 'snapshot'
  // Always offer the latest snapshot, because an older one may be gone from the disk. A download of the older one that
  // is already in progress still completes.
  progress.snapshot = present(state.snapshot, 'what is compacted is in a snapshot')
  forgetInflight(progress)

  const { currentTerm: term, round } = state
  env.sendAhead(to, { type: 'installSnapshot', term, snapshot: progress.snapshot, round })
}

export function progressOf(raft: RaftContext, id: NodeId): Progress {
  return present(raft.state.progress[id], 'the leader tracks the progress of each member that it sends to')
}

function forgetInflight(progress: Progress): void {
  progress.inflight = []
  progress.inflightBytes = 0
}

/** Goes back to sending one append at a time, from `nextIndex` on. */
function startProbing(progress: Progress, nextIndex: Index): void {
  progress.mode = 'probe'
  progress.nextIndex = nextIndex
  progress.snapshot = undefined
  forgetInflight(progress)
}

// The follower receives

/** Handles AppendEntries on a follower (Figure 2). The caller has already recognized the sender as the leader. */
export function onAppendEntries(raft: RaftContext, message: AppendEntries, from: NodeId): void {
  const { state, env } = raft
  const { term, round } = message
  assert(term === state.currentTerm && state.leader === from, 'appends come from the leader of the term')

  const rejection = conflictWith(raft, message)
  if (rejection === undefined) {
    mergeEntries(raft, message)
    // `verified` is the index up to which this log is known to match the current leader's.
    state.verified = Math.max(state.verified, message.prevLogIndex + message.entries.length)
    // Commit only as far as our log is known to match the leader's. Later entries may differ.
    advanceCommitIndex(raft, Math.min(message.leaderCommit, state.verified))
  }

  // Even a rejection reports how far the logs are known to match.
  env.send(from, { type: 'appended', term, matchIndex: state.verified, rejection, round })
  // The response to this heartbeat waits for a slow disk, so tell the leader now that this member is alive.
  if (message.entries.length === 0 && env.isSyncSlow?.() === true) env.sendSignOfLife?.(from, term, round)
}

/**
 * Handles, on the leader, a follower's sign of life (not in the paper). Until the follower's real response has passed
 * its slow disk, this keeps the leader from stepping down, and lets it confirm reads. For both, the leader needs to
 * know only that the follower was still in this term when the heartbeat of `round` arrived.
 */
export function onSignOfLife({ state }: RaftContext, from: NodeId, term: Term, round: number): void {
  const progress = state.progress[from]
  if (state.role !== 'leader' || term !== state.currentTerm || progress === undefined) return

  progress.recentActive = true
  progress.round = Math.max(progress.round, round)
}

/** The consistency check (§5.3). Returns a rejection, or undefined if the logs match up to `prevLogIndex`. */
function conflictWith(raft: RaftContext, { prevLogIndex, prevLogTerm }: AppendEntries): Rejection | undefined {
  const { state } = raft
  const localTerm = termAt(state, prevLogIndex)
  if (localTerm === prevLogTerm) return undefined

  // A committed entry always matches. The terms can differ here only because the entry is compacted.
  if (prevLogIndex <= state.commitIndex) {
    checkCommitted(raft, prevLogIndex, prevLogTerm)
    return undefined
  }

  // Tell the leader where to retry: after our last entry, or where the conflicting term begins in our log. It never has
  // to go back into the committed entries.
  const conflictIndex = localTerm === undefined ? lastIndex(state) + 1 : firstIndexOfTermOrLater(state, localTerm)
  return { prevLogIndex, conflictTerm: localTerm, conflictIndex: Math.max(conflictIndex, state.commitIndex + 1) }
}

/**
 * Throws `Forked` if the leader's entry at a committed index differs from ours. If ours is compacted, its term can be
 * no later than that of the last compacted one.
 */
function checkCommitted({ state }: RaftContext, index: Index, leaderTerm: Term): void {
  const localTerm = termAt(state, index)
  const differs = localTerm === undefined ? leaderTerm > state.compacted.term : leaderTerm !== localTerm
  if (differs) throw new Forked('leader completeness: a leader has everything that is committed (§5.4)')
}

/** Throws `Forked` unless our entry at `index`, which has the term of the leader's, also has its command. */
function checkSameCommand({ state }: RaftContext, index: Index, command: Command | undefined): void {
  const own = entryAt(state, index).command
  const differs = own?.origin !== command?.origin || own?.sequence !== command?.sequence
  if (differs) throw new Forked('log matching: an index and a term identify an entry (§5.3)')
}

/**
 * Appends the entries that are new. The log is truncated only where an entry conflicts. Truncating it at the end of the
 * message would be wrong: a delayed message could then delete later entries that were already acknowledged.
 */
function mergeEntries(raft: RaftContext, { prevLogIndex, prevLogTerm, entries }: AppendEntries): void {
  const { state } = raft
  // Skip the entries that the log already has: first the committed ones, then those with the same term.
  let skipped = Math.max(0, Math.min(entries.length, state.commitIndex - prevLogIndex))
  const lastSkipped = skipped > 0 ? entries[skipped - 1] : undefined
  if (lastSkipped !== undefined) checkCommitted(raft, prevLogIndex + skipped, lastSkipped.term)
  while (skipped < entries.length && termAt(state, prevLogIndex + 1 + skipped) === entries[skipped]?.term) {
    checkSameCommand(raft, prevLogIndex + 1 + skipped, entries[skipped]?.command)
    skipped++
  }
  if (skipped === entries.length) return

  const prevIndex = prevLogIndex + skipped
  assert(prevIndex >= state.commitIndex, 'state machine safety: what is committed is never truncated (Figure 3)')
  assert(prevIndex >= state.verified, "leader append-only: what equals the leader's log stays (Figure 3)")

  const prevTerm = skipped === 0 ? prevLogTerm : present(entries[skipped - 1], 'the entry before').term
  record(raft, { type: 'entries', ...hardState(state), prevIndex, prevTerm, entries: entries.slice(skipped) })
}

// The leader handles responses

/** Handles an acknowledgement from a follower, or from the leader's own disk (Figure 2, Rules for Leaders). */
export function onAppended(raft: RaftContext, message: Appended, from: NodeId): void {
  const { state } = raft
  const progress = state.progress[from]
  if (state.role !== 'leader' || message.term !== state.currentTerm || progress === undefined) return

  // A follower takes its committed entries to match. If those reach beyond this log, the histories have forked. The
  // response then acknowledges nothing. Once per round, send the last entry, in which the follower finds the conflict.
  if (message.matchIndex > lastIndex(state)) {
    if (message.round <= progress.round) return

    progress.round = message.round
    startProbing(progress, lastIndex(state))
    sendEntries(raft, from)
    return
  }

  progress.recentActive = true
  progress.round = Math.max(progress.round, message.round)
  if (message.rejection === undefined) acknowledge(raft, from, message.matchIndex)
  else handleRejection(raft, progress, message.rejection, message.round)
  // Appends have no timer. If one is still unacknowledged when a much later heartbeat is answered, it is sent again.
  if (progress.mode !== 'snapshot' && isAppendLost(raft, from, progress, message.round)) {
    startProbing(progress, progress.matchIndex + 1)
  }

  const before = state.commitIndex
  commit(raft)
  if (knowsOfRemoval(progress, message)) delete state.progress[from]

  // Announce new commits to everyone. Otherwise, the response may still have opened this follower's window.
  if (state.commitIndex > before) {
    for (const follower of followers(raft)) announceCommit(raft, follower, before)
  } else if (from !== raft.env.self && from in state.progress) {
    sendEntries(raft, from)
  }
}

/** Whether a removed member has its removal entry and knows that it is committed, so the leader can stop sending. */
function knowsOfRemoval({ removedPeer }: Progress, { matchIndex, round }: Appended): boolean {
  return removedPeer?.round !== undefined && round >= removedPeer.round && matchIndex >= removedPeer.removedAt
}

/** Records a successful response, frees the window, and resumes normal replication after a probe or a snapshot. */
function acknowledge(raft: RaftContext, follower: NodeId, matchIndex: Index): void {
  const { state } = raft
  const progress = progressOf(raft, follower)
  if (matchIndex > progress.matchIndex) {
    progress.matchIndex = matchIndex
    progress.matchRound = state.round
  }

  let oldest = progress.inflight[0]
  while (oldest !== undefined && oldest.lastIndex <= progress.matchIndex) {
    progress.inflight.shift()
    progress.inflightBytes -= oldest.bytes
    oldest = progress.inflight[0]
  }

  const isProbeAccepted = progress.mode === 'probe' && acceptsProbe(raft, follower, progress, matchIndex)
  const isSnapshotInstalled = progress.mode === 'snapshot' && progress.matchIndex >= state.compacted.index
  if (isProbeAccepted || isSnapshotInstalled) {
    progress.mode = 'replicate'
    progress.snapshot = undefined
    forgetInflight(progress)
    progress.nextIndex = progress.matchIndex + 1
  }

  progress.nextIndex = Math.max(progress.nextIndex, progress.matchIndex + 1)
}

/** Whether a successful response with this `matchIndex` shows that the follower has accepted the current probe. */
function acceptsProbe(raft: RaftContext, follower: NodeId, progress: Progress, matchIndex: Index): boolean {
  // While the probe is still queued on a slow link, the response may be to a heartbeat that has overtaken it. Older
  // appends may then be queued too, and will be rejected. If the leader returned to the mode `replicate` now, each of
  // those rejections would make it resend the whole window.
  const isOvertaken = progress.inflight.length > 0 && isInTransit(raft.env, follower)
  return matchIndex >= progress.nextIndex - 1 && !isOvertaken
}

/** Handles a follower's report that its log does not match at `prevLogIndex`. `round` is that of the request. */
function handleRejection(raft: RaftContext, progress: Progress, rejection: Rejection, round: number): void {
  const { prevLogIndex } = rejection
  if (prevLogIndex <= progress.matchIndex) {
    handleRejectedMatch(progress, rejection, round)
  } else if (progress.mode === 'replicate') {
    // An earlier append did not arrive, so start again after the last entry that is known to match.
    startProbing(progress, progress.matchIndex + 1)
  } else if (progress.mode === 'probe' && prevLogIndex === progress.nextIndex - 1) {
    // The current probe was rejected. Back up by a whole term, not just by one entry (§5.3).
    const hint = Math.min(prevLogIndex, afterConflict(raft, rejection))
    startProbing(progress, Math.max(progress.matchIndex + 1, hint))
  }
  // Any other rejection is of an earlier attempt, and is ignored.
}

/** Handles the rejection of an index that the follower has already acknowledged. */
function handleRejectedMatch(progress: Progress, rejection: Rejection, round: number): void {
  // `matchRound` is the round in which that acknowledgement arrived. Suppose that entry 10 was acknowledged in round 5.
  // A request from round 5 or earlier may have reached the follower before entry 10 did, so its rejection is out of
  // date. A request from round 6 cannot have.
  if (round <= progress.matchRound) return

  // This request was sent after the acknowledgement, so the follower has lost entries that it had acknowledged.
  progress.matchIndex = Math.min(progress.matchIndex, rejection.conflictIndex - 1)
  if (progress.mode !== 'snapshot') startProbing(progress, progress.matchIndex + 1)
}

/**
 * The index to probe next. If the leader also has entries of the follower's conflicting term, it is the index after the
 * last of them. Otherwise it is the index that the follower has suggested. Here, the follower rejects index 6, and
 * reports that it has term 2 there, which begins at index 2. The leader's term 2 ends at index 3, so it resumes at 4:
 *
 * ```text
 * index     1 2 3 4 5 6
 * leader    1 2 2 3 3 3
 * follower  1 2 2 2 2 2
 * ```
 */
function afterConflict(raft: RaftContext, { conflictTerm, conflictIndex }: Rejection): Index {
  if (conflictTerm === undefined) return conflictIndex

  const after = firstIndexOfTermOrLater(raft.state, conflictTerm + 1)
  return termAt(raft.state, after - 1) === conflictTerm ? after : conflictIndex
}

/**
 * The commit rule (§5.4.2, Figure 8): only entries from the leader's current term are committed by counting replicas.
 * Earlier entries are committed along with them.
 */
function commit(raft: RaftContext): void {
  const { state } = raft
  // Most responses are to heartbeats, when everything is already committed.
  if (state.commitIndex === lastIndex(state)) return

  const replicated = quorumReached(state, (voter) => state.progress[voter]?.matchIndex)
  if (replicated > state.commitIndex && termAt(state, replicated) === state.currentTerm) {
    advanceCommitIndex(raft, replicated)
  }
}

/** Decides, in order, everything up to `index`. */
export function advanceCommitIndex(raft: RaftContext, index: Index): void {
  const { state, env } = raft
  assert(index <= lastIndex(state), 'nothing is committed beyond the log')

  while (state.commitIndex < index) {
    state.commitIndex++
    const entry = entryAt(state, state.commitIndex)
    if (state.role === 'leader') state.uncommittedBytes -= entryBytes(entry)
    env.decide(state.commitIndex, entry.term, entry.command)
  }
}
