import type { Digest, NodeId, Signature } from '../../core/index.ts'
import { configurationOf } from './configuration.ts'
import type {
  CommitCertificate,
  Durable,
  NewView,
  PreparedCertificate,
  Proposal,
  StableCheckpoint,
  ViewChange,
} from './messages.ts'
import { primaryOf, type Group } from './quorums.ts'
import {
  checkpointStatement,
  isPhaseSignedBy,
  isViewChangeSigned,
  viewChangeStatement,
  type Phase,
  type Verifying,
} from './statements.ts'

// PBFT is safe while at most f replicas are faulty. With more, honest replicas may decide different requests. The
// certificates in their journals then prove that at least f + 1 replicas signed contradictory messages, and this file
// finds those replicas for `synod audit`. An honest replica never contradicts itself, so it is never accused. The PBFT
// paper has no such audit.
//
// There are two kinds of contradiction:
// - A double vote, found as records are added (`addVote`). For example, b signs a prepare for the request x, and one
//   for y, both for sequence number 7 in view 2. Two digests for one checkpoint are a double vote too.
// - A concealed commit, found at the end (`findConcealedCommit`). For example, b commits x in view 2, and then asks for
//   view 3 with a view-change message that does not report x. The next primary could then replace x.
//
// The journals are not trusted: a faulty replica may hand in messages that it has forged in another replica's name. So
// a replica is accused only after both of its signatures have been verified.
//
// A "configuration" is a numbered period with one set of voters. Every view belongs to exactly one configuration.

/** Number of a digest's hexadecimal digits that a description shows. */
const shownDigits = 16

const phaseNames: Readonly<Record<Phase, string>> = { prePrepare: 'pre-prepare', prepare: 'prepare', commit: 'commit' }

/** Two messages signed by the same replica. An honest replica would never sign both. */
export interface Contradiction {
  readonly signer: NodeId
  /** A human-readable description of the first message. */
  readonly first: string
  readonly second: string
  readonly signatures: readonly [Signature, Signature]
}

/** The information needed to verify a cluster's signatures. */
export interface Auditor extends Verifying {
  /** The voters of each configuration, by configuration number. Needed to determine the primary of a view. */
  readonly groups: ReadonlyMap<number, Group>
}

/** One side of a contradiction. */
interface Evidence {
  readonly description: string
  readonly signature: Signature
}

/** A vote for a digest. An honest replica casts only one vote on each subject. */
interface Vote {
  readonly signer: NodeId
  /** What the vote is about, such as "commit for sequence number 7 in view 2". */
  readonly subject: string
  readonly digest: Digest
  readonly signature: Signature
  /** Verifies the signature. This is costly, so it is put off until the result matters. */
  isSigned(): boolean
}

interface SignedCommit extends Proposal {
  readonly signer: NodeId
  readonly signature: Signature
}

/** Collects signed messages from the journal records of any number of replicas, and finds contradictions. */
export class Audit {
  private readonly auditor: Auditor
  /** The first vote of each signer on each subject. A forged one is replaced by the next that arrives. */
  private readonly votes = new Map<string, Vote>()
  private readonly commits: SignedCommit[] = []
  /** Every distinct view-change message. These are compared with `commits` once all records have been added. */
  private readonly viewChanges = new Map<string, ViewChange>()
  /** The first contradiction that was found for each signer. */
  private readonly contradictionBySigner = new Map<NodeId, Contradiction>()

  constructor(auditor: Auditor) {
    this.auditor = auditor
  }

  /** Collects the signed messages in one journal record, and compares its votes with those seen so far. */
  add(record: Durable): void {
    switch (record.type) {
      case 'prePrepared':
        return this.addPrePrepare(record.prePrepare)
      case 'prepared':
        return this.addPrepared(record.certificate)
      case 'decided':
        return this.addDecided(record.certificate)
      case 'stable':
        return this.addStable(record.stable)
      case 'viewChange':
        return this.addViewChange(record.viewChange)
      case 'newView':
        return this.addNewView(record.newView)
      case 'head': {
        // A head begins a journal segment, and repeats the replica's state. `changing` is its own view-change message.
        const { changing, newView, stable, slots } = record
        if (changing !== undefined) this.addViewChange(changing)
        if (newView !== undefined) this.addNewView(newView)
        this.addStable(stable)

        for (const { accepted, prepared } of slots) {
          if (accepted !== undefined) this.addPrePrepare(accepted)
          if (prepared !== undefined) this.addPrepared(prepared)
        }
        return
      }
      case 'repairing':
        // This record wraps the head of a replica that is recovering from data loss.
        return this.add(record.head)
      // These records contribute no evidence.
      case 'repaired':
      case 'checkpoint':
      case 'voting':
      case 'snapshot':
      case 'mark':
    }
  }

  /** One contradiction for each faulty replica, sorted by name. */
  get contradictions(): readonly Contradiction[] {
    for (const viewChange of this.viewChanges.values()) this.findConcealedCommit(viewChange)
    return [...this.contradictionBySigner.values()].toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
  }

  /**
   * Everyone whose votes appear in the records, with whether the first of those votes has a valid signature. If it does
   * not, the auditor may be missing that signer's key.
   */
  get voters(): ReadonlyMap<NodeId, boolean> {
    const voters = new Map<NodeId, boolean>()

    for (const vote of this.votes.values()) {
      if (!voters.has(vote.signer)) voters.set(vote.signer, vote.isSigned())
    }
    return voters
  }

