import { present } from '../../core/index.ts'
import { isCommitCertificate } from './certificates.ts'
import { voteForCheckpoint } from './checkpoints.ts'
import type { CommitCertificate, Entry, Request } from './messages.ts'
import { acceptProposed, noteMissing } from './ordering.ts'
import { recordLater, writeRecords, type PbftContext } from './pbft-context.ts'
import { answerReadsBefore } from './reads.ts'
import { learnLostVoteBound } from './repair.ts'
import { forgetExecuted, requestOf } from './requests.ts'
import { takeSnapshotIfDue } from './snapshots.ts'
import { decidedOf, entryAt } from './state.ts'
import { digestOf, nullRequest } from './statements.ts'

// Executes requests in the agreed order (§4.2 of the PBFT paper). A request is "decided" once a quorum has committed it
// and all requests with lower sequence numbers are decided. The replica then appends it to its log, and hands it to the
// environment (`env`), which runs the state machine. The "null request" is a no-op that only fills a sequence number.
//
// The quorum's commits reach a replica in one of two ways: as votes, which it collects in `state.slots`
// (`executeCommitted`), or as finished certificates from a peer's log (`onEntries`).

/** Executes committed requests in order, stopping at the first one that is uncommitted or has not been received. */
export function executeCommitted(pbft: PbftContext): void {
  const { state } = pbft
  for (;;) {
    const sequence = decidedOf(state) + 1
    const certificate = state.slots[sequence]?.committed
    if (certificate === undefined) return

    const request = requestOf(state, sequence, certificate.digest)
    const isRequestMissing = request === undefined && certificate.digest !== nullRequest
    if (isRequestMissing) {
      noteMissing(state, sequence)
      return
    }

    decide(pbft, certificate, request)
  }
}

/** Records the next decision, reports it to the environment, and resumes whatever was waiting for it. */
function decide(pbft: PbftContext, certificate: CommitCertificate, request: Request | undefined): void {
  const { state, env, options } = pbft
  const { sequence, digest } = certificate
  const membershipBefore = state.membership

  // `recordLater` applies the decision to the state now, and writes it to disk with the next record. If an earlier
  // record already holds the request, this one leaves it out.
  const isStored = state.slots[sequence]?.requests[digest] !== undefined
  recordLater(pbft, { type: 'decided', certificate, request: isStored ? undefined : request })
  reportDecision(pbft, sequence)
  // Applying the decision may have changed the membership.
  if (state.membership !== membershipBefore) env.reconfigured(state.membership, sequence)
  // Remove the request from those that wait to be executed.
  forgetExecuted(pbft)

  // A replica limits the total size of its undecided requests. If it put off the next pre-prepare for that reason, it
  // can accept that pre-prepare now.
  acceptProposed(pbft, sequence + 1)

  // A read must see everything that was decided before it began. Suppose that this replica began a read, and then
  // signed this request. The request is ordered after all those decisions, so the read can be served at `sequence`.
  if (request?.command.origin === env.self) {
    // Each replica numbers its own requests. That number is unrelated to `sequence`, the position in the total order.
    const requestNumber = request.command.sequence
    answerReadsBefore(pbft, requestNumber, sequence)
  }

  // This matters only to a replica that has lost data on its disk. It abstains until the cluster is past all votes that
  // it may have forgotten. To learn how far those can reach, it signs a new request, and sees at which view and
  // sequence number that is decided (repair.ts).
  if (request !== undefined) learnLostVoteBound(pbft, certificate, request)

  const isCheckpoint = sequence % options.checkpointInterval === 0
  if (isCheckpoint) {
    voteForCheckpoint(pbft, sequence)
    takeSnapshotIfDue(pbft, sequence)
  }
}

/**
 * Reports a decision to the environment. The command is included only if the state machine must run it. That is not so
 * for the null request, for a replica's metadata, or for a request that had no effect, such as a duplicate.
 */
export function reportDecision({ state, env }: PbftContext, sequence: number): void {
  // `executed` is false for a request that had no effect, and the content `operations` marks one for the state machine.
  const { certificate, request, executed } = present(entryAt(state, sequence), 'a decided request must be in the log')
  const isCommand = executed && request?.content === 'operations'
  env.decide(sequence, certificate.view, isCommand ? request.command : undefined)
}

/** Handles decided requests and their commit certificates, from any replica. Returns whether any was new. */
export function onEntries(pbft: PbftContext, entries: readonly Entry[]): boolean {
  const decidedBefore = decidedOf(pbft.state)
  for (const entry of entries) {
    const next = decidedOf(pbft.state) + 1
    const isAlreadyDecided = entry.certificate.sequence < next
    if (isAlreadyDecided) continue

    // Decisions are made in order, so nothing after a gap or an unproved entry can be used.
    if (entry.certificate.sequence > next || !isProved(pbft, entry)) break
    decide(pbft, entry.certificate, entry.request)
  }

  writeRecords(pbft)
  return decidedOf(pbft.state) > decidedBefore
}

/** Whether a quorum has committed the entry's digest, and the entry holds the request with that digest. */
function isProved(pbft: PbftContext, { certificate, request }: Entry): boolean {
  const { env } = pbft
  if (!isCommitCertificate(pbft, certificate)) return false

  if (request === undefined) return certificate.digest === nullRequest

  // The request's own signature is not checked, because the quorum did that before it committed. We may not even have
  // the key any more, if the replica that signed the request has been removed.
  return digestOf(env, request.command, request.content) === certificate.digest
}
