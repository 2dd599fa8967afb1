import type { NodeId } from 'synod/internal/core'
import type { Envelope, Happening } from 'synod/internal/explorer'
import type { ExploredLens } from './explored-lens.ts'
import type { Meaning, Message } from './message.ts'

/**
 * Turns the messages on a model checker path into the lines that the playground draws. The model keeps each message in
 * an `Envelope` for as long as it is in the network. Times are step numbers.
 *
 * A message is drawn as a thin line (the kind `other`) from the step at which its envelope appears. If a later step
 * delivers or loses it, that line is replaced by the finished arrow, in the message's own style.
 */
export class PathMessages {
  readonly all: Message[] = []
  /** Gives a message of the model its label and style. */
  private readonly say: ExploredLens['say']
  /** The thin line for each envelope that is still in the model's network. */
  private readonly inFlight = new Map<Envelope<unknown>, Message>()

  constructor(say: ExploredLens['say']) {
    this.say = say
  }

  /** Takes the envelopes that are in the network at a step, and starts a line for each new one between two members. */
  observeNetwork(envelopes: readonly Envelope<unknown>[], now: number): void {
    for (const envelope of this.inFlight.keys()) if (!envelopes.includes(envelope)) this.inFlight.delete(envelope)

    for (const envelope of envelopes) {
      const { from, to, message: content } = envelope
      if (from === to || this.inFlight.has(envelope)) continue

      const { text, isResponse = false } = this.say(content)
      const line: Message = {
        from,
        to,
        sent: now,
        arrives: undefined,
        isMissed: false,
        kind: 'other',
        text,
        isResponse,
      }
      this.inFlight.set(envelope, line)
      this.all.push(line)
    }
  }

  /** Replaces the thin line of a message that has been delivered or lost with the finished arrow. */
  complete({ envelope, fate }: NonNullable<Happening['delivery']>, meaning: Meaning, now: number): void {
    // A message from a member to itself has no line.
    const line = this.inFlight.get(envelope)
    if (line === undefined) return

    const position = this.all.indexOf(line)
    this.all[position] = { ...line, ...meaning, arrives: fate === 'lost' ? undefined : now }

    // If the network has duplicated the message, a second copy is still in flight. So put the thin line back as well.
    if (fate === 'doubled') this.all.splice(position, 0, line)
    else this.inFlight.delete(envelope)
  }

  /** Adds a label above a member's lane. The timeline draws one for a message to oneself that takes no time. */
  addLabel(member: NodeId, text: string, now: number): void {
    this.all.push({ from: member, to: member, sent: now, arrives: now, isMissed: false, kind: 'client', text })
  }
}
