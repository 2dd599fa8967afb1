import { choose, type Digest, type NodeId, type RandomState } from '../../../core/index.ts'
import { configurationOf } from '../../../protocols/pbft/configuration.ts'
import {
  decidedOf,
  inheritanceOf,
  nullRequest,
  type NewView,
  type PbftOptions,
  type PbftState,
  type PreparedCertificate,
  type Proposal,
  type Request,
  type SingleMessage,
  type View,
  type ViewChange,
} from '../../../protocols/pbft/index.ts'
import type { Sequence, Signed, StableCheckpoint } from '../../../protocols/pbft/messages.ts'
import { executedOf } from '../../../protocols/pbft/state.ts'
import { chance, pick, shuffled, within } from '../../../simulator/index.ts'
import type { Configuration } from '../contest/configuration.ts'
import { voteFor, type Claim } from './claims.ts'
import { commandWith } from './payloads.ts'
import type { SeenMessages } from './seen-messages.ts'
import { attestationOf } from './signed-parts.ts'

// A "draft" is an unsigned message that a faulty replica makes up for one victim. It fits the victim's state, so that
// the victim would accept it if all of its signatures were valid. Each proof lists first the signers whose signatures
// the forger has seen or can make. If those are enough, the proof is genuine, although perhaps no honest replica has
// it. Otherwise it is a near miss.

/** What the forger knows when it writes a draft. */
export interface Drafting {
  readonly random: RandomState
  readonly options: PbftOptions
  readonly seen: SeenMessages
  readonly faulty: readonly NodeId[]
  /** The former members. */
  readonly removed: readonly NodeId[]
  /** The faulty replica that will send the draft. */
  readonly from: NodeId
  readonly victim: PbftState
  /** The victim's configuration. */
  readonly configuration: Configuration
}

/** Each kind of draft. Some consist of several messages, which are sent in order. */
const drafts: readonly ((drafting: Drafting) => SingleMessage[])[] = [
  (drafting) => [requestDraft(drafting)],
  proposalDrafts,
  proposalDrafts,
  decisionDrafts,
  checkpointDrafts,
  viewChangeDrafts,
  newViewDrafts,
  snapshotDrafts,
]

/** Writes a draft of any kind. The victim's primary prefers proposals, which nobody else can make. */
export function anyDraft(drafting: Drafting): SingleMessage[] {
  const { random, from, victim, configuration } = drafting
  const isProposing =
    from === configuration.primaryOf(victim.view) && victim.changing === undefined && chance(random, 0.4)
  return isProposing ? proposalDrafts(drafting) : pick(random, drafts)(drafting)
}

const unsigned = new Uint8Array(0)
/** The digest of a state that no replica has. */
export const inventedDigest: Digest = 'f'.repeat(64)

/** Picks one of the last few items, which are the likeliest to matter. Returns undefined if there is none. */
export function pickRecent<T>(random: RandomState, items: readonly T[], count: number): T | undefined {
  return items[items.length - 1 - choose(random, Math.min(count, items.length))]
}

/** The candidates whose signature for this claim the forger has seen or can make. */
function availableSigners({ seen, faulty }: Drafting, claim: Claim, candidates: readonly NodeId[]): NodeId[] {
  const signatures = seen.signatures.of(claim)
  return candidates.filter((id) => faulty.includes(id) || signatures.has(id))
}

/** Lists `count` of the candidates as signers, beginning with those whose signatures are available. */
function signersFor(drafting: Drafting, claim: Claim, candidates: readonly NodeId[], count: number): Signed[] {
  const mixed = shuffled(drafting.random, candidates)
  const signers = new Set([...availableSigners(drafting, claim, mixed), ...mixed])
  return [...signers].slice(0, count).map((signer) => ({ signer, signature: unsigned }))
}

/** Whether to use a claim in a view-change message. Most must be provable, or the rest would never be examined. */
function isWorthUsing(drafting: Drafting, claim: Claim): boolean {
  const { voters, quorum } = drafting.configuration
  return availableSigners(drafting, claim, voters).length >= quorum || chance(drafting.random, 0.05)
}

// Requests and proposals

/**
 * A request in the name of the sender or a former member. Several have the same number, and some claim to be pipelined.
 */
