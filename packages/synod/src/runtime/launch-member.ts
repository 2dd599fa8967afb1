import { randomBytes, type KeyObject } from 'node:crypto'
import type { AssemblyParts, MemberIdentity } from '../assembly/index.ts'
import type { Membership, Milliseconds, NodeId, Ports, Signs } from '../core/index.ts'
import { memberTimeouts, type Member } from '../member/index.ts'
import { startTimeout, withResolvers } from '../platform/index.ts'
import { AddedMemberKeys } from './added-member-keys.ts'
import { Ed25519Signatures, nativeDigest } from './signatures.ts'
import { startMember, type OpeningMember, type RunningMember, type StartMemberOptions } from './start-member.ts'
import type { Identity } from './transport/context.ts'

/** A member's private key, and the public keys that it knows before it has read the membership. */
export interface SigningKeys {
  readonly privateKey: KeyObject
  readonly publicKeys: Readonly<Record<NodeId, KeyObject>>
}

/**
 * What the process contributes to a member: its clock, disk and network (`ports`), its settings and its cryptography.
 * These parts do not depend on the engine's types, so the type arguments are `never`.
 */
export type ProcessParts = Pick<AssemblyParts<never, never, never>, 'ports' | 'settings' | 'signatures' | 'digests'>

/** The least that `LaunchOptions.assemble` must return. The caller may add whatever else it builds. */
interface WithMember {
  readonly member: Member<unknown, unknown, unknown>
}

/**
 * `launchMember` calls `identify`, `keys`, `assemble` and `check` once each, in that order, while the data directory is
 * locked. Any of them may throw.
 */
export interface LaunchOptions<Assembled extends WithMember> extends Omit<StartMemberOptions, 'open'> {
  /** The cluster's election timeout, from which the member's other timeouts are derived. */
  readonly electionTimeout: Milliseconds
  /** Decides which member of which cluster this process is. */
  identify(ports: Ports): Promise<MemberIdentity>
  /** Returns undefined if the engine does not sign its messages. */
  keys(identity: MemberIdentity): SigningKeys | undefined
  /**
   * Builds the member, with its engine and its state machine. Later calls into the member must be wrapped in `enter`,
   * which halts the member if the call throws, and drops the call if the member has halted.
   */
  assemble(parts: ProcessParts, enter: RunningMember['enter']): Assembled | Promise<Assembled>
  /** Checks the membership in the directory before any peer is contacted. */
  check?(identity: MemberIdentity, membership: Membership): void
}

export interface LaunchedMember<Assembled> extends RunningMember {
  readonly identity: MemberIdentity
  readonly assembled: Assembled
  /**
   * Hands leadership over and answers the operations in flight. Gives up after `graceMs`, or when `giveUp` resolves.
   */
  handOver(graceMs: Milliseconds, giveUp?: Promise<unknown>): Promise<void>
  /**
   * Hands over for up to `graceMs`, saves the state for as long as that makes progress, and closes. If the disk hangs,
   * this resolves while the directory is still locked.
   */
  saveAndClose(graceMs: Milliseconds): Promise<void>
}

/**
 * Runs a member of a cluster in this process, for the server and for `replicate`. Throws `StartFailed` or
 * `HaltedAtStart`.
 *
 * It builds on `startMember`, which locks the directory, creates the ports, and calls back `open` to create the member.
 * This function adds the member's identity, its signatures, and a graceful stop.
 */
