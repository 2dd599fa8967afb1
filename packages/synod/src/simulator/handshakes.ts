import type { Milliseconds, NodeId, Refusal } from '../core/index.ts'
import type { Schedule } from './plan/schedule.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { VirtualLink } from './virtual/virtual-link.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'

// A node is a simulated machine, and its `member` is the process that runs on it. Each restart begins a new incarnation
// of that process, whose number is the node's `life`.

/** What handshakes need from the simulated world. A link is one direction between two nodes. */
interface HandshakeWorld<Simulated extends SimulatedNode> {
  readonly schedule: Schedule
  readonly nodes: ReadonlyMap<NodeId, VirtualNode<Simulated>>
  linkBetween(from: VirtualNode<Simulated>, to: NodeId): VirtualLink
  isCut(link: VirtualLink): boolean
  /** Sends an empty message over the link now, and returns the time at which it arrives. */
  arrivalTime(sender: VirtualNode<Simulated>, link: VirtualLink): Milliseconds
  /** Handles a message from `sender` as an event of the node's incarnation `life`, once the node is free. */
  runAt(node: VirtualNode<Simulated>, life: number, sender: VirtualNode<Simulated>, action: () => void): void
}

/** A handshake in progress, by which `node` connects to `peer`. */
interface Handshake<Simulated extends SimulatedNode> {
  readonly node: VirtualNode<Simulated>
  /** The incarnation of `node` that began the handshake. */
  readonly nodeLife: number
  readonly peer: VirtualNode<Simulated>
  /** The incarnation of `peer` that was running when the handshake began. */
  readonly peerLife: number
  readonly linkToPeer: VirtualLink
  readonly linkFromPeer: VirtualLink
  /** How often `linkToPeer` had been reset when the handshake began. */
  readonly resets: number
  /** Whether both processes are still the ones that were running when the handshake began. */
  readonly bothLive: () => boolean
  /** Begins a new handshake after `retryAfter`, unless one of the two processes has ended by then. */
  readonly retryLater: () => void
}

/** Milliseconds before a handshake that was blocked or deferred is retried. */
const retryAfter = 50

/** The smallest valid address: only a format version. */
const emptyContact = '{"v":1}'

/**
 * Simulates the handshakes after which a node may send to a peer. A handshake has four steps:
 *
 * 1. `connect` checks that it is needed and possible. The peer must be in the node's `contacts`, which has the
 *    addresses of those that the node wants to reach.
 * 2. `sendHello` carries the node's hello to the peer.
 * 3. `sendResponse` carries the peer's response back.
 * 4. `finish` adds the peer to the node's `welcomedBy`, if it has accepted. From then on, the node may send to it.
 */
export class Handshakes<Simulated extends SimulatedNode> {
  private readonly world: HandshakeWorld<Simulated>

  constructor(world: HandshakeWorld<Simulated>) {
    this.world = world
  }

  /** Calls `connect` after the delay of a retry. */
  connectLater(from: NodeId, to: NodeId): void {
    this.world.schedule.after(retryAfter, () => this.connect(from, to))
  }

  /** Starts a handshake from `from` to `to`, and retries until it is accepted or permanently refused. */
  connect(from: NodeId, to: NodeId): void {
    const { world } = this
    const node = world.nodes.get(from)
    const peer = world.nodes.get(to)
    if (from === to || node === undefined || peer === undefined) return
    const isConnected = node.welcomedBy.has(to)
    if (isConnected) return

    // The handshake belongs to these two incarnations, and is dropped when either of them ends.
    const nodeLife = node.life
    const peerLife = peer.life
    const bothLive = (): boolean => node.lives(nodeLife) && peer.lives(peerLife)

    // The node must have read its disk, which gives it its `diskId`, and must want to reach this peer.
    const { member } = node
    const diskId = member?.diskId
    if (member === undefined || diskId === undefined || node.contacts?.[to] === undefined) return
    // Both processes must be running.
    if (peer.member === undefined || !bothLive()) return

    const linkToPeer = world.linkBetween(node, to)
    const linkFromPeer = world.linkBetween(peer, from)
    const retryLater = (): void =>
      world.schedule.after(retryAfter, () => {
        if (bothLive()) this.connect(from, to)
      })
    if (world.isCut(linkToPeer) || world.isCut(linkFromPeer)) {
      retryLater()
      return
    }

    const { resets } = linkToPeer
    const handshake = { node, nodeLife, peer, peerLife, linkToPeer, linkFromPeer, resets, bothLive, retryLater }
    this.sendHello(handshake, member, diskId)
  }

  /** Carries the hello of the process `member` to the peer, which accepts or refuses it by calling `respond`. */
  private sendHello(handshake: Handshake<Simulated>, member: Simulated, diskId: string): void {
    const { world } = this
    const { node, peer, peerLife, linkToPeer, bothLive } = handshake
    const { cluster } = member.options
    const { protocol } = member.codec
    const ownContact = node.contacts?.[node.id] ?? ''
    const contact = ownContact === '' ? emptyContact : ownContact
    // How far the peer's journal had got when this node last heard from it. Two kinds of process do not track that: one
    // that runs a standalone protocol, such as a blockchain, and a member in a replay file that predates this field.
    const lastSeen = member.lastSeen?.(peer.id)
    const hello = { cluster, from: node.id, to: peer.id, diskId, protocol, contact, lastSeen }
    const summaryAtStart = member.logSummary?.()

    // The peer calls this later, when the hello has arrived.
    const respond = (refusal: Refusal | undefined): void => {
      // The world reports a disconnection only if this count has not changed meanwhile, so a new connection hides the
      // end of an older one. Old replay files, which lack `lastSeen`, ran without the count and must repeat exactly.
      if (refusal === undefined && lastSeen !== undefined) linkToPeer.handshakes++
      this.sendResponse(handshake, refusal)
    }
    world.schedule.at(world.arrivalTime(node, linkToPeer), () => {
      if (!bothLive()) return
      // A process that has just opened its directory starts its engine before a real connection could be established.
      const logSummary = summaryAtStart ?? member.logSummary?.()
      world.runAt(peer, peerLife, node, () => peer.member?.greeted({ ...hello, logSummary }, respond))
    })
  }

  /** Carries the peer's response back to the node that began the handshake. No `refusal` means that it has accepted. */
  private sendResponse(handshake: Handshake<Simulated>, refusal: Refusal | undefined): void {
    const { world } = this
    const { node, nodeLife, peer, linkFromPeer, bothLive, retryLater } = handshake
    world.schedule.at(world.arrivalTime(peer, linkFromPeer), () => {
      if (!bothLive()) return
      // The process hears of every refusal. Only `busy` is temporary, so only then is the handshake repeated.
      if (refusal?.code === 'busy') retryLater()
      world.runAt(node, nodeLife, peer, () => this.finish(handshake, refusal))
    })
  }

  /** Tells the node's process whether it is connected. This runs as an event of the node, so a pause may delay it. */
  private finish(handshake: Handshake<Simulated>, refusal: Refusal | undefined): void {
    const { node, peer, linkToPeer, resets, bothLive } = handshake
    if (refusal !== undefined) {
      node.member?.refused(peer.id, refusal)
      return
    }

    // If the link was reset in the meantime, this handshake is void, and the reset has begun a new one.
    if (linkToPeer.resets !== resets) return
    // The peer may have ended while this node was paused. The node's process still hears that it was accepted, but it
    // cannot send to the peer's next process without a new handshake.
    if (bothLive()) node.welcomedBy.add(peer.id)
    node.member?.connected(peer.id)
  }
}
