import { CallFailed, Endpoint } from '../../bench/src/endpoint.ts'
import { leaseGrantRequest, leaseIdRequest, paths, readLeaseSeconds } from '../../bench/src/etcd-api.ts'

const callTimeoutMs = 1000
const renewalMs = 500

/** The lease of one of the `LockHolders`. It is renewed at any member while `isRenewed` is true. */
export class LockLease {
  /** In hexadecimal. */
  readonly id: string
  isRenewed = true
  /** Whether a member has reported that the lease no longer exists. */
  hasEnded = false
  /** The lease must not expire before this `performance.now()` time. */
  promisedUntil = 0
  private readonly ports: () => readonly number[]
  private endpoint: Endpoint | undefined
  private nextMember: number
  private stopped = false
  private renewing: Promise<void> = Promise.resolve()

  constructor(id: string, ports: () => readonly number[], nextMember: number) {
    this.id = id
    this.ports = ports
    this.nextMember = nextMember
  }

  /** Returns false if the grant failed or timed out. */
  async grant(seconds: number): Promise<boolean> {
    const granted = await this.call(paths.leaseGrant, leaseGrantRequest(BigInt(`0x${this.id}`), seconds))
    if (granted) this.renewing = this.renew()
    return granted
  }

  /** Revokes the lease, which deletes its keys. Returns false unless a member confirms that it is gone. */
  async revoke(): Promise<boolean> {
    await this.stop()
    return (await this.call(paths.leaseRevoke, leaseIdRequest(BigInt(`0x${this.id}`)))) || this.hasEnded
  }

  /** Stops renewing the lease, so that it expires. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.renewing
    this.endpoint?.close()
  }

  private async renew(): Promise<void> {
    while (!this.stopped && !this.hasEnded) {
      await new Promise((resolve) => setTimeout(resolve, renewalMs))
      if (this.isRenewed) await this.call(paths.leaseKeepAlive, leaseIdRequest(BigInt(`0x${this.id}`)))
    }
  }

  /** Returns whether the call succeeded. After a failure, the next call goes to the next member. */
  private async call(path: string, request: Uint8Array): Promise<boolean> {
    const ports = this.ports()
    this.endpoint ??= new Endpoint(ports[this.nextMember++ % ports.length] ?? 0)

    const sentAt = performance.now()
    try {
      const seconds = readLeaseSeconds(await this.endpoint.call(path, request, callTimeoutMs))
      if (path === paths.leaseKeepAlive && seconds === 0) this.hasEnded = true
      this.promisedUntil = Math.max(this.promisedUntil, sentAt + seconds * 1000)
      return true
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error
      if (error.message.includes('requested lease not found')) this.hasEnded = true

      this.endpoint?.close()
      this.endpoint = undefined
      return false
    }
  }
}