export async function launchMember<Assembled extends WithMember>(
  options: LaunchOptions<Assembled>,
): Promise<LaunchedMember<Assembled>> {
  // `startMember` returns neither the identity nor what `assemble` has built. So `openMember`, which creates both,
  // resolves this promise with them. That has happened by the time `startMember` returns.
  const created = withResolvers<Pick<LaunchedMember<Assembled>, 'identity' | 'assembled'>>()
  const halted = withResolvers<'halted'>()

  const running = await startMember({
    ...options,
    onHalt: (reason) => {
      options.onHalt(reason)
      halted.resolve('halted')
    },
    // Discard a peer's traffic statistics once it has left the cluster.
    forgetsFormerPeers: true,
    open: (ports, enter) => openMember(options, ports, enter, created.resolve),
  })
  const { identity, assembled } = await created.promise

  const handOver = async (graceMs: Milliseconds, giveUp?: Promise<unknown>): Promise<void> => {
    // `finished` resolves when the member has handed over, or when the time is up.
    const finished = withResolvers<void>()
    const timer = startTimeout(finished.resolve, graceMs)
    running.enter(() => assembled.member.stop(finished.resolve))
    await Promise.race(giveUp === undefined ? [finished.promise] : [finished.promise, giveUp])
    clearTimeout(timer)
  }

  const saveAndClose = async (graceMs: Milliseconds): Promise<void> => {
    // A member that has halted never reports an outcome, because `enter` drops the call. So a halt also ends the wait.
    const stopped = new Promise((resolve) => running.enter(() => assembled.member.stopAndSave(graceMs, resolve)))
    const outcome = await Promise.race([stopped, halted.promise])

    const closed = running.close()
    if (outcome !== 'stalled') return closed

    // 'stalled' means that the disk hangs. Closing waits for the disk before it unlocks the directory, because a write
    // that is still in progress could damage the files of the next process. So closing is left to finish on its own.
    options.log.warn('the data directory stays locked until the disk responds, or until this process ends')
    closed.catch((error: unknown) => options.log.error('cannot close the data directory', { error }))
  }

  return { ...running, identity, assembled, handOver, saveAndClose }
}

/** Builds the member with the callbacks in `options`, passes it to `onCreated`, and starts to read its directory. */
async function openMember<Assembled extends WithMember>(
  options: LaunchOptions<Assembled>,
  ports: Ports,
  enter: RunningMember['enter'],
  onCreated: (created: Pick<LaunchedMember<Assembled>, 'identity' | 'assembled'>) => void,
): Promise<OpeningMember> {
  const identity = await options.identify(ports)
  const keys = options.keys(identity)

  // To verify the signature of a member that was added later, we need its _contact_: the text in which it publishes its
  // addresses and its key. The contacts are part of the membership. A member that has just joined has no membership
  // yet, so it also uses the contacts that it was given when it joined (`introducers`).
  //
  // This is a cycle: building the member needs the verifier, and the verifier needs the member's contacts. So
  // `contacts` is a function, which is first called after `member` has been assigned below.
  const contacts = (): Membership['contacts'] => ({ ...identity.introducers, ...member.status.membership.contacts })

  // The random ID is used only if the directory is new.
  const diskId = randomBytes(16).toString('hex')
  const configuredUrls = options.given ?? {}
  const settings = { ...identity, diskId, configuredUrls, ...memberTimeouts(options.electionTimeout) }
  // Undefined if the engine does not sign its messages.
  const cryptography = keys && { signatures: signaturesOf(keys, contacts), digests: { digest: nativeDigest } }

  const assembled = await options.assemble({ ports, settings, ...cryptography }, enter)
  const member: WithMember['member'] = assembled.member
  onCreated({ identity, assembled })

  // The transport introduces this member to its peers with the identity that is stored in the directory. `startMember`
  // contacts no peer until this promise has resolved, so `check` comes first.
  const transportIdentity = readDirectory(member).then((storedIdentity) => {
    options.check?.(identity, member.status.membership)
    return storedIdentity
  })
  const isStopping = (peer: NodeId): boolean => member.health.peers.reportOf(peer)?.condition === 'stopping'
  return { host: member, identity: transportIdentity, isStopping }
}

/**
 * Reads the member's directory, and returns the identity that is stored there. If the directory is unusable, the member
 * halts. This promise then never settles, and `startMember` fails with the reason for the halt.
 */
async function readDirectory(member: WithMember['member']): Promise<Identity> {
  return new Promise((resolve) => {
    member.open((opened) => {
      if (opened === undefined) return
      const { cluster, self: id, diskId, protocol } = opened.identity
      resolve({ cluster, id, diskId, protocol })
    })
  })
}

/**
 * Signs with this member's key. A signature is verified with the signer's key from the settings, or, if the signer was
 * added to the cluster later, with the key in its contact.
 */
function signaturesOf({ privateKey, publicKeys }: SigningKeys, contacts: () => Membership['contacts']): Signs {
  const configured = new Ed25519Signatures(privateKey, publicKeys)
  const added = new AddedMemberKeys(contacts)
  return {
    sign: (statement) => configured.sign(statement),
    verify: (signer, statement, signature) => {
      const verifier = Object.hasOwn(publicKeys, signer) ? configured : added
      return verifier.verify(signer, statement, signature)
    },
  }
}
