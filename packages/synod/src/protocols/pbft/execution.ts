import { present } from '../../core/index.ts'
import { isCommitCertificate } from './certificates.ts'
import { voteForCheckpoint } from './checkpoints.ts'
import type { CommitCertificate, Entry, Request } from './messages.ts'
import { acceptProposed, noteMissing } from './ordering.ts'
import { recordLater, writeRecords, type PbftContext } from './pbft-context.ts'
import { answerReadsBefore } from './reads.ts'
import { learnBound } from './repair.ts'
import { forgetExecuted, requestOf } from './requests.ts'
import { takeSnapshotIfDue } from './snapshots.ts'
import { decidedOf, entryAt } from './state.ts'
import { digestOf, nullRequest } from './statements.ts'

// §4.2: a request is executed when it is committed and all requests with lower sequence numbers are executed. It is
// then called "decided", and is passed to the "member": the code around this replica, which runs the state machine.
// The commits come either from the replica's own voting (`executeCommitted`) or from a peer's log (`onEntries`).

/** Executes committed requests in order, stopping at the first one that is uncommitted or has not been received. */
export function executeCommitted(pbft: PbftContext): void {
  const { state } = pbft
  for (;;) {
    const sequence = decidedOf(state) + 1
    const certificate = state.slots[sequence]?.committed
    if (certificate === undefined) return

    const request = requestOf(state, sequence, certificate.digest)
    if (request === undefined && certificate.digest !== nullRequest) {
      noteMissing(state, sequence)
      return
    }

    decide(pbft, certificate, request)
  }
}

/** Records the next decision, reports it to the member, and resumes whatever was waiting for it. */
function decide(pbft: PbftContext, certificate: CommitCertificate, request: Request | undefined): void {
  const { state, env, options } = pbft
  const { sequence, digest } = certificate
  const { membership } = state

  // The record omits a request that an earlier record already holds.
  const isStored = state.slots[sequence]?.requests[digest] !== undefined
  recordLater(pbft, { type: 'decided', certificate, request: isStored ? undefined : request })
  reportDecision(pbft, sequence)
  if (state.membership !== membership) env.reconfigured(state.membership, sequence)

  forgetExecuted(pbft)
  // The next pre-prepare may have been held back by the limit on undecided bytes.
  acceptProposed(pbft, sequence + 1)
  // One of our own requests completes the reads that began before we signed it.
  if (request?.command.origin === env.self) answerReadsBefore(pbft, request.command.sequence, sequence)
  // During a repair, it also tells us from where we may vote again (`repair.ts`).
  if (request !== undefined) learnBound(pbft, certificate, request)

  if (sequence % options.checkpointInterval !== 0) return
  voteForCheckpoint(pbft, sequence)
  takeSnapshotIfDue(pbft, sequence)
}

/**
 * Reports a decision to the environment. It carries no command if it is the null request, or if this or a newer request
 * from the same member was already executed.
 */
export function reportDecision({ state, env }: PbftContext, sequence: number): void {
  const { certificate, request, executed } = present(entryAt(state, sequence), 'a decided request must be in the log')
  const isCommand = executed && request?.content === 'operations'
  env.decide(sequence, certificate.view, isCommand ? request.command : undefined)
}

/** Handles decided requests and their commit certificates, from any replica. Returns whether any was new. */
export function onEntries(pbft: PbftContext, entries: readonly Entry[]): boolean {
  const decidedBefore = decidedOf(pbft.state)
  for (const entry of entries) {
    const next = decidedOf(pbft.state) + 1
    if (entry.certificate.sequence < next) continue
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

  // A quorum has already verified the request's signature. We may be unable to: its member may have been removed, along
  // with its key.
  if (request === undefined) return certificate.digest === nullRequest
  return digestOf(env, request.command, request.content) === certificate.digest
}
