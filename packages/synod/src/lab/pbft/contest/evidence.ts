import { isSameBytes, type Digest, type NodeId, type Signature } from '../../../core/index.ts'
import { configurationOf } from '../../../protocols/pbft/configuration.ts'
import {
  nullRequest,
  type NewView,
  type PreparedCertificate,
  type Proposal,
  type Request,
  type ViewChange,
} from '../../../protocols/pbft/index.ts'
import type {
  CommitCertificate,
  Sequence,
  Signed,
  Snapshot,
  StableCheckpoint,
} from '../../../protocols/pbft/messages.ts'
import { SignatureRecord, voteFor, type Claim } from '../forgery/claims.ts'
import { frameBytes } from '../forgery/payloads.ts'
import { attestationOf } from '../forgery/signed-parts.ts'
import type { Configuration } from './configuration.ts'
import type { DecidedHistory } from './decided-history.ts'

/** Why a proof is not genuine, or undefined if it is. */
export type Flaw = string | undefined

/**
 * Judges PBFT's proofs by what really happened in a contest. It verifies no signature, and calls none of the engine's
 * validation. It looks each signature up in the record of those that the replicas have made.
 */
export class Evidence {
  /** Every signature that a node has made, even if the message never left it. */
  readonly made: SignatureRecord = new SignatureRecord()
  /** The digest that honest replicas have signed for each checkpoint. The initial one needs no signature. */
  readonly states: Map<Sequence, Digest> = new Map([[0, nullRequest]])
  /** The snapshots that honest replicas have written, as `snapshotText` describes them. */
  private readonly snapshots = new Set<string>()
  private readonly history: DecidedHistory
  private readonly window: number

  constructor(history: DecidedHistory, window: number) {
    this.history = history
    this.window = window
  }

  addSnapshot(snapshot: Snapshot): void {
    this.snapshots.add(snapshotText(snapshot))
  }

  /** A former member's request has no effect, and so needs no signature. */
  flawInRequest(request: Request): Flaw {
    const { origin, bytes } = request.command
    if (bytes.length >= frameBytes) return 'it is too large to be passed on'

    const isSigned = this.made.of(request).has(origin)
    return isSigned || this.history.removed.has(origin) ? undefined : `${origin} has not signed it`
  }

  flawInPrepared(certificate: PreparedCertificate): Flaw {
    const { view, prePrepare, prepares } = certificate
    const configuration = this.history.configurationOf(view)
    const votes = [{ signer: configuration.primaryOf(view), signature: prePrepare }, ...prepares]
    return this.flawInPlace(certificate) ?? this.flawInVotes(voteFor('prepare', certificate), votes, configuration)
  }

  flawInCommitted(certificate: CommitCertificate): Flaw {
    const configuration = this.history.configurationOf(certificate.view)
    const claim = voteFor('commit', certificate)
    return this.flawInPlace(certificate) ?? this.flawInVotes(claim, certificate.commits, configuration)
  }

  /** The checkpoint at which a configuration begins needs no votes, because its voters have all reached it. */
  flawInStable({ sequence, digest, votes }: StableCheckpoint, configuration: Configuration): Flaw {
    if (digest !== this.states.get(sequence)) return `no honest replica had that state at checkpoint ${sequence}`
    if (sequence === configuration.since && votes.length === 0) return undefined
    return this.flawInVotes({ type: 'checkpoint', sequence, digest }, votes, configuration)
  }

  flawInViewChange(message: ViewChange): Flaw {
    const { view, signer, stable, prepared, signature } = message
    const configuration = this.history.configurationOf(view)
    const flaw = this.flawInVotes(message, [{ signer, signature }], configuration, 1)
    if (flaw !== undefined) return flaw

    let previous = stable.sequence
    for (const certificate of prepared) {
      const { sequence } = certificate
      const isInOrder = sequence > previous && sequence <= stable.sequence + this.window
      const isEarlier = certificate.view < view && configurationOf(certificate.view) === configurationOf(view)
      if (!isInOrder || !isEarlier) return `${signer} cannot have prepared ${sequence} in view ${certificate.view}`

      const certificateFlaw = this.flawInPrepared(certificate)
      if (certificateFlaw !== undefined) return certificateFlaw
      previous = sequence
    }
    return this.flawInStable(stable, configuration)
  }

