import type { Logger, NodeId } from '../../core/index.ts'
import { addressIn, type Address } from '../../member/index.ts'
import type { HostDirectory } from './authentication.ts'
import type { PeerTls } from './tls-settings.ts'
import { contactIn } from './contact.ts'
import { askForIntroduction } from './introduction.ts'
import { type AddressBook, peerOf } from './peer.ts'

/** Each member's contact by its ID. A contact is the text in which a member publishes its name and peer URLs. */
type Contacts = Readonly<Record<NodeId, string>>

interface MemberHostsOptions {
  readonly cluster: string
  readonly self: NodeId
  readonly contacts: () => Contacts
  /** The peer URLs that the operator has configured, by member name. */
  readonly given: AddressBook
  readonly tls: PeerTls
  readonly timeoutMs: number
  readonly log: Logger
}

/**
 * Knows at which hosts the members are. `Authentication` needs this to check a certificate that contains a host but no
 * member's name. The hosts come from the local membership, from the operator's settings, and from the other members.
 *
 * The other members are asked because the local membership may be out of date. Suppose that the present leader was
 * added or moved while this member was down. This member would refuse the leader's certificate, and so never receive
 * the change, which only the leader sends.
 */
export class MemberHosts implements HostDirectory {
  private readonly options: MemberHostsOptions
  /** The memberships that other members reported when they were last asked. */
  private reported: readonly Contacts[] = []
  private isAsking = false

  constructor(options: MemberHostsOptions) {
    this.options = options
  }

  hostsOf(id: NodeId, name: string): readonly string[] {
    const { contacts, given: configuredUrlsByName } = this.options
    const memberships = [contacts(), ...this.reported]
    const publishedUrls = memberships.flatMap((membership) => contactIn(entryOf(membership, id) ?? '')?.peerUrls ?? [])
    const configuredUrls = entryOf(configuredUrlsByName, name) ?? []

    const hosts = [...publishedUrls, ...configuredUrls].flatMap((url) => addressIn(url)?.host ?? [])
    return [...new Set(hosts)]
  }

  /** Starts to ask the other members for their membership. Later calls of `hostsOf` use the responses. */
  refresh(): void {
    if (!this.isAsking) void this.askAll()
  }

  private async askAll(): Promise<void> {
    this.isAsking = true

    const { contacts, given, self } = this.options
    const others = Object.entries(contacts()).filter(([id]) => id !== self)
    const addresses = others.flatMap(([id, contact]) => peerOf(id, contact, given)?.addresses ?? [])
    // A response in plaintext could come from anybody.
    const secureAddresses = addresses.filter(({ secure }) => secure)
    this.reported = await Promise.all(secureAddresses.map(async (address) => this.ask(address)))

    this.isAsking = false
  }

  /** Returns the contacts that the member at `address` reports, or none if it is silent or in another cluster. */
  private async ask(address: Address): Promise<Contacts> {
    const { cluster, timeoutMs, tls, log } = this.options
    try {
      const introduction = await askForIntroduction(address, timeoutMs, tls)
      return introduction.cluster === cluster ? introduction.membership.contacts : {}
    } catch (error) {
      log.debug(`${address.host}:${address.port} did not report the membership`, { error })
      return {}
    }
  }
}

/** Like `record[key]`, but a key from a peer, such as "constructor", cannot reach the object's prototype. */
function entryOf<T>(record: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(record, key) ? record[key] : undefined
}
