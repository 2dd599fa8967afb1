import type { Socket } from 'node:net'
import type { Channel, NodeId } from '../../core/index.ts'
import type { ConnectionWarnings } from './connection-warnings.ts'
import { DuplicateProcesses } from './duplicate-processes.ts'
import { IncomingConnection, type IncomingEvents } from './incoming-connection.ts'
import type { TransportContext } from './context.ts'

interface IncomingConnectionsOptions {
  readonly warnings: ConnectionWarnings
  /** The member has accepted a peer's connection for this channel. */
  readonly onAccepted: (from: NodeId, channel: Channel) => void
  /** A peer's last working connection has ended. */
  readonly onDisconnected: (from: NodeId) => void
}

/**
 * All connections that peers have opened to a transport. Each is in `awaitingAcceptance` until the member has accepted
 * its greeting, and then in `accepted`, which has at most one connection for each peer and channel.
 *
 * A _turn_ is one iteration of the event loop. A connection may deliver only a limited amount in each turn. It then
 * pauses itself, and is resumed here when the turn ends.
 */
export class IncomingConnections {
  private readonly options: IncomingConnectionsOptions
  /** The oldest is first. */
  private readonly awaitingAcceptance = new Set<IncomingConnection>()
  /** By `connectionKey`. */
  private readonly accepted = new Map<string, IncomingConnection>()
  /** The connections that have reached their limit for this turn. */
  private readonly paused: IncomingConnection[] = []
  /** The number of the current turn. */
  private turn = 1
  private isTurnEndScheduled = false
  /**
   * Detects two live processes that run as the same member. It watches the member's urgent connection, on which a live
   * process sends something in nearly every tick.
   */
  private readonly duplicateProcesses = new DuplicateProcesses((from) =>
    this.accepted.get(connectionKey({ channel: 'urgent', from })),
  )

  /** The callbacks through which every `IncomingConnection` reports to this object. */
  private readonly events: IncomingEvents = {
    // A rival is the connection of another live process that runs as the same member.
    findRival: (incoming, answer) => this.duplicateProcesses.ask(incoming, answer),
    welcomed: (incoming) => this.markAccepted(incoming),
    closed: (incoming) => this.forget(incoming),
    lost: (from) => this.reportIfDisconnected(from),
    warn: (message, fields) => this.options.warnings.warn(message, fields),
    turn: () => this.currentTurn(),
    paused: (incoming) => this.paused.push(incoming),
  }

  constructor(options: IncomingConnectionsOptions) {
    this.options = options
  }

  add(socket: Socket, context: TransportContext): void {
    // Any process can connect, so the number of connections that are not known to be from members is limited.
    const { strangersMax } = context.limits
    if (this.awaitingAcceptance.size >= strangersMax) {
      const [oldest] = this.awaitingAcceptance
      oldest?.reject(`more than ${strangersMax} connections are waiting for a handshake, and this was the oldest`)
    }

    this.awaitingAcceptance.add(new IncomingConnection(socket, context, this.events))
  }

  /** The transport calls this from its timer. */
  tick(): void {
    for (const incoming of this.accepted.values()) incoming.tick()
    this.duplicateProcesses.tick()
  }

  arrivingBytes(from: NodeId): number {
    return this.accepted.get(connectionKey({ channel: 'bulk', from }))?.frames.arrivingBytes ?? 0
  }

  destroyAcceptedFrom(peer: NodeId): void {
    for (const incoming of this.accepted.values()) if (incoming.from === peer) incoming.destroy()
  }

  destroyAll(): void {
    for (const incoming of [...this.awaitingAcceptance, ...this.accepted.values()]) incoming.destroy()
  }

  /**
   * The connection replaces any older one of the same peer and channel. It also ends all connections of that peer's
   * earlier processes, so that none of their messages arrives after one from the new process. The engines' repair
   * relies on that.
   */
  private markAccepted(incoming: IncomingConnection): void {
    this.awaitingAcceptance.delete(incoming)
    const key = connectionKey(incoming)
    const older = this.accepted.get(key)
    this.accepted.set(key, incoming)
    older?.destroy()

    for (const other of this.accepted.values()) {
      if (other.from === incoming.from && other.process !== incoming.process) other.destroy()
    }

    const { from, channel } = incoming
    if (from !== undefined && channel !== undefined) this.options.onAccepted(from, channel)
  }

  private forget(incoming: IncomingConnection): void {
    this.awaitingAcceptance.delete(incoming)
    const key = connectionKey(incoming)
    if (this.accepted.get(key) === incoming) this.accepted.delete(key)
  }

  /**
   * Runs after `forget`, if the peer or the network has ended a working connection. The loss is reported only for the
   * peer's last channel. Otherwise a frame could still arrive on another channel, and make the peer look alive again.
   */
  private reportIfDisconnected(from: NodeId): void {
    const hasOtherChannel = [...this.accepted.values()].some((incoming) => incoming.from === from)
    if (!hasOtherChannel) this.options.onDisconnected(from)
  }

  /** The end of a turn is noticed only if a connection has asked during it, so an idle transport schedules nothing. */
  private currentTurn(): number {
    this.scheduleEndOfTurn()
    return this.turn
  }

  private scheduleEndOfTurn(): void {
    if (this.isTurnEndScheduled) return
    this.isTurnEndScheduled = true
    setImmediate(() => {
      this.isTurnEndScheduled = false
      this.turn++
      for (const incoming of this.paused.splice(0)) incoming.resume()
    })
  }
}

function connectionKey({ channel, from }: Pick<IncomingConnection, 'channel' | 'from'>): string {
  return `${channel} ${from}`
}
