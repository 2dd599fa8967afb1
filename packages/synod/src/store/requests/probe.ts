import type { LessorMember } from '../leases/lessor-ports.ts'

/**
 * An empty write that tests whether the cluster makes progress. A read would not show that: PBFT reads need no primary.
 */
export class Probe {
  private readonly member: Pick<LessorMember, 'submit'>
  private isInFlight = false

  constructor(member: Pick<LessorMember, 'submit'>) {
    this.member = member
  }

  /** Calls `decided` if the write is applied. Does nothing while the previous probe is in flight. */
  send(decided: () => void = () => {}): void {
    if (this.isInFlight) return
    this.isInFlight = true

    const done = (): void => {
      this.isInFlight = false
    }
    const applied = (): void => {
      done()
      decided()
    }
    this.member.submit({ type: 'nothing' }, { applied, readable: done, failed: done })
  }
}
