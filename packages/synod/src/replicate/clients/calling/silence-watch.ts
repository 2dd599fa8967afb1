/** The interval at which a `Link`, a client's connection to one member, checks whether it has received anything. */
export const tickMs = 250
/** The interval between two pings while calls are in flight. */
const busyPingTicks = 2
/**
 * The interval between two pings while no call is in flight. These pings keep the connection open through load
 * balancers, so that the client hears of membership changes.
 */
const idlePingTicks = 40
/** A slow handshake lengthens the tolerated silence by at most this much. */
const handshakeAllowanceMaxMs = 5000
/** The extra time that `extend` gives a silent member to respond to its calls in flight. */
const overdueMs = 60_000

/**
 * Measures how long a member has been silent on a client's connection, and says when to ping it.
 *
 * A tick is silent if the member owes a response but has sent nothing. Counting ticks, instead of reading a clock,
 * ensures that a pause of this process is not blamed on the member.
 *
 * Once the silence `isTooLong`, the link closes the connection. If calls are in flight, it may first `extend` the
 * tolerated silence once, in case their responses still arrive.
 */
export class SilenceWatch {
  /** Whether the handshake or a ping is unanswered. The member then owes a response even if no call is in flight. */
  awaitsResponse = true
  /** Whether the member has already had its one extension. */
  isExtended = false
  private toleratedMs: number
  private silentTicks = 0
  private ticksSincePing = 0

  constructor(toleratedMs: number) {
    this.toleratedMs = toleratedMs
  }

  get silentMs(): number {
    return this.silentTicks * tickMs
  }

  /** `busyMs` is the time that the member may need for the calls in flight. */
  isTooLong(busyMs: number): boolean {
    return this.silentMs >= this.toleratedMs + busyMs
  }

  countSilentTick(): void {
    this.silentTicks++
  }

  /** Called in a tick in which the member has sent something. */
  heard(): void {
    this.awaitsResponse = false
    this.restart()
  }

  restart(): void {
    this.silentTicks = 0
  }

  /** Tolerates at least two election timeouts, and more if the handshake has shown that the network is slow. */
  adaptTo(electionTimeout: number, handshakeMs: number): void {
    const networkAllowanceMs = Math.min(handshakeMs, handshakeAllowanceMaxMs)
    this.toleratedMs = Math.max(this.toleratedMs, 2 * electionTimeout) + networkAllowanceMs
  }

  /** Gives a silent member more time for its calls in flight. */
  extend(): void {
    this.isExtended = true
    this.toleratedMs += overdueMs
  }

  /** Called once in each tick. Returns true if the caller must send a ping now. `isIdle` means no call is in flight. */
  takePing(isIdle: boolean): boolean {
    this.ticksSincePing++
    if (this.ticksSincePing < (isIdle ? idlePingTicks : busyPingTicks)) return false

    this.ticksSincePing = 0
    this.awaitsResponse = true
    return true
  }
}
