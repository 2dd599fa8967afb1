import type { NodeId, Signature } from '../../../core/index.ts'
import {
  digestOf,
  type Checkpoint,
  type NewView,
  type Proposal,
  type Request,
  type ViewChange,
  type Vouch,
} from '../../../protocols/pbft/index.ts'
import {
  checkpointStatement,
  newViewStatement,
  requestStatement,
  signedPhase,
  snapshotStatement,
  viewChangeStatement,
  type Phase,
  type Signing,
} from '../../../protocols/pbft/statements.ts'
import { checksumSignatures } from '../checksum-signatures.ts'
import { contestDigests } from './payloads.ts'

/**
 * What a PBFT replica asserts with one signature. A signed message is its own claim.
 *
 * The contests record claims, and not the bytes that the engine signs for them. They therefore notice if those bytes
 * leave out a field, and one signature becomes valid for two claims.
 */
export type Claim =
  | Vote
  | Pick<Checkpoint, 'type' | 'sequence' | 'digest'>
  | Pick<Vouch, 'type' | 'index' | 'digest'>
  | Pick<Request, 'type' | 'command' | 'content'>
  | Pick<ViewChange, 'type' | 'view' | 'stable' | 'prepared'>
  | Pick<NewView, 'type' | 'view' | 'viewChanges'>

/** The claim of a pre-prepare, a prepare or a commit. */
export type Vote = Proposal & { readonly type: Phase }

export function voteFor(type: Phase, { view, sequence, digest }: Proposal): Vote {
  return { type, view, sequence, digest }
}

/** A text that is equal for equal claims. */
function textOf(claim: Claim): string {
  switch (claim.type) {
    // These two are the same claim. They differ only in whether the signer is the primary.
    case 'prePrepare':
    case 'prepare':
      return `prepare ${proposalText(claim)}`
    case 'commit':
      return `commit ${proposalText(claim)}`
    case 'checkpoint':
      return `checkpoint ${claim.sequence} ${claim.digest}`
    case 'vouch':
      return `vouch ${claim.index} ${claim.digest}`
    case 'request': {
      const { origin, sequence, checksum, bytes } = claim.command
      return `request ${claim.content} ${origin} ${sequence} ${bytes.length} ${checksum}`
    }
    case 'viewChange': {
      const { view, stable, prepared } = claim
      return `viewChange ${view} ${stable.sequence} ${stable.digest} ${prepared.map(proposalText).join()}`
    }
    case 'newView': {
      const viewChanges = claim.viewChanges.map(({ signer, signature }) => `${signer} ${signature.join()}`)
      return `newView ${claim.view} ${viewChanges.join()}`
    }
  }
}

function proposalText({ view, sequence, digest }: Proposal): string {
  return `${view} ${sequence} ${digest}`
}

/** Returns what is needed to sign as `signer` in the cluster that is named `instance`. */
export function signingAs(signer: NodeId, instance: string): Signing {
  return { env: { ...checksumSignatures(signer), ...contestDigests }, options: { instance } }
}

/** Signs a claim exactly as the engine would. */
export function signatureFor(signing: Signing, claim: Claim): Signature {
  const { env } = signing
  const { instance } = signing.options
  switch (claim.type) {
    case 'prePrepare':
    case 'prepare':
    case 'commit':
      return signedPhase(signing, claim.type, claim).signature
    case 'checkpoint':
      return env.sign(checkpointStatement(instance, claim))
    case 'vouch':
      return env.sign(snapshotStatement(instance, claim))
    case 'request':
      return env.sign(requestStatement(instance, digestOf(env, claim.command, claim.content)))
    case 'viewChange':
      return env.sign(viewChangeStatement(instance, claim))
    case 'newView':
      return env.sign(newViewStatement(instance, claim))
  }
}

const noSignatures: ReadonlyMap<NodeId, Signature> = new Map()

/** A collection of signatures, by claim and signer. */
export class SignatureRecord {
  private readonly byClaim = new Map<string, Map<NodeId, Signature>>()

  /** Adds a signature. Returns false if this signer's signature for the claim is already there. */
  add(signer: NodeId, claim: Claim, signature: Signature): boolean {
    const text = textOf(claim)
    const signatures = this.byClaim.get(text) ?? new Map<NodeId, Signature>()
    if (signatures.has(signer)) return false

    signatures.set(signer, signature)
    this.byClaim.set(text, signatures)
    return true
  }

  /** The signatures for this claim, by signer. */
  of(claim: Claim): ReadonlyMap<NodeId, Signature> {
    return this.byClaim.get(textOf(claim)) ?? noSignatures
  }
}
