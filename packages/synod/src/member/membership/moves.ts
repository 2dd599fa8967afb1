/**
 * Tells a member that has moved to a new address from an older copy of its directory that runs elsewhere. "Moves and
 * copies" in identity.md has the rules.
 *
 * @module
 */
import type { Hello, NodeId, Provenance, Refusal, Watermark } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { isBeyond } from '../disk/watermark-file.ts'
import type { Watermarks } from '../disk/watermarks.ts'
import { signerIn } from './consent.ts'
import { addressIn, isContact, readContact } from './contact.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status'>

/**
 * Returns the URLs that the operator has configured for the member with this contact. They are listed under its name,
 * or under its public key while it has not published one. Throws `Malformed`.
 */
export function configuredUrlsOf(
  contact: string,
  configured: Readonly<Record<string, readonly string[]>>,
): readonly string[] {
  const key = readContact(contact).name || (signerIn(contact) ?? '')
  return Object.hasOwn(configured, key) ? (configured[key] ?? []) : []
}

/** Checks the peers that connect from new addresses, and accounts for this member in its own handshakes. */
export class Moves {
  private readonly core: Core
  private readonly watermarks: Watermarks
  /** The addresses at which each member, including this one, was last reported to have moved. */
  private readonly reportedMoves = new Map<NodeId, string>()

  constructor(core: Core, watermarks: Watermarks) {
    this.core = core
    this.watermarks = watermarks
  }

  // This member

  /** Undefined if the settings name no address for this member. Its peers then dial only those that they know. */
  get provenance(): Provenance | undefined {
    const peerUrls = this.ownUrls
    if (peerUrls.length === 0) return undefined

    const { settledEpoch, runs } = this.watermarks.current
    return { peerUrls, isRepairing: this.core.status.repairing, settledEpoch, runs }
  }

  private get ownUrls(): readonly string[] {
    return this.core.options.addresses?.own ?? []
  }

  /** Whether this member's own membership records other addresses for it than its settings name. */
  private get hasMoved(): boolean {
    const recorded = this.recordedUrlsOf(this.core.options.self)
    return this.ownUrls.length > 0 && recorded.length > 0 && !shareAddress(this.ownUrls, recorded)
  }

  /** Called when a peer has accepted this member. */
  connected(to: NodeId): void {
    if (this.hasMoved) this.reportMove(this.core.options.self, this.ownUrls, to)
  }

  /** Called once enough peers have refused this member as an older copy. */
  refusedAsOlderCopy(by: NodeId, message: string): void {
    // A member at its recorded address has reached a fork of its cluster, such as one that runs on copies.
    if (this.hasMoved) this.watermarks.haltAsOlderCopy(`${message} (reported by member ${by})`)
  }

  // The peers

  /** Returns a refusal if the sender is at an unknown address, and may lack the member's current data. */
  check(hello: Hello): Refusal | undefined {
    const { from, diskId, provenance } = hello
    if (provenance === undefined) return undefined

    // A member that lags may not know the sender. The sender's own membership then shows whether it has moved.
    const contact = this.contactOf(from) || readable(hello.contact)
    if (!this.isUnknownAddress(contact, provenance.peerUrls)) return undefined

    const refusal = (code: Refusal['code'], problem: string): Refusal => {
      const { ifMoved = '', forStaging = '' } = this.core.options.copyAdvice ?? {}
      const where = `${this.nameOf(from)} runs at ${provenance.peerUrls.join()}, which the cluster has not recorded`
      return { code, message: `member ${where}, and ${problem}. ${ifMoved}. ${forStaging}` }
    }
    if (provenance.isRepairing) return refusal('wrong-address', 'its data directory is an older copy or damaged')

    const age = ageOf(provenance, diskId, this.watermarks.lastSeen(from))
    if (age === 'older') return refusal('older-copy', 'its data directory is an older copy')
    if (age === 'unknown') return refusal('wrong-address', 'its data directory may be an older copy')
    return undefined
  }

  /** Called when this member has accepted a peer. */
  accepted({ from, provenance }: Hello): void {
    if (provenance !== undefined && this.isUnknownAddress(this.contactOf(from), provenance.peerUrls))
      this.reportMove(from, provenance.peerUrls, this.core.options.self)
  }

  private isUnknownAddress(contact: string, urls: readonly string[]): boolean {
    const recorded = readContact(contact).peerUrls
    if (recorded.length === 0) return false

    const configured = configuredUrlsOf(contact, this.core.options.addresses?.configured ?? {})
    return !shareAddress(urls, [...recorded, ...configured])
  }

  /** A current copy looks like a move, so only the operator can tell whether this was intended. */
  private reportMove(moved: NodeId, urls: readonly string[], acceptedBy: NodeId): void {
    const address = urls.join()
    if (this.reportedMoves.get(moved) === address) return
    this.reportedMoves.set(moved, address)

    const { ports, options } = this.core
    ports.log.warn(
      `member ${this.nameOf(moved)} has moved from ${this.recordedUrlsOf(moved).join()} to ${address}, and member ` +
        `${this.nameOf(acceptedBy)} has accepted it. If it runs on a copy of the data directory, stop it now: its writes ` +
        `go to the cluster that has accepted it. ${options.copyAdvice?.forStaging ?? ''}`,
    )
  }

  /** The contact in the newest membership, or an empty one if that has none that this release can read. */
  private contactOf(id: NodeId): string {
    const { contacts } = this.core.status.membership
    return Object.hasOwn(contacts, id) ? readable(contacts[id] ?? '') : ''
  }

  private recordedUrlsOf(id: NodeId): readonly string[] {
    return readContact(this.contactOf(id)).peerUrls
  }

  private nameOf(id: NodeId): string {
    return readContact(this.contactOf(id)).name || id
  }
}

function readable(contact: string): string {
  return isContact(contact) ? contact : ''
}

/** Compares a process's account of its directory with the last watermark that was seen from that member. */
function ageOf(provenance: Provenance, diskId: string, seen: Watermark): 'current' | 'older' | 'unknown' {
  if (seen.diskId !== diskId) return 'current'

  // The process may have reported a later position on another connection, while this handshake was in flight.
  const { runs } = provenance
  const seenRun = runs.find(({ epoch, run }) => epoch === seen.epoch && run === seen.run)
  if (seenRun !== undefined && seenRun === runs.at(-1)) return 'current'

  if (isBeyond(seen, { ...provenance, diskId })) return 'older'
  return seenRun === undefined ? 'unknown' : 'current'
}

/** The scheme does not count, because a member that turns TLS on has not moved. */
function shareAddress(urls: readonly string[], others: readonly string[]): boolean {
  const withoutScheme = (url: string): string => {
    const address = addressIn(url)
    return address === undefined ? url : `${address.host} ${address.port}`
  }

  const addresses = new Set(urls.map(withoutScheme))
  return others.some((url) => addresses.has(withoutScheme(url)))
}
