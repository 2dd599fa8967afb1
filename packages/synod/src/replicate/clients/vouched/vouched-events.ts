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

/** The events that follow the subscription's position, according to one member. Each field is an event or a rejection. */
interface Claim {
  readonly fields: readonly string[]
  /** The first field that the subscription has not passed. */
  next: number
}

/** The pause before a member is asked again after an error. */
const retryMs = 200

/**
 * One subscription of a `VouchedClient`. It asks every member for the events after its position, and yields an event once
 * f + 1 of them report it as the next one. Each member is asked again as soon as its own events are used up, so a slow
 * one delays nothing.
 */
export class VouchedEvents {
  private readonly panel: Panel
  private readonly changed: () => void
  private position: string
  /** By the member's public key. */
  private readonly claims = new Map<string, Claim>()
  /** The ID of the question in flight on each link. */
  private readonly asked = new Map<Link, number>()
  /** For each link, the key of the member whose answer it has brought last, and when it may be asked again. */
  private readonly sources = new WeakMap<Link, { readonly key?: string; readonly askAt: number }>()

  /** `changed` is called when `next` may have an event. */
  constructor(panel: Panel, after: string, changed: () => void) {
    this.panel = panel
    this.position = after
    this.changed = changed
  }

  /** Returns undefined if the members have not agreed on the next event yet. Throws if they agree that there is none. */
  next(): Emitted<unknown> | undefined {
    const { voters } = this.panel
    const heads = Array.from(this.claims, ([key, { fields, next }]) => [key, fields[next]] as const)
    const field = agreedIn(tally(heads, voters), voters)
    if (field === undefined) return undefined
    if (isRejection(field)) throw rejectionIn(field)

    // Pass the event in every claim. One that has reported another event is dropped, like one that is used up.
    for (const [key, claim] of this.claims) {
      const isRight = claim.fields[claim.next] === field
      claim.next++
      if (!isRight || claim.next === claim.fields.length) this.claims.delete(key)
    }

    const { position, text } = eventIn(field)
    this.position = position
    return { position, event: decodeValue(text) }
  }

  /** Asks the members whose events are used up. */
  ask(now: number): void {
    for (const link of this.panel.links) {
      const { key = '', askAt = 0 } = this.sources.get(link) ?? {}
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

    // A question on a closed link fails before `ask` returns.
    let isOpen = true
    const end = (source: { readonly key?: string; readonly askAt: number }): void => {
      isOpen = false
      this.asked.delete(link)
      this.sources.set(link, source)
      this.changed()
    }

    const proposes = false
    const id = this.panel.ask(link, question, proposes, {
      isWaiting: () => true,
      failed: () => end({ askAt: performance.now() + retryMs }),
      answered: (answer) => {
        const isUseful = this.take(answer, after)
        end({ key: answer.key, askAt: isUseful ? 0 : performance.now() + retryMs })
      },
    })
    if (isOpen) this.asked.set(link, id)
  }

  /** Stores the events that the subscription has not passed. Returns whether to ask the member again without a pause. */
  private take({ key, fields }: Answer, after: string): boolean {
    const hasMoved = after !== this.position
    // The number of fields up to and including the event at the current position, or 0 if that is not among them.
    const passed = hasMoved ? fields.findIndex((field) => field.startsWith(`${this.position} `)) + 1 : 0

    // The subscription may have passed all of these events meanwhile.
    const hasNews = !hasMoved || (passed > 0 && passed < fields.length)
    if (hasNews) this.claims.set(key, { fields, next: passed })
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
