import { Rejected, type Failure } from '../../../core/index.ts'
import { rejectionOfCall } from '../../../machine/signed/outcomes.ts'
import { parseOutcome } from '../../../machine/system/outcome-text.ts'
import { decodeValue } from '../../../machine/values.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import type { Link } from '../link.ts'
import type { Panel } from './panel.ts'
import { eventIn, writeEventsQuestion } from './questions.ts'
import { newNonce, questionOf, type Answer } from './statements.ts'
import { agreedIn, tally } from './tally.ts'

/**
 * What one member says about the events after the subscription's position. Each field is an encoded event, or a
 * rejection if the member cannot continue from that position.
 */
interface Claim {
  readonly fields: readonly string[]
  /** The index of the first field that the subscription has not passed. */
  next: number
}

/** How the last question on a link has ended. */
interface LastResponse {
  /** The public key of the member that has answered. Undefined after an error. */
  readonly key?: string
  /** When the link may be asked again. */
  readonly askAt: number
}

/** The pause before a member is asked again after an error. */
const retryMs = 200

/**
 * One subscription of a client that trusts no single member, because up to f of them may be faulty. It asks every
 * member for the events after its position, and yields an event once f + 1 members report it as the next one. Each
 * member is asked again as soon as its own events are used up, so a slow member delays nothing.
 */
export class VouchedEvents {
  private readonly panel: Panel
  private readonly changed: () => void
  /** The position of the last event that was returned, or at first the position at which the subscription starts. */
  private position: string
  /** By the member's public key. */
  private readonly claims = new Map<string, Claim>()
  /** The ID of the question in flight on each link. */
  private readonly asked = new Map<Link, number>()
  private readonly lastResponses = new WeakMap<Link, LastResponse>()

  /** `changed` is called when `next` may have an event. */
  constructor(panel: Panel, after: string, changed: () => void) {
    this.panel = panel
    this.position = after
    this.changed = changed
  }

  /**
   * Returns the next event, or undefined if the members have not agreed on one yet. Throws if they agree that the
   * subscription cannot continue.
   */
  next(): Emitted<unknown> | undefined {
    const { voters } = this.panel
    const nextFields = Array.from(this.claims, ([key, { fields, next }]) => [key, fields[next]] as const)
    const field = agreedIn(tally(nextFields, voters), voters)
    if (field === undefined) return undefined
    if (isRejection(field)) throw rejectionIn(field)

    // Move every claim past this event. Drop a claim that had another event here, or that has no more.
    for (const [key, claim] of this.claims) {
      const agrees = claim.fields[claim.next] === field
      claim.next++
      if (!agrees || claim.next === claim.fields.length) this.claims.delete(key)
    }

    const { position, text } = eventIn(field)
    this.position = position
    return { position, event: decodeValue(text) }
  }

  /** Asks the members whose events are used up. */
  ask(now: number): void {
    for (const link of this.panel.links) {
      // A link without an answer has no key, and may be asked at once.
      const { key = '', askAt = 0 } = this.lastResponses.get(link) ?? {}
      if (!this.asked.has(link) && now >= askAt && !this.hasEventsOf(key)) this.askOne(link)
    }
  }

  /**
   * Whether this member's claim still has events. A rejection does not count, so the member is asked again: the
   * position may only be unknown to it while it is being restored.
   */
  private hasEventsOf(key: string): boolean {
    const claim = this.claims.get(key)
    return claim !== undefined && !isRejection(claim.fields[claim.next] ?? '')
  }

  private askOne(link: Link): void {
    const after = this.position
    const question = questionOf('events', writeEventsQuestion(newNonce(), after))

    // On a closed link, the question fails before `panel.ask` returns. It must then not be recorded as in flight.
    let isPending = true
    const end = (response: LastResponse): void => {
      isPending = false
      this.asked.delete(link)
      this.lastResponses.set(link, response)
      this.changed()
    }

    // A question about events has nothing to put into the log.
    const proposes = false
    const id = this.panel.ask(link, question, proposes, {
      isWaiting: () => true,
      failed: () => end({ askAt: performance.now() + retryMs }),
      answered: (answer) => {
        const mayAskAtOnce = this.storeClaim(answer, after)
        end({ key: answer.key, askAt: mayAskAtOnce ? 0 : performance.now() + retryMs })
      },
    })
    if (isPending) this.asked.set(link, id)
  }

  /**
   * Stores a member's answer to the question for the events after `after`. Returns whether the member may be asked
   * again without a pause, which is so unless it has sent a rejection.
   */
  private storeClaim({ key, fields }: Answer, after: string): boolean {
    if (after === this.position) {
      this.claims.set(key, { fields, next: 0 })
    } else {
      // The subscription has moved on since it asked. Keep the answer only if it goes beyond the current position.
      const current = fields.findIndex((field) => field.startsWith(`${this.position} `))
      const next = current + 1
      if (current >= 0 && next < fields.length) this.claims.set(key, { fields, next })
    }
    return !isRejection(fields[0] ?? '')
  }

  end(): void {
    for (const [link, id] of this.asked) link.cancel(id)
  }
}

/** A rejection begins with "!", and an event with a digit. */
function isRejection(field: string): boolean {
  return field.startsWith('!')
}

function rejectionIn(field: string): Failure {
  const outcome = parseOutcome(field)
  if (outcome.type === 'thrown') return rejectionOfCall(outcome)
  return new Rejected('the members cannot continue after this position', { code: 'position-unknown' })
}