  flawInNewView(message: NewView): Flaw {
    const { view, viewChanges, prePrepares, signature } = message
    const configuration = this.history.configurationOf(view)
    const primary = configuration.primaryOf(view)
    if (!this.isMade(primary, message, signature)) return `the primary ${primary} has not signed it`

    const signers = new Set(viewChanges.map((viewChange) => viewChange.signer))
    if (signers.size < configuration.quorum) return `it has view-change messages from only ${signers.size} replicas`
    for (const viewChange of viewChanges) {
      if (viewChange.view !== view) return `it has a view-change message for view ${viewChange.view}`
      const flaw = this.flawInViewChange(viewChange)
      if (flaw !== undefined) return flaw
    }

    const unsigned = prePrepares.find((prePrepare) => !this.isMade(primary, prePrepare, prePrepare.signature))
    if (unsigned !== undefined) return `the primary ${primary} has not signed the pre-prepare for ${unsigned.sequence}`
    return flawInInheritance(message)
  }

  flawInSnapshot(snapshot: Snapshot): Flaw {
    return this.snapshots.has(snapshotText(snapshot)) ? undefined : 'no honest replica has written it'
  }

  /** Checks that f + 1 voters have attested to the snapshot. */
  flawInAttestations(snapshot: Snapshot, configuration: Configuration): Flaw {
    return this.flawInVotes(attestationOf(snapshot), snapshot.vouchers, configuration, configuration.faults + 1)
  }

  /** Checks that the sequence number is one on which the voters of that view decide. */
  private flawInPlace({ view, sequence }: Proposal): Flaw {
    const configuration = this.history.configurations[configurationOf(view)]
    const isInPlace = configuration !== undefined && sequence > configuration.since && sequence <= configuration.until
    return isInPlace ? undefined : `sequence number ${sequence} is not in the configuration of view ${view}`
  }

  /** Checks that enough different voters have made these very signatures for the claim. */
  flawInVotes(
    claim: Claim,
    votes: readonly Signed[],
    { voters, quorum }: Configuration,
    needed: number = quorum,
  ): Flaw {
    const made = this.made.of(claim)
    const counted = new Set<NodeId>()

    for (const { signer, signature } of votes) {
      if (!voters.includes(signer)) return `${signer} is not a voter`
      if (counted.has(signer)) return `the ${claim.type} of ${signer} counts twice`

      const real = made.get(signer)
      if (real === undefined) return `${signer} has never signed that ${claim.type}`
      if (!isSameBytes(real, signature)) return `the ${claim.type} of ${signer} has a false signature`
      counted.add(signer)
    }
    return counted.size >= needed ? undefined : `a ${claim.type} has ${counted.size} of ${needed} signatures`
  }

  private isMade(signer: NodeId, claim: Claim, signature: Signature): boolean {
    const real = this.made.of(claim).get(signer)
    return real !== undefined && isSameBytes(real, signature)
  }
}

/** §4.4 of the paper: above the highest checkpoint, a new view keeps each request that was prepared last. */
function flawInInheritance({ view, viewChanges, prePrepares }: NewView): Flaw {
  const checkpoint = Math.max(...viewChanges.map(({ stable }) => stable.sequence))
  const newestFirst = viewChanges.flatMap(({ prepared }) => prepared).toSorted((a, b) => b.view - a.view)
  const last = Math.max(checkpoint, ...newestFirst.map(({ sequence }) => sequence))
  if (prePrepares.length !== last - checkpoint) return `it must order exactly ${checkpoint + 1} to ${last} again`

  for (const [offset, prePrepare] of prePrepares.entries()) {
    const sequence = checkpoint + 1 + offset
    const digest = newestFirst.find((certificate) => certificate.sequence === sequence)?.digest ?? nullRequest
    const follows = prePrepare.view === view && prePrepare.sequence === sequence && prePrepare.digest === digest
    if (!follows) return `its pre-prepare for ${sequence} does not follow from the view-change messages`
  }
  return undefined
}

/** Describes a snapshot without its attestations. The order of the keys in its tables does not matter. */
function snapshotText({ id, executed }: Snapshot): string {
  return JSON.stringify([id, executed], (_key, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
    return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
  })
}
