import type { LessorMember } from '../leases/lessor-ports.ts'

/**
 * An empty write that tests whether the cluster makes progress. A read would not show that: under the PBFT protocol,
 * reads succeed even while there is no working primary (leader) to order writes.
 */
export class Probe {
  /** The local member, whose `submit` writes an operation to the replicated log. */
  private readonly member: Pick<LessorMember, 'submit'>
  private isInFlight = false

  constructor(member: Pick<LessorMember, 'submit'>) {
    this.member = member
  }

  /** Calls `onApplied` if the write is applied, and not if it fails. Does nothing while another probe is in flight. */
  send(onApplied: () => void = () => {}): void {
    if (this.isInFlight) return
    this.isInFlight = true

    const allowNextProbe = (): void => {
      this.isInFlight = false
    }
    const applied = (): void => {
      allowNextProbe()
      onApplied()
    }

    // Exactly one of these callbacks ends a request. `readable` is meant for reads, but the interface requires it.
    this.member.submit({ type: 'nothing' }, { applied, readable: allowNextProbe, failed: allowNextProbe })
  }
}