function requestDraft({ random, removed, from, victim }: Drafting): Request {
  const origin = pick(random, [from, ...removed])
  const executed = victim.lastExecuted[origin] ?? 0
  const command = commandWith(origin, executed + within(random, 1, 3), `forged ${choose(random, 3)}`)
  const request: Request = { type: 'request', command, content: 'operations', signature: unsigned }
  return chance(random, 0.2) ? { ...request, after: command.sequence - 1 } : request
}

/** A proposal for this sequence number: one that has votes already, or a rival of those in the victim's view. */
function proposalAt(drafting: Drafting, sequence: Sequence): Proposal {
  const { random, seen, victim } = drafting
  const known = pickRecent(random, seen.proposals.get(sequence) ?? [], 3)
  if (known !== undefined && chance(random, 0.5)) return known

  const digest = chance(random, 0.5) ? seen.addRequest(requestDraft(drafting)) : pickRecent(random, seen.digests, 8)
  return { view: victim.view, sequence, digest: digest ?? nullRequest }
}

/** The lowest sequence number for which the victim has no pre-prepare in its view, even if that number is decided. */
function firstUnproposed({ stable, slots, view }: PbftState): Sequence {
  let sequence = stable.sequence + 1
  while ((slots[sequence]?.proposed ?? slots[sequence]?.accepted)?.view === view) sequence++
  return sequence
}

/** All votes for a proposal. The request follows the pre-prepare, because an old one is accepted only when needed. */
function proposalDrafts(drafting: Drafting): SingleMessage[] {
  const { random, options, seen, victim } = drafting
  const inWindow = victim.stable.sequence + within(random, 1, options.window)
  const latest = pick(random, [decidedOf(victim), victim.lastOrdered])
  const unproposed = firstUnproposed(victim)
  const sequence = pick(random, [latest, latest + 1, unproposed, unproposed, inWindow])
  const proposal = proposalAt(drafting, sequence)

  const request = seen.requests.get(proposal.digest)
  const requests = request !== undefined && chance(random, 0.9) ? [request] : []
  return [
    { type: 'prePrepare', ...proposal, signature: unsigned },
    ...requests,
    { type: 'prepare', ...proposal, signature: unsigned },
    { type: 'commit', ...proposal, signature: unsigned },
  ]
}

/** The victim's next decision, with a commit certificate. */
function decisionDrafts(drafting: Drafting): SingleMessage[] {
  const { seen, victim, configuration } = drafting
  const proposal = proposalAt(drafting, decidedOf(victim) + 1)
  const commits = signersFor(drafting, voteFor('commit', proposal), configuration.voters, configuration.quorum)

  const entry = { certificate: { ...proposal, commits }, request: seen.requests.get(proposal.digest) }
  return [{ type: 'entries', entries: [entry] }]
}

// Checkpoints and snapshots

function stableDraft(drafting: Drafting, sequence: Sequence, digest: Digest): StableCheckpoint {
  const { voters, quorum } = drafting.configuration
  return { sequence, digest, votes: signersFor(drafting, { type: 'checkpoint', sequence, digest }, voters, quorum) }
}

/** A vote for the victim's next checkpoint, and a proof that it is stable. */
function checkpointDrafts(drafting: Drafting): SingleMessage[] {
  const { random, options, seen, victim } = drafting
  const sequence = victim.stable.sequence + options.checkpointInterval * within(random, 1, 2)
  const known = seen.checkpoints.findLast((checkpoint) => checkpoint.sequence === sequence)
  const digest = known !== undefined && chance(random, 0.7) ? known.digest : inventedDigest

  return [
    { type: 'checkpoint', sequence, digest, signature: unsigned },
    { type: 'stabilized', stable: stableDraft(drafting, sequence, digest) },
  ]
}

/** A snapshot that has been offered before or an invented one, attestations for it, and an old one for a new index. */
function snapshotDrafts(drafting: Drafting): SingleMessage[] {
  const { random, options, seen, victim, configuration } = drafting
  const index = victim.snapshotDue + options.snapshotInterval * within(random, 0, 2)
  const id = { index, term: 0, membership: victim.membership, digest: inventedDigest }
  const known = chance(random, 0.5) ? pickRecent(random, seen.snapshots, 8) : undefined
  const snapshot = known ?? { id, executed: executedOf(victim), vouchers: [] }

  const attestation = attestationOf(snapshot)
  const vouchers = signersFor(drafting, attestation, configuration.voters, configuration.faults + 1)
  const earlier = pickRecent(random, seen.attestations, 10)
  return [
    ...(earlier === undefined ? [] : [{ ...earlier, index: victim.snapshotDue }]),
    { type: 'offer', snapshot: { ...snapshot, vouchers } },
    { ...attestation, vouchers, asks: chance(random, 0.5) },
  ]
}

