import { Rejected, type Failure } from '../../../core/index.ts'
import { rejectionOfCall } from '../../../machine/signed/outcomes.ts'
import { parseOutcome } from '../../../machine/system/outcome-text.ts'
import { decodeValue } from '../../../machine/values/values.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import type { Link } from '../calling/link.ts'
import type { Panel } from './panel.ts'
import { eventIn, writeEventsQuestion } from './questions.ts'
import { newNonce, questionOf, type Answer } from './statements.ts'
import { agreedIn, tally } from './tally.ts'

/**
 * What one member claims the next events to be. The member's answer is a list of text fields. Each field is either an
 * event, written as `POSITION TEXT`, or a rejection, which says that the member cannot continue from the position that
 * it was asked for.
 */
interface Claim {
  readonly fields: readonly string[]
  /** The index of the field that comes right after the subscription's position. */
  cursor: number
}

/** How the last question on a link has ended: with a signed answer, or with an error. */
interface LastAttempt {
  /** The public key of the member that has answered. Undefined after an error. */
  readonly key?: string
  /** When the link may be asked again. */
  readonly askAt: number
}

/** The pause before a member is asked again after an error or a rejection. */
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
  private readonly lastAttempts = new WeakMap<Link, LastAttempt>()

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
    // Each claim is one vote for the next field.
    const nextFields = Array.from(this.claims, ([key, { fields, cursor }]) => [key, fields[cursor]] as const)
    const field = agreedIn(tally(nextFields, voters), voters)
    if (field === undefined) return undefined
    if (isRejection(field)) throw rejectionIn(field)

    // Move every claim past this event. Drop a claim that had another event here, or that has no more.
    for (const [key, claim] of this.claims) {
      const agrees = claim.fields[claim.cursor] === field
      claim.cursor++
      if (!agrees || claim.cursor === claim.fields.length) this.claims.delete(key)
    }

    const { position, text } = eventIn(field)
    this.position = position
    return { position, event: decodeValue(text) }
  }

  /** Asks the members whose events are used up. */
  ask(now: number): void {
    for (const link of this.panel.links) {
      // A member's key is known only from its answer. Without one, the empty key stands in, which has no claim.
      const { key = '', askAt = 0 } = this.lastAttempts.get(link) ?? {}
      if (!this.asked.has(link) && now >= askAt && !this.hasEventsOf(key)) this.askOne(link)
    }
  }

  /**
   * Whether this member's claim still has events. A rejection does not count, so the member is asked again: a member
   * that is still being restored may know the position later.
   */
  private hasEventsOf(key: string): boolean {
    const claim = this.claims.get(key)
    return claim !== undefined && !isRejection(claim.fields[claim.cursor] ?? '')
  }

  private askOne(link: Link): void {
    const after = this.position
    // The random nonce makes the question unique, so that a faulty member cannot replay an old answer.
    const question = questionOf('events', writeEventsQuestion(newNonce(), after))

    // On a closed link, the question fails before `panel.ask` returns. It must then not be recorded as in flight.
    let isPending = true
    const endAttempt = (attempt: LastAttempt): void => {
      isPending = false
      this.asked.delete(link)
      this.lastAttempts.set(link, attempt)
      this.changed()
    }

    // A question about events has nothing to put into the log.
    const proposes = false
    const id = this.panel.ask(link, question, proposes, {
      // The panel may drop an answer that nobody waits for. A subscription wants every answer.
      isWaiting: () => true,
      failed: () => endAttempt({ askAt: performance.now() + retryMs }),
      answered: (answer) => {
        const mayAskAtOnce = this.storeClaim(answer, after)
        endAttempt({ key: answer.key, askAt: mayAskAtOnce ? 0 : performance.now() + retryMs })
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
      this.claims.set(key, { fields, cursor: 0 })
    } else {
      // The subscription has moved on since it asked. Find the event at its current position in the answer, and keep
      // the answer only if more events follow that one.
      const current = fields.findIndex((field) => field.startsWith(`${this.position} `))
      const cursor = current + 1
      if (current >= 0 && cursor < fields.length) this.claims.set(key, { fields, cursor })
    }
    return !isRejection(fields[0] ?? '')
  }

  /** Ends the subscription, and cancels the questions in flight. */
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
