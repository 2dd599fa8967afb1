import {
  AssertionFailed,
  messageOf,
  type Halt,
  type Hello,
  type Host,
  type Introduction,
  type Milliseconds,
  type NodeId,
  present,
  type Refusal,
  type Watermark,
} from '../core/index.ts'

/**
 * Stands between a member and everything that calls it: its clock, disk and transport (its "ports"), and its clients.
 * `Host` is the interface through which the ports call a member, so they get this object in the member's place.
 *
 * If a call into the member throws, an invariant is broken, and the member halts. After a halt or `close`, every call
 * is dropped, so that the member sends and acknowledges nothing more.
 */
export class GuardedHost implements Host {
  private member: Host | undefined
  private isStopping: ((peer: NodeId) => boolean) | undefined
  /** The peers that were stopping when they disconnected, and have not been reached since. */
  private readonly stoppedPeers = new Set<NodeId>()
  private isInsideCall = false
  private closed = false
  private readonly onHalt: (reason: Halt) => void
  private readonly onFrame: (from: NodeId) => void

  /** `onFrame` is called for each frame from a peer, before the member receives it. */
  constructor(onHalt: (reason: Halt) => void, onFrame: (from: NodeId) => void = () => undefined) {
    this.onHalt = onHalt
    this.onFrame = onFrame
  }

  /**
   * Sets the member to guard. The constructor cannot take it, because this object must exist first: the ports are built
   * from this object, and the member is built from the ports.
   */
  bind(member: Host): void {
    this.member = member
  }

  /** @internal Sets the function that says whether a connected peer has reported that it is stopping. */
  watchStops(isStopping: (peer: NodeId) => boolean): void {
    this.isStopping = isStopping
  }

  /** @internal Whether the peer has said that it stops, so that a failed connection to it is no surprise. */
  hasStopped(peer: NodeId): boolean {
    return this.stoppedPeers.has(peer) || this.isStopping?.(peer) === true
  }

  /** Drops all further calls, without reporting a halt. */
  close(): void {
    this.closed = true
  }

  /** Stops all further calls, and reports the reason. Only the first halt is reported, and none after `close`. */
  halt(reason: Halt): void {
    if (this.closed) return
    this.close()
    this.onHalt(reason)
  }

  /**
   * Runs `call` under the guard. Every method below uses this, and so does other code that calls into the member, for
   * example with the result of a disk operation or with a client's request.
   */
  enter(call: () => void): void {
    if (this.closed) return
    if (this.isInsideCall) throw new AssertionFailed('calls into a member are never nested')

    this.isInsideCall = true
    try {
      call()
    } catch (error) {
      this.halt(haltReasonOf(error))
    } finally {
      this.isInsideCall = false
    }
  }

  // Each of the methods below forwards a call of `Host` to the member. If the call is dropped, the result is undefined.

  alarm(): void {
    this.enter(() => this.boundMember().alarm())
  }

  flush(): void {
    this.enter(() => this.boundMember().flush())
  }

  arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    this.enter(() => {
      this.onFrame(from)
      this.boundMember().arrived(from, frame, version)
    })
  }

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    this.enter(() => this.boundMember().greeted(hello, answer))
  }

  /** @internal */
  screen(hello: Hello): Refusal | undefined {
    let refusal: Refusal | undefined
    this.enter(() => {
      refusal = this.boundMember().screen?.(hello)
    })
    return refusal
  }

  /** @internal */
  logSummary(): Hello['logSummary'] {
    let summary: Hello['logSummary']
    this.enter(() => {
      summary = this.boundMember().logSummary?.()
    })
    return summary
  }

  lastSeen(peer: NodeId): Watermark | undefined {
    let watermark: Watermark | undefined
    this.enter(() => {
      watermark = this.boundMember().lastSeen?.(peer)
    })
    return watermark
  }

  refused(by: NodeId, refusal: Refusal): void {
    this.enter(() => this.boundMember().refused(by, refusal))
  }

  connected(to: NodeId): void {
    this.stoppedPeers.delete(to)
    this.enter(() => this.boundMember().connected(to))
  }

  disconnected(from: NodeId): void {
    // The member forgets the peer's report now.
    if (this.hasStopped(from)) this.stoppedPeers.add(from)
    this.enter(() => this.boundMember().disconnected?.(from))
  }

  expectsSilence(): boolean {
    let isExpected = false
    this.enter(() => {
      isExpected = this.boundMember().expectsSilence?.() === true
    })
    return isExpected
  }

  /** @internal */
  silenceAllowance(): Milliseconds {
    let allowance = 0
    this.enter(() => {
      allowance = this.boundMember().silenceAllowance?.() ?? 0
    })
    return allowance
  }

  introduce(): Introduction | undefined {
    let introduction: Introduction | undefined
    this.enter(() => {
      introduction = this.boundMember().introduce()
    })
    return introduction
  }

  private boundMember(): Host {
    return present(this.member, 'a member is bound before its ports call it')
  }
}

function haltReasonOf(cause: unknown): Halt {
  const what = cause instanceof AssertionFailed ? 'assertion failed' : 'unexpected error'
  const message = messageOf(cause)
  return { code: 'assertion', message: `${what}: ${message}`, cause }
}
