import type { MemberIdentity } from '../assembly/index.ts'
import { isJoint, type Introduction, type Membership, type NodeId, type Ports } from '../core/index.ts'
import { readContact } from '../member/index.ts'
import { startTimeout } from '../platform/index.ts'
import { askSeeds, isWaitingForThisMember, type Discovery, type SeedReport } from './seeds.ts'
import { storedIdentity } from './stored-identity.ts'

/** `Discovery` has this member's peer URL and engine, and the _seeds_: the peer URLs of the members to ask. */
export interface IdentityOptions extends Discovery {
  /** The identity for a directory that has never been used. If undefined, the seeds are asked for it. */
  readonly initial: MemberIdentity | undefined
  /** Whether an empty directory may become `initial` although no peer has begun that cluster. */
  readonly hasConsent: boolean
  /** Throws if this process must not join as the member that the cluster has at its peer URL. */
  checkJoin(self: NodeId, membership: Membership): void
  /** Returns the error to throw, in the terms of the caller's own settings. */
  explain(failure: JoinFailure): Error
}

/** Why a member cannot join. Wherever `failures` appears, it has a line for each seed that did not respond. */
export type JoinFailure =
  | { readonly code: 'no-seeds' }
  /** It would begin a new, empty history without the operator's consent. */
  | { readonly code: 'no-consent' }
  /** Fewer than `witnesses` seeds gave the same response. That number is 1, unless members may be Byzantine. */
  | { readonly code: 'no-agreement'; readonly failures: readonly string[]; readonly witnesses: number }
  | { readonly code: 'several-clusters'; readonly seeds: readonly string[] }
  /** The cluster has no member at this process's peer URL. */
  | { readonly code: 'not-added'; readonly failures: readonly string[]; readonly cluster: string }
  | { readonly code: 'other-engine'; readonly cluster: string; readonly protocol: string }
  /** The member has already started once, with another data directory. */
  | { readonly code: 'other-disk'; readonly self: NodeId }

/** Joining is retried, because seeds may still be starting, and may not all know of the new member yet. */
const joinTimeoutMs = 5000
const joinRetryMs = 200

/**
 * Decides at startup which member of which cluster this process is. Throws if the directory is unusable.
 *
 * - A member that has taken part in a cluster keeps the identity in its directory, whatever its settings say.
 * - Otherwise, an initial member takes its identity from its settings. It needs the consent, or a peer that had it.
 * - A member that was added later asks the seeds on its first start. Each seed responds with an `Introduction`: the
 *   cluster's ID and membership, which includes each member's contact (the text with its name, URLs and disk ID).
 */
export async function resolveIdentity(ports: Ports, options: IdentityOptions): Promise<MemberIdentity> {
  const stored = await storedIdentity(ports)
  if (stored === undefined) {
    if (options.initial === undefined) return join(options)

    if (!options.hasConsent) await requireWaitingFounder(options.initial, options)
    return options.initial
  }

  // An initial member that has never taken part in its cluster still follows its settings.
  if (options.initial !== undefined && !stored.isUsed) return options.initial

  const { cluster, self, introducers } = stored
  return { cluster, self, introducers }
}

/** Throws unless a peer has begun this cluster, and still waits for this member's first start. */
async function requireWaitingFounder({ cluster, self }: MemberIdentity, options: IdentityOptions): Promise<void> {
  const { newest } = await askSeeds(options)
  if (newest?.cluster !== cluster) throw options.explain({ code: 'no-consent' })

  // A member that has lost its directory must not format another. If its peers lost theirs too, it would then pass for
  // a founder that waits for them.
  const hasRunBefore = readContact(newest.membership.contacts[self]).disk !== undefined
  if (hasRunBefore) throw options.explain({ code: 'other-disk', self })
}

/** Asks the seeds until they report a member at this process's peer URL, or the time is up. */
async function join(options: IdentityOptions): Promise<MemberIdentity> {
  if (options.seeds.length === 0) throw options.explain({ code: 'no-seeds' })

  const deadline = performance.now() + joinTimeoutMs
  for (;;) {
    const report = await askSeeds(options)
    // `newest` is the most up-to-date response on which enough seeds agree. `self` is the member that it lists at this
    // process's peer URL.
    const { newest, self, failures } = report
    const isTimeUp = performance.now() > deadline

    if (newest !== undefined && self !== undefined) {
      // After a disaster recovery, the old cluster may still be running beside the recovered one, and both may list
      // this member. If only some seeds have responded, they may all belong to the old cluster. So this process joins
      // at once only if every seed has responded, or the cluster lists it as a learner that has never started.
      // Otherwise it keeps asking, and settles for this cluster when the time is up.
      const mayJoin = isTimeUp || failures.length === 0 || isWaitingForThisMember(newest, options)
      if (mayJoin) return joinAs(self, newest, options)
    }
    if (isTimeUp) throw options.explain(joinFailureOf(report))

    await new Promise<void>((resolve) => startTimeout(resolve, joinRetryMs))
  }
}

/** Says why the seeds' responses did not lead to a member ID. */
function joinFailureOf({ newest, failures, witnesses, conflict }: SeedReport): JoinFailure {
  if (conflict !== undefined) return { code: 'several-clusters', seeds: conflict }
  if (newest === undefined) return { code: 'no-agreement', failures, witnesses }
  return { code: 'not-added', failures, cluster: newest.cluster }
}

/** Checks that this process may join as the member `self`, and returns its identity. */
function joinAs(self: NodeId, introduction: Introduction, options: IdentityOptions): MemberIdentity {
  const { cluster, protocol, membership } = introduction
  if (protocol !== options.engine) throw options.explain({ code: 'other-engine', cluster, protocol })
  options.checkJoin(self, membership)

  // A member publishes the ID of its disk when it first starts. This process has a new directory, so if the cluster
  // already has a disk ID for the member, the member has run before with another directory.
  if (readContact(membership.contacts[self]).disk !== undefined) throw options.explain({ code: 'other-disk', self })

  return addedIdentity(self, introduction)
}

/** Returns the identity with which the member `self`, which the cluster has added, formats its directory. */
export function addedIdentity(self: NodeId, { cluster, membership }: Introduction): MemberIdentity {
  // The other members' contacts let this member reach its peers until it has received the membership from them.
  const otherContacts = Object.entries(membership.contacts).filter(([id]) => id !== self)
  const introducers = Object.fromEntries(otherContacts)

  // The member also needs to know who votes at the moment. While the voters are being changed, the membership is
  // "joint": `outgoing` has the old voters, and `voters` has the new ones, which do not count yet.
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  return { cluster, self, introducers, voters }
}
