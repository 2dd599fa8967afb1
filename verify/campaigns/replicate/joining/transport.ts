import { present } from 'synod/internal/core'
import type { Hello, Introduction, Links, NodeId, Refusal, Watermark } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import type { MachineMember } from '../../../../packages/synod/src/replicate/base/local-member.ts'
import { nameIn } from '../../../../packages/synod/src/replicate/base/names.ts'
import type { SimulatedNode } from 'synod/internal/simulator'
import type { Process, Surroundings } from './surroundings.ts'
import { urlOf } from './urls.ts'

/** How often the addresses of unconnected peers are resolved again, in milliseconds. */
const dialEveryMs = 40

/**
 * Connects a process to the simulated world. The world links computers, while a member knows its peers by their IDs,
 * and two computers may claim one ID. This class translates between the two.
 *
 * As in production, a member dials the address of each peer, and accepts one connection for each ID. A connection
 * outlasts a move of the address to another computer.
 */
export class SimulatedTransport implements SimulatedNode {
  /** The member's port. */
  readonly links: Links
  private readonly process: Process
  private readonly deployment: Surroundings
  private readonly worldLinks: Links
  /** The IDs that the member wants to reach. */
  private wanted: readonly NodeId[] = []
  /** The process that was dialed for each ID. */
  private readonly outgoing = new Map<NodeId, Process>()
  /** The process whose connection was accepted for each ID. */
  private readonly incoming = new Map<NodeId, Process>()

  constructor(process: Process, deployment: Surroundings, worldLinks: Links) {
    this.process = process
    this.deployment = deployment
    this.worldLinks = worldLinks

    this.links = {
      send: (to, channel, parts) => {
        const peer = this.outgoing.get(to)
        return peer !== undefined && worldLinks.send(peer.computer.id, channel, parts)
      },
      reconfigure: (contacts) => {
        this.wanted = Object.keys(contacts).filter((id) => id !== process.self)
        this.dial()
      },
      requireHandshake: (id) => this.closeIncoming(id),
    }
  }

  /** Undefined while the process asks its peers. */
  private get member(): MachineMember | undefined {
    return this.process.replica?.member
  }

  get diskId(): string | undefined {
    return this.member?.diskId
  }

  get options(): SimulatedNode['options'] {
    return this.member?.options ?? { cluster: '' }
  }

  get codec(): SimulatedNode['codec'] {
    return present(this.member, 'only a member connects').codec
  }

  open(done: (opened: unknown) => void): void {
    this.process.start(done)
    this.keepDialing()
  }

  private keepDialing(): void {
    this.dial()
    this.process.startTimer(dialEveryMs, () => this.keepDialing())
  }

  private dial(): void {
    const { welcomedBy } = this.deployment.world.node(this.process.computer.id)
    for (const [id, peer] of this.outgoing) {
      const isReachable = peer.isAlive && (welcomedBy.has(peer.computer.id) || peer === this.listenerFor(id))
      if (!isReachable || !this.wanted.includes(id)) this.outgoing.delete(id)
    }
    this.updateWorld()

    for (const id of this.wanted) {
      const listener = this.listenerFor(id)
      if (listener === undefined) this.dialNewcomer(id)
      else if (!this.outgoing.has(id)) this.outgoing.set(id, listener)
    }
    this.updateWorld()
  }

  /** A process that is not a member yet refuses the connection, but learns who has dialed. */
  private dialNewcomer(id: NodeId): void {
    const { deployment, process } = this
    const listener = deployment.listenerAt(nameIn(id))
    if (listener === undefined || listener.replica !== undefined || listener.computer === process.computer) return
    if (process.self === undefined || deployment.world.link(`${process.computer.id}>${listener.computer.id}`).isCut)
      return

    deployment.watch.dialedInVain(listener, process)
    listener.dialed({ from: process.self, to: id, contact: '' })
  }

  /** A process with another ID would refuse the connection without any effect, so it is not dialed. */
  private listenerFor(id: NodeId): Process | undefined {
    const listener = this.deployment.listenerAt(nameIn(id))
    return listener?.self === id ? listener : undefined
  }

  /** The world connects to each computer that is new in this list, and disconnects from those that have left it. */
  private updateWorld(): void {
    const computers = Array.from(this.outgoing.values(), ({ computer }) => [computer.id, ''] as const)
    this.worldLinks.reconfigure(Object.fromEntries(computers))
  }

  private closeIncoming(id: NodeId): void {
    const peer = this.incoming.get(id)
    this.incoming.delete(id)
    if (peer !== undefined) this.worldLinks.requireHandshake(peer.computer.id)
  }

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    const { member } = this
    const sender = this.deployment.processOn(hello.from)
    const from = sender?.self
    if (member === undefined || from === undefined || sender?.diskId !== hello.diskId)
      return answer({ code: 'busy', message: 'one of the two processes has restarted' })

    const { name } = sender.computer
    const contact = writeContact({ name, peerUrls: [urlOf(name)] })
    const peerUrls = [present(sender.urls[name], "a process's list names itself")]

    member.greeted({ ...hello, from, to: member.options.self, contact, peerUrls }, (refusal) => {
      if (refusal?.code === 'unknown-address') this.deployment.watch.refusedForItsAddress(sender, this.process)
      if (refusal === undefined) this.accept(from, sender)
      answer(refusal)
    })
  }

  private accept(id: NodeId, sender: Process): void {
    this.deployment.watch.welcomed(sender, this.process)
    if (this.incoming.get(id)?.computer !== sender.computer) this.closeIncoming(id)
    this.incoming.set(id, sender)
  }

  connected(computer: NodeId): void {
    const [id, peer] = entryOf(this.outgoing, computer) ?? []
    if (id === undefined || peer === undefined) return this.updateWorld()

    this.deployment.watch.accepted(this.process, peer)
    this.member?.connected(id)
  }

  refused(computer: NodeId, refusal: Refusal): void {
    const [id] = entryOf(this.outgoing, computer) ?? []
    if (id === undefined) return
    this.member?.refused(id, refusal)

    // The world repeats a handshake only after `busy`, but a real transport repeats all. The next `dial` does that.
    if (refusal.code === 'busy') return
    this.outgoing.delete(id)
    this.updateWorld()
  }

  arrived(computer: NodeId, frame: Uint8Array): void {
    const [id, sender] = entryOf(this.incoming, computer) ?? []
    if (id === undefined || sender === undefined) return this.worldLinks.requireHandshake(computer)

    this.deployment.watch.received(this.process, sender)
    this.member?.arrived(id, frame)
  }

  disconnected(computer: NodeId): void {
    const [id] = entryOf(this.incoming, computer) ?? []
    if (id !== undefined) this.member?.disconnected(id)
  }

  lastSeen(computer: NodeId): Watermark | undefined {
    const [id] = entryOf(this.outgoing, computer) ?? []
    return id === undefined ? undefined : this.member?.lastSeen(id)
  }

  alarm(): void {
    this.member?.alarm()
  }

  flush(): void {
    this.member?.flush()
  }

  introduce(): Introduction | undefined {
    return this.member?.introduce()
  }
}

/** Returns the newest connection with this computer. */
function entryOf(connections: ReadonlyMap<NodeId, Process>, computer: NodeId): readonly [NodeId, Process] | undefined {
  return [...connections].findLast(([, peer]) => peer.computer.id === computer)
}
