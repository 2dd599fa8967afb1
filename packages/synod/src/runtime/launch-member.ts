import { randomBytes, type KeyObject } from 'node:crypto'
import type { AssemblyParts, MemberIdentity } from '../assembly/index.ts'
import type { Membership, Milliseconds, NodeId, Ports, Signs } from '../core/index.ts'
import { memberTimeouts, type Member } from '../member/index.ts'
import { startTimeout, withResolvers } from '../platform/index.ts'
import { AddedMemberKeys } from './added-member-keys.ts'
import { Ed25519Signatures, nativeDigest } from './signatures.ts'
import { startMember, type RunningMember, type StartMemberOptions } from './start-member.ts'
import type { Identity } from './transport/peer.ts'

/** A member's private key, and the public keys that it knows before it has read the membership. */
export interface SigningKeys {
  readonly privateKey: KeyObject
  readonly publicKeys: Readonly<Record<NodeId, KeyObject>>
}

/** What `assemble` gets from the process: its clock, disk and links (the ports), its settings and its cryptography. */
export type ProcessParts = Pick<AssemblyParts<never, never, never>, 'ports' | 'settings' | 'signatures' | 'digests'>

interface WithMember {
  readonly member: Member<unknown, unknown, unknown>
}

/**
 * The four functions below are called once each, in the order in which they are listed, while the directory is locked.
 * Any of them may throw.
 */
export interface LaunchOptions<Assembled extends WithMember> extends Omit<StartMemberOptions, 'open'> {
  /** The cluster's election timeout, from which the member's other timeouts are derived. */
  readonly electionTimeout: Milliseconds
  /** Decides which member of which cluster this process is. */
  identify(ports: Ports): Promise<MemberIdentity>
  /** Returns undefined if the engine does not sign its messages. */
  keys(identity: MemberIdentity): SigningKeys | undefined
  /** Builds the member, with its engine and its state machine. */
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
 * Runs a member of a cluster in this process, for the server and for `replicate`. To `startMember`, which provides the
 * ports, it adds the member's identity and signatures, and a graceful stop. Throws `StartFailed` or `HaltedAtStart`.
 */
export async function launchMember<Assembled extends WithMember>(
  options: LaunchOptions<Assembled>,
): Promise<LaunchedMember<Assembled>> {
  const { electionTimeout } = options

  // `open` below resolves `created`, which passes its results out to this function.
  const created = withResolvers<Pick<LaunchedMember<Assembled>, 'identity' | 'assembled'>>()
  const halted = withResolvers<'stopped'>()

  const running = await startMember({
    ...options,
    onHalt: (reason) => {
      options.onHalt(reason)
      halted.resolve('stopped')
    },
    forgetsFormerPeers: true,
    open: async (ports, enter) => {
      const identity = await options.identify(ports)
      const keys = options.keys(identity)
      // A contact is a member's published metadata. `introducers` are the contacts that were known when this member
      // joined. This function is called only when a signature is verified, by which time `member` exists.
      const contacts = (): Membership['contacts'] => ({ ...identity.introducers, ...member.status.membership.contacts })
      // The random ID is used only if the directory is new.
      const diskId = randomBytes(16).toString('hex')
      const parts = {
        ports,
        settings: { ...identity, diskId, ...memberTimeouts(electionTimeout) },
        ...(keys !== undefined && { signatures: signaturesOf(keys, contacts), digests: { digest: nativeDigest } }),
      }

      const assembled = await options.assemble(parts, enter)
      const member: WithMember['member'] = assembled.member
      created.resolve({ identity, assembled })

      const checked = readDirectory(member).then((opened) => {
        options.check?.(identity, member.status.membership)
        return opened
      })
      return { host: member, identity: checked }
    },
  })
  const { identity, assembled } = await created.promise

  const handOver = async (graceMs: Milliseconds, giveUp?: Promise<unknown>): Promise<void> => {
    const { promise, resolve } = withResolvers<void>()
    const timer = startTimeout(resolve, graceMs)
    running.enter(() => assembled.member.stop(resolve))
    await Promise.race([promise, giveUp ?? promise])
    clearTimeout(timer)
  }

  const saveAndClose = async (graceMs: Milliseconds): Promise<void> => {
    // A member that has halted never calls back, because no call reaches it. So a halt also ends the wait.
    const stopped = new Promise((resolve) => running.enter(() => assembled.member.stopAndSave(graceMs, resolve)))
    const outcome = await Promise.race([stopped, halted.promise])

    const closed = running.close()
    if (outcome !== 'stalled') return closed

    // 'stalled' means that the disk hangs, so this does not wait for `closed`. The directory must stay locked while its
    // operations are in progress, because they could damage the files of the next process.
    options.log.warn('the data directory stays locked until the disk responds, or until this process ends')
    closed.catch((error: unknown) => options.log.error('cannot close the data directory', { error }))
  }

  return { ...running, identity, assembled, handOver, saveAndClose }
}

/** Reads the member's directory. If the member halts instead, this never resolves, and its ports get the reason. */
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
 * Verifies with the configured key if there is one. The keys of members that were added later are in their contacts.
 */
function signaturesOf({ privateKey, publicKeys }: SigningKeys, contacts: () => Membership['contacts']): Signs {
  const known = new Ed25519Signatures(privateKey, publicKeys)
  const added = new AddedMemberKeys(contacts)
  return {
    sign: (statement) => known.sign(statement),
    verify: (signer, statement, signature) => {
      const verifier = Object.hasOwn(publicKeys, signer) ? known : added
      return verifier.verify(signer, statement, signature)
    },
  }
}
