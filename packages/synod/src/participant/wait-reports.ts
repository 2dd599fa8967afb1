import type { Milliseconds, NodeId, Refusal, Wait } from '../core/index.ts'

/** A shorter wait is never reported, however short a chain's slots are. A busy machine causes such pauses. */
const shortestWait = 2000

/** Tells the operator why a participant makes no progress, once for each cause. */
export class WaitReports {
  private readonly report: (message: string) => void
  /** The waits that were in progress at the last update, by their keys. */
  private waits = new Map<string, { readonly since: Milliseconds; readonly isReported: boolean }>()
  /** Each member's last response to this participant's handshake. */
  private readonly responses = new Map<NodeId, Refusal | 'accepted'>()

  constructor(report: (message: string) => void) {
    this.report = report
  }

  /** Takes the waits that are in progress now, and reports those that have become too long. */
  update(current: readonly Wait[], now: Milliseconds): void {
    const earlier = this.waits
    this.waits = new Map()

    for (const { key, reportAfter, message } of current) {
      const { since = now, isReported = false } = earlier.get(key) ?? {}
      const isDue = now - since >= Math.max(reportAfter, shortestWait)
      if (isDue && !isReported) this.report(message)
      this.waits.set(key, { since, isReported: isDue })
    }
  }

  /** Reports a lasting refusal. The transport retries forever, so the same refusal is reported only once. */
  refused(by: NodeId, refusal: Refusal): void {
    const isRepeated = this.refusalBy(by)?.message === refusal.message
    this.responses.set(by, refusal)
    if (refusal.code !== 'busy' && !isRepeated) this.report(`is refused by ${by}: ${refusal.message}`)
  }

  accepted(by: NodeId): void {
    this.responses.set(by, 'accepted')
  }

  /** The wait of a participant that has not started, because too few of these members have accepted it. */
  admissionWait(members: readonly NodeId[]): Wait {
    const missing = members.filter((id) => this.responses.get(id) !== 'accepted')
    const statuses = missing.map((id) => {
      const refusal = this.refusalBy(id)
      if (refusal === undefined) return `${id} has not responded (check that it is running, and its address)`
      // Any other refusal has been reported already.
      return refusal.code === 'busy' ? refusal.message : `${id} refuses it`
    })

    const message = `waits for the members to accept it before it starts: ${statuses.join('; ') || 'its disk is slow'}`
    return { key: 'admission', reportAfter: 0, message }
  }

  private refusalBy(id: NodeId): Refusal | undefined {
    const response = this.responses.get(id)
    return response === 'accepted' ? undefined : response
  }
}
