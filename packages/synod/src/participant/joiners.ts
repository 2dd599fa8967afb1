import type { Hello, NodeId, Ports, Refusal } from '../core/index.ts'
import { isContact, readContact } from '../member/membership/contact.ts'

/** The dependencies of `Joiners`. */
export interface JoinersParts {
  readonly ports: Pick<Ports, 'links' | 'log'>
  /** Returns the members' contacts. A contact is the text in which a node publishes its name and address. */
  readonly contacts: () => Readonly<Record<NodeId, string>>
  /** The protocol's list of nodes. A joiner is in it while it is connected. */
  readonly nodes: NodeId[]
  /** Maximum number of connected joiners. */
  readonly max: number
  /** Returns why this member must not connect to the URL, or undefined if it may. */
  urlProblem(url: string): string | undefined
  /** Called when a joiner has been removed. */
  left(id: NodeId): void
}

interface Joiner {
  readonly contact: string
  /** The number of bytes that had arrived from it at the last tick. */
  receivedBytes: number
  /** The number of ticks in a row at which nothing new had arrived from it. */
  silentTicks: number
}

/** The interval at which `Joiners.tick` must be called, in milliseconds. Even an idle peer sends twice in this time. */
export const joinerTickInterval = 1000
/** A joiner that has sent nothing for this many ticks is removed. */
const silentTicksMax = 10

/**
 * The joiners that are connected to a member. A joiner is a node outside the founding members, which an open protocol
 * such as a blockchain lets take part. `DirectoryAdmission` adds one when it accepts its handshake. Nothing here is
 * stored: after a restart, the joiners connect again.
 */
export class Joiners {
  readonly max: number
  private readonly parts: JoinersParts
  private readonly connected = new Map<NodeId, Joiner>()

  constructor(parts: JoinersParts) {
    this.parts = parts
    this.max = parts.max
  }

  /** Returns why the sender of this handshake cannot join now, or undefined if it can. */
  refusalOf({ from, to, contact }: Hello): Refusal | undefined {
    // An unreadable contact counts as an empty one, which is refused below.
    const { name, peerUrls } = readContact(isContact(contact) ? contact : undefined)
    const [url] = peerUrls
    // The transport has checked the contact's name against the certificate, but not the sender's ID (`from`). Requiring
    // the two to be equal keeps a joiner from acting under another node's ID.
    if (name !== from || url === undefined || peerUrls.length > 1)
      return { code: 'unknown-member', message: `the joiner ${from} must state its own name and one address` }

    const problem = this.parts.urlProblem(url)
    if (problem !== undefined) return { code: 'unknown-member', message: `${from} cannot join: ${problem}` }

    if (!this.connected.has(from) && this.connected.size >= this.max)
      return { code: 'busy', message: `${to} has reached its limit of ${this.max} joiners: raise \`joinersMax\`` }
    return undefined
  }

  /** Connects to a joiner whose handshake is being accepted, and makes the protocol send to it. */
  add({ from, contact }: Hello): void {
    if (!this.connected.has(from)) {
      this.parts.nodes.push(from)
      this.parts.ports.log.info(`${from} has joined`)
    }

    // The entry is replaced even for a known joiner, which may have restarted at another address.
    this.connected.set(from, { contact, receivedBytes: 0, silentTicks: 0 })
    this.reconfigure()
  }

  /** Stops sending to a joiner. Does nothing for any other node. */
  remove(id: NodeId): void {
    if (!this.connected.delete(id)) return
    const { nodes, ports } = this.parts

    // Close the joiner's connections. If it is still alive, it connects again, and that handshake adds it again.
    ports.links.requireHandshake(id)
    nodes.splice(nodes.indexOf(id), 1)
    this.reconfigure()
    this.parts.left(id)
    ports.log.info(`${id} has left`)
  }

  /** Removes the joiners that have fallen silent. A machine that loses power does not close its connections. */
  tick(receivedBytesFrom: (id: NodeId) => number): void {
    for (const [id, joiner] of this.connected) {
      const receivedBytes = receivedBytesFrom(id)
      joiner.silentTicks = receivedBytes === joiner.receivedBytes ? joiner.silentTicks + 1 : 0
      joiner.receivedBytes = receivedBytes
      if (joiner.silentTicks >= silentTicksMax) this.remove(id)
    }
  }

  /** Tells the transport to keep connections to the members and to the current joiners. */
  private reconfigure(): void {
    const contacts = { ...this.parts.contacts() }
    for (const [id, { contact }] of this.connected) contacts[id] = contact
    this.parts.ports.links.reconfigure(contacts)
  }
}