// View changes

/** The view that the victim is waiting for, or else its next one. */
function nextViewOf({ view, changing }: PbftState): View {
  return changing === undefined ? view + 1 : view
}

function viewChangeDrafts(drafting: Drafting): SingleMessage[] {
  const { random, from, victim } = drafting
  // The victim examines only a message for a higher view than the sender's last.
  const unusedView = (victim.viewChanges[from]?.view ?? 0) + 1
  const view = Math.max(nextViewOf(victim), chance(random, 0.5) ? unusedView : 0)
  return [viewChangeDraft(drafting, from, view)]
}

/** A view-change message with any checkpoint and any of the certificates that the seen votes make up. */
function viewChangeDraft(drafting: Drafting, signer: NodeId, view: View): ViewChange {
  const { random, options, seen, victim } = drafting
  const checkpoint = pickRecent(random, seen.checkpoints, 20)
  const hasCheckpoint = checkpoint !== undefined && chance(random, 0.8) && isWorthUsing(drafting, checkpoint)
  // The checkpoint at which a configuration begins has no votes, unless the forger pads it.
  const { sequence: start, digest } = hasCheckpoint ? checkpoint : victim.since
  const stable = hasCheckpoint || chance(random, 0.05) ? stableDraft(drafting, start, digest) : victim.since

  const prepared: PreparedCertificate[] = []
  for (let sequence = stable.sequence + 1; sequence <= stable.sequence + options.window + 1; sequence++) {
    const proposal = pickRecent(random, seen.proposals.get(sequence) ?? [], 4)
    if (proposal !== undefined && chance(random, 0.8) && isWorthUsing(drafting, voteFor('prepare', proposal)))
      prepared.push(preparedDraft(drafting, proposal))
  }
  return { type: 'viewChange', view, signer, stable, prepared, signature: unsigned }
}

function preparedDraft(drafting: Drafting, proposal: Proposal): PreparedCertificate {
  const { configuration } = drafting
  const primary = configuration.primaryOf(proposal.view)
  const backups = configuration.voters.filter((id) => id !== primary)
  const prepares = signersFor(drafting, voteFor('prepare', proposal), backups, configuration.quorum - 1)
  return { ...proposal, prePrepare: unsigned, prepares }
}

/** A new-view message with the faulty replicas' drafts and any choice of the honest replicas' messages. */
function newViewDrafts(drafting: Drafting): SingleMessage[] {
  const { random, seen, faulty, victim, configuration } = drafting
  const view = nextViewOf(victim)
  const recent = seen.viewChanges.slice(-30).filter((other) => configurationOf(other.view) === victim.configuration)

  const bySigner = shuffled(random, configuration.voters).map((signer) => {
    if (faulty.includes(signer)) return viewChangeDraft(drafting, signer, view)
    const sent = recent.filter((other) => other.signer === signer)
    // If the replica has not asked for this view, use its message for another, or make one up.
    return sent.find((other) => other.view === view) ?? sent.at(-1) ?? viewChangeDraft(drafting, signer, view)
  })

  const forThisView = bySigner.filter((viewChange) => viewChange.view === view)
  const viewChanges = [...new Set([...forThisView, ...bySigner])].slice(0, configuration.quorum)
  return [withInheritance({ type: 'newView', view, viewChanges, prePrepares: [], signature: unsigned })]
}

/** Gives a new-view message the pre-prepares that follow from its view-change messages. */
export function withInheritance(newView: NewView): NewView {
  const { view, viewChanges } = newView
  const { stable, digests } = inheritanceOf(viewChanges)

  // An altered certificate may be far ahead. The receiver rejects it without looking at the pre-prepares.
  const prePrepares = digests.slice(0, 50).map((digest, offset) => {
    const sequence = stable.sequence + 1 + offset
    return { type: 'prePrepare', view, sequence, digest, signature: unsigned } as const
  })
  return { ...newView, prePrepares }
}