  private addPrePrepare(prePrepare: Proposal & { readonly signature: Signature }): void {
    // A pre-prepare does not name its signer, the view's primary. To work that out, we must know the voters.
    const group = this.auditor.groups.get(configurationOf(prePrepare.view))
    if (group === undefined) return

    this.addPhase('prePrepare', prePrepare, primaryOf(group, prePrepare.view), prePrepare.signature)
  }

  private addPrepared(certificate: PreparedCertificate): void {
    // The certificate's field `prePrepare` is the primary's signature.
    this.addPrePrepare({ ...certificate, signature: certificate.prePrepare })
    for (const { signer, signature } of certificate.prepares) this.addPhase('prepare', certificate, signer, signature)
  }

  private addDecided(certificate: CommitCertificate): void {
    const { view, sequence, digest } = certificate
    for (const { signer, signature } of certificate.commits) {
      this.addPhase('commit', certificate, signer, signature)
      this.commits.push({ view, sequence, digest, signer, signature })
    }
  }

  private addPhase(phase: Phase, proposal: Proposal, signer: NodeId, signature: Signature): void {
    const { view, sequence, digest } = proposal
    const subject = `${phaseNames[phase]} for sequence number ${sequence} in view ${view}`
    const isSigned = (): boolean => isPhaseSignedBy(this.auditor, phase, proposal, signer, signature)
    this.addVote({ signer, subject, digest, signature, isSigned })
  }

  private addStable({ sequence, digest, votes }: StableCheckpoint): void {
    const { env, options } = this.auditor
    const statement = checkpointStatement(options.instance, { sequence, digest })

    for (const { signer, signature } of votes) {
      const isSigned = (): boolean => env.verify(signer, statement, signature)
      this.addVote({ signer, subject: `checkpoint at sequence number ${sequence}`, digest, signature, isSigned })
    }
  }

  /** Remembers the signer's first vote on each subject, and reports a later one for another digest. */
  private addVote(vote: Vote): void {
    const key = `${vote.signer} ${vote.subject}`
    const earlier = this.votes.get(key)
    if (earlier === undefined) {
      this.votes.set(key, vote)
      return
    }

    const isSameDigest = earlier.digest === vote.digest
    const isDuplicate = isSameDigest && earlier.signature.join() === vote.signature.join()
    if (isDuplicate) return

    // The earlier vote may be a forgery from a faulty replica's journal. Replace it, or it would hide the real votes.
    if (!earlier.isSigned()) {
      this.votes.set(key, vote)
      return
    }

    // The earlier vote is genuine. Only a genuine vote for another digest contradicts it.
    if (isSameDigest || !vote.isSigned()) return

    this.report(vote.signer, evidenceOf(earlier), evidenceOf(vote))
  }

  private addNewView({ viewChanges, prePrepares }: NewView): void {
    for (const viewChange of viewChanges) this.addViewChange(viewChange)
    for (const prePrepare of prePrepares) this.addPrePrepare(prePrepare)
  }

  private addViewChange(viewChange: ViewChange): void {
    const { env, options } = this.auditor
    // The key includes a digest of the message's content. A faulty replica's journal may attach a genuine signature to
    // other content, and that forgery must not replace the genuine message.
    const claims = env.digest(viewChangeStatement(options.instance, viewChange))
    this.viewChanges.set(`${viewChange.signer} ${claims} ${viewChange.signature.join()}`, viewChange)

    this.addStable(viewChange.stable)
    for (const certificate of viewChange.prepared) this.addPrepared(certificate)
  }

  /**
   * Finds a commit that the view-change message conceals. A replica must report every request that it committed earlier
   * in the same configuration, unless a stable checkpoint covers it.
   */
  private findConcealedCommit(viewChange: ViewChange): void {
    const { signer, view, stable, prepared, signature } = viewChange
    // A certificate from a later view also reports the commit, because it replaces the one from the commit's own view.
    const isReported = (commit: SignedCommit): boolean =>
      prepared.some((certificate) => certificate.sequence === commit.sequence && certificate.view >= commit.view)
    const mustBeReported = (commit: SignedCommit): boolean =>
      commit.signer === signer &&
      commit.view < view &&
      configurationOf(commit.view) === configurationOf(view) &&
      commit.sequence > stable.sequence

    const concealed = this.commits.find(
      (commit) =>
        mustBeReported(commit) &&
        !isReported(commit) &&
        isPhaseSignedBy(this.auditor, 'commit', commit, signer, commit.signature),
    )
    if (concealed === undefined || !isViewChangeSigned(this.auditor, viewChange)) return

    const digestPrefix = concealed.digest.slice(0, shownDigits)
    const commit = `commit for sequence number ${concealed.sequence} in view ${concealed.view}: ${digestPrefix}`
    const omission = `view-change for view ${view}, which does not report that request as prepared`
    this.report(signer, { description: commit, signature: concealed.signature }, { description: omission, signature })
  }

  private report(signer: NodeId, first: Evidence, second: Evidence): void {
    if (this.contradictionBySigner.has(signer)) return

    this.contradictionBySigner.set(signer, {
      signer,
      first: first.description,
      second: second.description,
      signatures: [first.signature, second.signature],
    })
  }
}

function evidenceOf({ subject, digest, signature }: Vote): Evidence {
  return { description: `${subject}: ${digest.slice(0, shownDigits)}`, signature }
}
